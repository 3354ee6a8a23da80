/** The table of the goals. */
import type { System } from '../round.ts';
import { median, show } from '../table.ts';
import { goals } from './goals.ts';
import type { Figure, Goal } from './goals.ts';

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
