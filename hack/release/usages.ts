/** What the manual page and the shell completion are made from. */
import { helpOf, type CommandUsage } from '../../datastore/cli/flags.ts';
import { commands } from '../../datastore/config/help.ts';
import { options } from '../../datastore/config/options.ts';
import { commandUsages } from '../generate/docs.ts';

export interface Usage {
  readonly name: string;
  readonly summary: string;
  /** The help of the command; '' for `serve`, whose flags are `serveFlags`. */
  readonly text: string;
  readonly flags: readonly string[];
}

/** The flags of `serve` that have an effect. */
export const serveFlags = options.filter(({ group }) => !group.includes('etcd'));

const wholeHelp = (command: CommandUsage): string =>
  [undefined, ...command.subcommands.keys()].map((name) => helpOf(command, name)).join('\n\n');

export const usages: readonly Usage[] = Object.entries(commands).map(([name, summary]) => {
  const command = (commandUsages as Readonly<Record<string, CommandUsage>>)[name];
  const flags = name === 'serve' ? serveFlags.map((flag) => flag.name) : Object.keys(command?.flags ?? {});
  const text = command === undefined ? '' : wholeHelp(command);
  return { name, summary, text, flags: flags.map((flag) => `--${flag}`).sort() };
});
