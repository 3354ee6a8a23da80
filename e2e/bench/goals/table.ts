/** The table of the goals, and its place in the report. */
import type { System } from '../round.ts';
import { median, show } from '../table.ts';
import { goals } from './goals.ts';
import type { Figure, Goal } from './goals.ts';

const BEGIN = '<!-- Begin of the generated results. -->';
const END = '<!-- End of the generated results. -->';

/** Replaces the results in the report, and keeps the text around them. */
export function withResults(report: string, results: string): string {
  const [begin, end] = [report.indexOf(BEGIN), report.indexOf(END)];
  if (begin < 0 || end < begin) throw new Error(`the report lacks the lines ${BEGIN} and ${END}`);
  return `${report.slice(0, begin)}${BEGIN}\n\n${results}\n\n${report.slice(end)}`;
}

/** A Markdown table with a row for each goal. The ratio is that of the medians over all rounds. */
export function goalsTable(figures: readonly Figure[], scale: number): string {
  const head = ['figure', 'goal', 'etcd', 'EdgeStore', 'ratio', 'ratios of the rounds', 'result'];
  return [head, head.map(() => '---'), ...goals(scale).map((goal) => row(goal, figures))]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n');
}

function row({ title, figure, target }: Goal, figures: readonly Figure[]): string[] {
  const valuesOf = (wanted: System): number[] =>
    figures.filter(({ system, name }) => system === wanted && name === figure).map(({ value }) => value);
  const medianOf = (values: number[]): number => (values.every(Number.isFinite) ? median(values) : NaN);
  const [theirs, ours] = [valuesOf('etcd'), valuesOf('edgestore')];
  const ratio = medianOf(ours) / medianOf(theirs);
  const ratios = ours.map((value, round) => value / (theirs[round] ?? NaN)).filter(Number.isFinite);
  const spread = ratios.length > 1 ? `${show(Math.min(...ratios))}–${show(Math.max(...ratios))}` : '–';
  const cells = [show(medianOf(theirs)), show(medianOf(ours)), `**${show(ratio)}**`, spread];
  if (target === 'served')
    return [title, 'served', ...cells, Number.isFinite(medianOf(ours)) ? 'reached' : '**missed**'];

  const [sign, bound] = 'atLeast' in target ? ['≥', target.atLeast] : ['≤', target.atMost];
  const reaches = (value: number): boolean => (sign === '≥' ? value >= bound : value <= bound);
  const reached = ratios.filter(reaches).length;
  const mixed =
    reached > 0 && reached < ratios.length ? ` (reached in ${reached} of ${ratios.length} rounds)` : '';
  const missed = Number.isFinite(ratio)
    ? `**missed by ${Math.ceil(Math.abs(100 * ratio - 100 * bound) / bound)} %**`
    : 'not measured';
  return [title, `${sign} ${bound.toFixed(1)}`, ...cells, (reaches(ratio) ? 'reached' : missed) + mixed];
}
