/** Asks the person at the terminal before a command does what cannot be undone. */
import { createInterface } from 'node:readline';
import { ConfigError } from '../config/errors.ts';

/**
 * Whether the answer is "yes". The end of the input and Ctrl-C count as no.
 * @throws ConfigError without a terminal, where a script would wait for ever, or answer by accident
 */
export async function confirm(question: string): Promise<boolean> {
  if (!process.stdin.isTTY)
    throw new ConfigError('there is no terminal to ask, so nothing was changed. To go on, add --yes');
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await new Promise<string>((resolve) => {
    terminal.once('close', () => resolve(''));
    terminal.question(`${question} Type "yes" to go on: `, resolve);
  });
  terminal.close();
  return answer.trim().toLowerCase() === 'yes';
}
