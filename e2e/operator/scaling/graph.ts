/** Draws samples as an SVG: panels one below the other with a common time axis. */
import { drawPlot, svgDocument, type PlotLine } from '../../support/plot.ts';
import type { Sample } from './samples.ts';

const WIDTH = 900;
const PANEL_HEIGHT = 200;
const TOP = 30;
const TICK_SECONDS = 20;

export interface Mark {
  readonly t: number;
  readonly text: string;
}

/**
 * Draws all panels.
 * @param target the CPU time per replica at which the autoscaler aims
 */
export function graph(
  title: string,
  samples: readonly Sample[],
  marks: readonly Mark[],
  target: number,
): string {
  const line = (name: string, value: (sample: Sample) => number | undefined): PlotLine => ({
    name,
    points: samples.map((sample) => [sample.t, value(sample) ?? NaN]),
  });
  const pods = [...new Set(samples.flatMap((sample) => Object.keys(sample.replicas)))].sort();
  const byPod = (what: 'reads' | 'cpu'): PlotLine[] =>
    pods.map((pod) => line(pod, ({ replicas }) => replicas[pod]?.[what]));
  const panels: Record<string, PlotLine[]> = {
    'Reads a second of all replicas': [
      line('total', ({ replicas }) => Object.values(replicas).reduce((total, { reads }) => total + reads, 0)),
    ],
    'Reads a second of each replica': byPod('reads'),
    'CPU usage of each replica, in cores': [...byPod('cpu'), line('target', () => target)],
    Replicas: [
      { ...line('desired', ({ desired }) => desired), style: 'steps' },
      { ...line('ready', ({ ready }) => ready), style: 'steps' },
    ],
    'Write latency in ms': [
      line('p50', ({ writes }) => (writes.writes === 0 ? undefined : writes.writeP50Ms)),
      line('p99', ({ writes }) => (writes.writes === 0 ? undefined : writes.writeP99Ms)),
    ],
  };
  const ticks = Array.from(
    { length: Math.ceil((samples.at(-1)?.t ?? 1) / TICK_SECONDS) + 1 },
    (_, i) => [i * TICK_SECONDS, `${i * TICK_SECONDS} s`] as const,
  );
  const plots = Object.entries(panels).map(([name, lines], i) =>
    drawPlot(
      { x: 0, y: TOP + i * PANEL_HEIGHT, width: WIDTH, height: PANEL_HEIGHT },
      {
        title: name,
        lines,
        ticks,
        marks: marks.map(({ t, text }) => [t, i === 0 ? text : '']),
        format: (value) => String(Number(value.toPrecision(3))),
      },
    ),
  );
  return svgDocument(title, WIDTH, TOP + plots.length * PANEL_HEIGHT, plots);
}
