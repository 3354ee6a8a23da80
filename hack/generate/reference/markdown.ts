/** Turns the plain texts of the programs into Markdown. */
import { oneLine } from '../../../datastore/base/text.ts';

export const code = (text: string): string => (text === '' ? '' : `\`${text}\``);

/** Code, a quoted command, a flag, a variable, or a character that Markdown would interpret. */
const SPECIAL =
  /`[^`]*`|"((?:edgestore|etcdctl|kubectl) [^"]*)"|(--[a-z][a-z0-9-]*[a-z0-9]|\$[A-Z_]+)|([<*\\])/g;

export const prose = (text: string): string =>
  oneLine(text).replace(SPECIAL, (all, command?: string, word?: string, character?: string) =>
    character === undefined ? code(command ?? word ?? all.slice(1, -1)) : `\\${character}`,
  );

/** Columns are not aligned, so that a change of one row is a change of one line. */
export const table = (header: readonly string[], rows: readonly (readonly string[])[]): string =>
  [header, header.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n');

/** @param source what the page is made from */
export const page = (title: string, source: string, parts: readonly string[]): string =>
  `<!-- Generated from ${source} by npm run generate. Do not edit. -->\n# ${title}\n\n${parts.join('\n\n')}\n`;
