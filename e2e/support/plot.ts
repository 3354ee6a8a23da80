/** Line charts in SVG, for reports. */

const COLORS = ['#1f77b4', '#ff7f0e', '#2ca02c', '#d62728', '#9467bd', '#8c564b', '#17becf', '#e377c2'];
/** A system has the same colour in all plots. Other lines get theirs by their position. */
const SYSTEM_COLORS = new Map([
  ['etcd', '#1f77b4'],
  ['etcd, leader elsewhere', '#1f77b4'],
  ['etcd, leader at the site', '#6baed6'],
  ['EdgeStore', '#ff7f0e'],
]);
const LINE_HEIGHT = 14;
/** The average width of a character. */
export const CHARACTER_WIDTH = 6.4;
const GRID_LINES = 5;
/** Further lines are drawn without a name. */
const LEGEND_ROWS = 4;

export interface PlotBox {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

export interface PlotLine {
  readonly name: string;
  /** A value that is not finite interrupts the line. */
  readonly points: readonly (readonly [x: number, y: number])[];
  readonly style?: 'steps' | 'dots';
}

export interface Plot {
  readonly title: string;
  readonly lines: readonly PlotLine[];
  /** The labels of the x axis. The first and the last one are its ends. */
  readonly ticks: readonly (readonly [x: number, label: string])[];
  /** Vertical lines. */
  readonly marks?: readonly (readonly [x: number, label: string])[];
  readonly format: (y: number) => string;
  /** Whether the y axis begins near the lowest value instead of 0. */
  readonly startsAtData?: boolean;
}

export const svgText = (x: number, y: number, text: string, attributes = ''): string =>
  `<text x="${x.toFixed(0)}" y="${y.toFixed(0)}" ${attributes}>` +
  `${text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</text>`;

export const svgDocument = (title: string, width: number, height: number, parts: readonly string[]): string =>
  [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" ` +
      `viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="11">`,
    '<rect width="100%" height="100%" fill="white"/>',
    svgText(width / 2, 20, title, 'text-anchor="middle" font-size="14"'),
    ...parts,
    '</svg>\n',
  ].join('\n');

/** Round values for the y axis that include `low` and `high`. */
function gridValues(low: number, high: number): number[] {
  const rough = (high - low || GRID_LINES) / GRID_LINES;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = power * ([1, 2, 5].find((factor) => factor * power >= rough) ?? 10);
  const first = Math.floor(low / step);
  const steps = Math.max(1, Math.ceil(high / step) - first);
  return Array.from({ length: steps + 1 }, (_, i) => (first + i) * step);
}

/** Places the names of the lines in rows. */
function legendOf(lines: readonly PlotLine[], width: number): { x: number; row: number }[] {
  let [x, row] = [0, 0];
  return lines.map(({ name }) => {
    const needed = (name.length + 4) * CHARACTER_WIDTH;
    if (x > 0 && x + needed > width) [x, row] = [0, row + 1];
    x += needed;
    return { x: x - needed, row };
  });
}

function drawLine({ points, style }: PlotLine, color: string): string {
  let path = '';
  let dots = '';
  points.forEach(([exactX, exactY], i) => {
    if (!Number.isFinite(exactY)) return;
    const [x, y] = [exactX.toFixed(0), exactY.toFixed(0)];
    if (!Number.isFinite(points[i - 1]?.[1])) path += `M${x},${y}`;
    else path += style === 'steps' ? `H${x}V${y}` : `L${x},${y}`;
    if (style === 'dots') dots += `<circle cx="${x}" cy="${y}" r="3" fill="${color}"/>`;
  });
  return `<path d="${path}" fill="none" stroke="${color}" stroke-width="1.5"/>${dots}`;
}

/** Draws a chart with its title, axes and legend into `box`. */
export function drawPlot(box: PlotBox, plot: Plot): string {
  const { title, lines, ticks, marks = [], format, startsAtData = false } = plot;
  const legend = legendOf(lines, box.width - 20).filter(({ row }) => row < LEGEND_ROWS);
  const legendY = box.y + box.height - 8 - (legend.at(-1)?.row ?? 0) * LINE_HEIGHT;
  const [right, top, bottom] = [box.x + box.width - 24, box.y + 34, legendY - 32];
  const values = lines.flatMap(({ points }) => points.map(([, y]) => y)).filter(Number.isFinite);
  const grid = gridValues(
    startsAtData && values.length > 0 ? Math.min(...values) : 0,
    Math.max(0, ...values),
  );
  const left = box.x + Math.max(76, ...grid.map((y) => (format(y).length + 4) * CHARACTER_WIDTH));
  const scale = (axis: readonly number[], from: number, to: number) => (value: number) =>
    Math.round(from + ((value - axis[0]!) / (axis.at(-1)! - axis[0]!)) * (to - from));
  const xOf = scale(
    ticks.map(([x]) => x),
    left,
    right,
  );
  const yOf = scale(grid, bottom, top);
  return [
    svgText(box.x + 10, box.y + 18, title, 'font-weight="bold"'),
    ...grid.flatMap((y) => [
      `<path d="M${left},${yOf(y)}H${right}" stroke="#ddd"/>`,
      svgText(left - 6, yOf(y) + 4, format(y), 'text-anchor="end"'),
    ]),
    ...ticks.map(([x, label]) => svgText(xOf(x), bottom + 15, label, 'text-anchor="middle"')),
    ...marks.flatMap(([x, label]) => [
      `<path d="M${xOf(x)},${top}V${bottom}" stroke="#888" stroke-dasharray="3 3"/>`,
      svgText(xOf(x) + 3, top - 3, label, 'fill="#555"'),
    ]),
    ...lines.flatMap((line, i) => {
      const color = SYSTEM_COLORS.get(line.name) ?? COLORS[i % COLORS.length]!;
      const at = legend[i];
      return [
        drawLine({ ...line, points: line.points.map(([x, y]) => [xOf(x), yOf(y)]) }, color),
        at === undefined
          ? ''
          : svgText(box.x + 10 + at.x, legendY + at.row * LINE_HEIGHT, `— ${line.name}`, `fill="${color}"`),
      ];
    }),
  ].join('\n');
}
