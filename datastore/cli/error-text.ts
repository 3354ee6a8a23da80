/** What a command prints when it fails. */
import { printable, printableLines } from '../base/printable.ts';
import { oneLine } from '../base/text.ts';

const PROGRAMMERS_ERRORS = ['TypeError', 'RangeError', 'ReferenceError', 'AssertionError', 'InvariantError'];

/**
 * One line, or the stack for what only a developer can explain.
 * @param helpCommand lists the flags, in case one is wrong
 */
export function errorText(error: unknown, helpCommand: string): string {
  if (!(error instanceof Object)) return printable(String(error));
  const { name, message, stack, code } = error as NodeJS.ErrnoException;
  if (String(code).startsWith('ERR_PARSE_ARGS')) {
    // Node's advice on positional arguments is of no use to someone who has mistyped a flag.
    const cause = oneLine(message.replace(/ To specify a positional argument.*/s, ''));
    return printable(`${cause.replace(/\.$/, '')}. See "${helpCommand}"`);
  }
  // Node's own errors have a code, and reject input such as a port or a URL.
  const isBug = PROGRAMMERS_ERRORS.includes(name) && (code === undefined || code === 'ERR_ASSERTION');
  return isBug ? printableLines(stack ?? message) : printable(message || String(code ?? name));
}
