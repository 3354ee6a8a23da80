/** Sets up a shell for the demo's cluster and store. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { toolsCache } from '../../e2e/tools/tools.ts';
import { ROOT } from '../files.ts';

export const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;

/**
 * Writes the commands demo-etcdctl and demo-benchmark, which have the flags for the store. Variables will not
 * do: etcdctl refuses a flag whose variable is set, and the README gives it flags for other stores.
 * @returns the script that puts them, and the other programs, on the PATH
 */
export function writeEnvironment(
  folder: string,
  kubeconfig: string,
  flags: Readonly<Record<'endpoints' | 'cacert' | 'cert' | 'key', string>>,
): string {
  const [tools, own] = [join(toolsCache(), 'bin'), join(folder, 'demo-bin')];
  mkdirSync(own, { recursive: true });
  for (const program of ['etcdctl', 'benchmark']) {
    const words = [
      join(tools, program),
      ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
    ];
    writeFileSync(join(own, `demo-${program}`), `#!/bin/sh\nexec ${words.map(quoted).join(' ')} "$@"\n`, {
      mode: 0o755,
    });
  }
  const script = join(folder, 'env.sh');
  const path = quoted([own, tools, join(ROOT, 'bin')].join(':'));
  writeFileSync(script, `export PATH=${path}:"$PATH"\nexport KUBECONFIG=${quoted(kubeconfig)}\n`);
  return script;
}
