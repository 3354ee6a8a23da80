/** Finds the command in the arguments of `edgestore`. */
import { ConfigError } from '../config/errors.ts';
import { commands } from '../config/help.ts';
import { nearest } from '../config/suggest.ts';

export type CommandName = keyof typeof commands;

export interface CommandLine {
  readonly command: CommandName;
  readonly args: readonly string[];
}

const isCommand = (word: string): word is CommandName => Object.hasOwn(commands, word);

/** Users of etcdctl put these before the command. `serve` has none of them. */
const CLIENT_FLAG = /^--(endpoints?|cacert|cert|key|user)(=|$)/;

function commandNamed(word: string): CommandName {
  if (isCommand(word)) return word;
  const names = Object.keys(commands);
  const suggestion = nearest(word, names);
  const hint = suggestion === undefined ? '' : ` (did you mean "${suggestion}"?)`;
  throw new ConfigError(`unknown command "${word}"${hint}. Commands: ${names.join(', ')}`);
}

/**
 * Without a command it is `serve`, so that EdgeStore starts like etcd. All ways to ask for the help of a
 * command become `COMMAND [SUBCOMMAND] --help`. @throws ConfigError
 */
export function parseCommandLine(words: readonly string[]): CommandLine {
  const [first, second] = words;
  if (first === undefined) return { command: 'serve', args: [] };
  const asksForHelp = ['help', '--help', '-h'].includes(first);
  if (asksForHelp && second !== undefined && !second.startsWith('-'))
    return { command: commandNamed(second), args: [...words.slice(2, 3), '--help'] };
  if (!first.startsWith('-'))
    return {
      command: commandNamed(first),
      args: second === 'help' ? [...words.slice(2, 3), '--help'] : words.slice(1),
    };
  let at = 0;
  while (CLIENT_FLAG.test(words[at] ?? '')) at += words[at]?.includes('=') === true ? 1 : 2;
  const word = words[at];
  if (word === undefined || word.startsWith('-')) return { command: 'serve', args: words };
  return { command: commandNamed(word), args: words.filter((_, i) => i !== at) };
}
