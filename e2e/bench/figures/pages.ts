/** The figures as the pages have them. A page marks a place with `<!-- bench NAME -->` and `<!-- end -->`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { format, resolveConfig } from 'prettier';
import { ROOT } from '../../support/edgestore.ts';
import { writeReport } from '../../support/reports.ts';
import { median, type Series } from './method.ts';
import type { Findings } from './part.ts';

const PAGES = ['README.md', 'docs/performance.md'];

/** One quantity of several systems. The last system is compared with the first. */
export type Comparison = readonly [title: string, systems: readonly Series[], unit?: string];

/** Further digits would only be noise. NaN stands for a task that the server did not complete. */
export function figure(value: number, unit = ''): string {
  if (!Number.isFinite(value)) return 'failed';
  const digits = value.toLocaleString('en-US', { maximumSignificantDigits: value < 100 ? 2 : 3 });
  return `${digits} ${unit}`.trim();
}

/** The median, and in brackets the range. */
export function withRange(series: Series, unit = ''): string {
  if (series.length === 0) return '–';
  if (!series.every(Number.isFinite)) return 'failed';
  const [low, high] = [figure(Math.min(...series)), figure(Math.max(...series))];
  return figure(median(series), unit) + (low === high ? '' : ` (${low}–${high})`);
}

/** The ratio of the medians, and in brackets the range of the rounds' ratios. It is even if that includes 1. */
export function ratio(series: Series, base: Series): string {
  const ratios = series.map((value, round) => value / base[round]!);
  if (ratios.length === 0 || !ratios.every(Number.isFinite)) return '';
  const middle = (median(series) / median(base)).toFixed(2);
  if (ratios.length === 1) return middle;
  const [low, high] = [Math.min(...ratios).toFixed(2), Math.max(...ratios).toFixed(2)];
  return `${Number(low) <= 1 && Number(high) >= 1 ? 'even' : middle} (${low}–${high})`;
}

export const markdownTable = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map((_, i) => (i === 0 ? '---' : '--:')), ...rows]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n');

/** @param head the corner of the table, and the names of the systems */
export const comparisonTable = (rows: readonly Comparison[], head = ['', 'etcd', 'EdgeStore']): string =>
  markdownTable(
    [...head, 'ratio'],
    rows.map(([title, systems, unit]) => [
      title,
      ...systems.map((series) => withRange(series, unit)),
      ratio(systems.at(-1)!, systems[0]!),
    ]),
  );

/** Replaces what a page has at the places that `text` names. */
export const withFigures = (page: string, text: Findings['text']): string =>
  page.replace(
    /(<!-- bench (\S+) -->)[^]*?(<!-- end -->)/g,
    (old, begin: string, name: string, end: string) =>
      text[name] === undefined ? old : [begin, text[name], end].join('\n\n'),
  );

async function formatted(markdown: string, filepath: string): Promise<string> {
  return format(markdown, { ...(await resolveConfig(filepath)), filepath });
}

/** Prints the tables, and writes the plots. @param toPages whether the documentation gets both */
export async function publish({ text, plots = {} }: Findings, toPages: boolean): Promise<void> {
  const paths = PAGES.map((page) => join(ROOT, page));
  for (const markdown of Object.values(text)) console.log(await formatted(markdown, paths[0]!));
  for (const [name, svg] of Object.entries(plots))
    if (toPages) writeFileSync(join(ROOT, 'docs/plots', name), svg);
    else writeReport(name, svg);
  for (const path of toPages ? paths : [])
    writeFileSync(path, await formatted(withFigures(readFileSync(path, 'utf8'), text), path));
}
