/** The commands that serve the page. */
import { planReplicas } from '../../datastore/cli/dev.ts';
import { freePort } from '../support/ports.ts';
import { Program } from '../support/process.ts';
import type { TempDir } from '../support/temp.ts';

/** @param main the entry point, of the sources or compiled */
export function startCommand(dir: TempDir, main: string, args: readonly string[]): Program & AsyncDisposable {
  const program = new Program({
    name: `edgestore ${args[0]}`,
    command: process.execPath,
    args: [main, ...args],
    logFile: dir.join(`${args[0]}.log`),
    // Without Kubernetes' programs, `fleet dev` runs only the stores.
    env: { PATH: '' },
  });
  program.start();
  return Object.assign(program, { [Symbol.asyncDispose]: async () => void (await program.stop(30_000)) });
}

/** Gives the three stores of a demo free ports. @returns their endpoints */
export async function planDemo(directory: string): Promise<string[]> {
  const ports: [number, number][] = [];
  while (ports.length < 3) ports.push([await freePort(), await freePort()]);
  return (await planReplicas(directory, ports)).map(({ clientPort }) => `127.0.0.1:${clientPort}`);
}
