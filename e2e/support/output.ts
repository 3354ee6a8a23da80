import { ROOT } from './edgestore.ts';
import { run } from './process.ts';

/** Returns the output of a program. Throws if it fails. */
export async function output(command: string, args: readonly string[], cwd = ROOT): Promise<string> {
  const { code, stdout, stderr } = await run(command, args, { timeoutMs: 300_000, cwd });
  if (code !== 0) throw new Error(`${command} ${args.join(' ')}: exit code ${code}\n${stderr}${stdout}`);
  return stdout;
}
