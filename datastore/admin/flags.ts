/** The flags of the commands that a person runs. Parser and help use the same table. */
import { oneLine, wrapText } from '../base/text.ts';

/** For `parseArgs` of node:util, and for the help. */
export interface CommandFlag {
  readonly type: 'string' | 'boolean';
  readonly short?: string;
  readonly multiple?: boolean;
  readonly default?: string | boolean;
  /** What the help calls the value. */
  readonly value?: string;
  readonly help: string;
}

export const helpFlag = {
  help: { type: 'boolean', short: 'h', default: false, help: 'Print this help.' },
} as const satisfies Record<string, CommandFlag>;

export const outputFlag = {
  output: {
    type: 'string',
    short: 'o',
    default: 'table',
    value: 'FORMAT',
    help: 'Output format: table or json.',
  },
} as const satisfies Record<string, CommandFlag>;

const WIDTH = 100;

/**
 * The help of a command.
 * @param description paragraphs, which are wrapped; one that is indented is printed as it is
 */
export function usage(
  synopsis: string,
  description: readonly string[],
  flags: Readonly<Record<string, CommandFlag>>,
): string {
  const rows = Object.entries(flags).map(([name, flag]) => {
    const short = flag.short === undefined ? '    ' : `-${flag.short}, `;
    const value = flag.value === undefined ? '' : ` ${flag.value}`;
    const byDefault =
      typeof flag.default === 'string' && flag.default !== '' ? ` Default: ${flag.default}.` : '';
    return { left: `  ${short}--${name}${value}`, help: flag.help + byDefault };
  });
  const column = Math.max(...rows.map(({ left }) => left.length)) + 2;
  const described = rows.map(
    ({ left, help }) =>
      left.padEnd(column) + wrapText(oneLine(help), WIDTH - column, ' '.repeat(column)).trimStart(),
  );
  return [
    `Usage: ${synopsis}`,
    ...description.map((part) => (part.startsWith('  ') ? part : wrapText(oneLine(part), WIDTH))),
    `Flags:\n${described.join('\n')}`,
  ].join('\n\n');
}
