/** The figures as the pages have them. A page marks a place with `<!-- bench NAME -->` and `<!-- end -->`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { format, resolveConfig } from 'prettier';
import { ROOT } from '../../support/edgestore.ts';
import { writeReport } from '../../support/reports.ts';
import type { Findings } from './part.ts';

const PAGES = ['README.md', 'docs/performance.md'];

/** A figure of two systems. */
export type Comparison = readonly [title: string, base: number, edgestore: number, unit?: string];

/** Further digits would only be noise. NaN stands for a task that the server did not complete. */
export function figure(value: number, unit = ''): string {
  if (!Number.isFinite(value)) return 'failed';
  const digits = value.toLocaleString('en-US', { maximumSignificantDigits: value < 100 ? 2 : 3 });
  return `${digits} ${unit}`.trim();
}

export const markdownTable = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map((_, i) => (i === 0 ? '---' : '--:')), ...rows]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n');

export const comparisonTable = (rows: readonly Comparison[], baseName = 'etcd'): string =>
  markdownTable(
    ['', baseName, 'EdgeStore', 'ratio'],
    rows.map(([title, base, ours, unit]) => {
      const ratio = ours / base;
      return [title, figure(base, unit), figure(ours, unit), Number.isFinite(ratio) ? ratio.toFixed(2) : ''];
    }),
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
