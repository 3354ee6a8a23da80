/** The command-line programs that these tests use. */
import assert from 'node:assert/strict';
import { edgestoreMain } from '../../support/edgestore.ts';
import { run } from '../../support/process.ts';
import { tool } from '../../tools/tools.ts';

/** Runs a program that must succeed. @returns its output */
export async function mustRun(command: string, args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run(command, args, { timeoutMs: 900_000 });
  assert.equal(code, 0, `${args.slice(0, 3).join(' ')}: exit code ${code}: ${stderr.slice(-500)}`);
  return stdout + stderr;
}

export const edgestore = (...args: string[]): Promise<string> =>
  mustRun(process.execPath, [edgestoreMain(), ...args]);

/** @param line the arguments, separated by spaces */
export const etcdctl = (endpoint: string, line: string): Promise<string> =>
  mustRun(tool('etcdctl'), [
    '--endpoints',
    endpoint,
    '--dial-timeout=30s',
    '--command-timeout=600s',
    ...line.split(' '),
  ]);

/** Whether etcdctl fails with a message. */
export const isRefused = (endpoint: string, line: string, message: string): Promise<boolean> =>
  etcdctl(endpoint, line).then(
    () => false,
    (error: Error) => error.message.includes(message),
  );
