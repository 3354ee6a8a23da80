/** The flags of the commands that a person runs. Parser and help use the same table. */
import { oneLine, wrapText } from '../base/text.ts';
import { ConfigError } from '../config/errors.ts';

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

/** A command such as `member add`. */
export interface Subcommand<Flag extends string = string> {
  /** Its arguments, as the help shows them: `SITE`, `[SITE]`, `ID...`. */
  readonly words?: string;
  /** One line, for the list of commands. */
  readonly summary: string;
  readonly description?: readonly string[];
  /** The flags that have an effect on it. */
  readonly flags: readonly Flag[];
}

/** What the help, the reference, the manual page and the shell completion say about a command. */
export interface CommandUsage {
  readonly synopsis: string;
  /** Paragraphs, which are wrapped; one that is indented is printed as it is. */
  readonly description: readonly string[];
  readonly flags: Readonly<Record<string, CommandFlag>>;
  readonly subcommands: ReadonlyMap<string, Subcommand>;
}

/** @param synopsis with the word COMMAND, if there are subcommands */
export function usage<Flag extends string>(
  synopsis: string,
  description: readonly string[],
  flags: Readonly<Record<Flag, CommandFlag>>,
  subcommands: Readonly<Record<string, Subcommand<NoInfer<Flag>>>> = {},
): CommandUsage {
  return { synopsis, description, flags, subcommands: new Map(Object.entries(subcommands)) };
}

export const flagNames = <Flag extends string>(flags: Readonly<Record<Flag, CommandFlag>>): Flag[] =>
  Object.keys(flags) as Flag[];

/** For example `member`. */
const nameOf = ({ synopsis }: CommandUsage): string => synopsis.split(' ')[1]!;

/** @throws ConfigError if there is no such subcommand */
export function subcommandOf(command: CommandUsage, name: string): Subcommand {
  const found = command.subcommands.get(name);
  if (found !== undefined) return found;
  const names = [...command.subcommands.keys()].join(', ');
  throw new ConfigError(`unknown command "${nameOf(command)} ${name}". Commands: ${names}`);
}

/** @throws ConfigError if there is no such subcommand */
export function usageOfSubcommand(command: CommandUsage, name: string): CommandUsage {
  const { words = '', summary, description = [], flags } = subcommandOf(command, name);
  return usage(
    oneLine(`edgestore ${nameOf(command)} ${name} ${words} [flags]`),
    [summary, ...description],
    Object.fromEntries(
      Object.entries(command.flags).filter(([flag]) => flag === 'help' || flags.includes(flag)),
    ),
  );
}

/** Each flag as it is written, and its description with the default. */
export function flagRows({ flags }: CommandUsage): (readonly [flag: string, help: string])[] {
  return Object.entries(flags).map(([name, flag]) => {
    const short = flag.short === undefined ? '    ' : `-${flag.short}, `;
    const value = flag.value === undefined ? '' : ` ${flag.value}`;
    const byDefault =
      typeof flag.default === 'string' && flag.default !== '' ? ` Default: ${flag.default}.` : '';
    return [`${short}--${name}${value}`, oneLine(flag.help + byDefault)];
  });
}

const WIDTH = 100;

function twoColumns(rows: readonly (readonly [string, string])[]): string {
  const column = Math.max(...rows.map(([left]) => left.length)) + 4;
  return rows
    .map(
      ([left, right]) =>
        `  ${left}`.padEnd(column) + wrapText(right, WIDTH - column, ' '.repeat(column)).trimStart(),
    )
    .join('\n');
}

/** The help of a command, or of one of its subcommands. @throws ConfigError if there is no such subcommand */
export function helpOf(command: CommandUsage, subcommand?: string): string {
  if (subcommand !== undefined) return helpOf(usageOfSubcommand(command, subcommand));
  const { synopsis, description, subcommands } = command;
  const rows = [...subcommands].map(
    ([name, { words = '', summary }]) => [`${name} ${words}`, summary] as const,
  );
  const more = `"edgestore help ${nameOf(command)} COMMAND" describes a command and its flags.`;
  return [
    `Usage: ${synopsis}`,
    ...description.map((part) => (part.startsWith('  ') ? part : wrapText(oneLine(part), WIDTH))),
    rows.length === 0
      ? `Flags:\n${twoColumns(flagRows(command))}`
      : `Commands:\n${twoColumns(rows)}\n\n${more}`,
  ].join('\n\n');
}
