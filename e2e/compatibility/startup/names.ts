/** The flags and the keys of the config file that a release of etcd has, from its help and its sources. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fromFile } from '../../../datastore/config/config-file.ts';
import { fromEnvironment, fromFlags } from '../../../datastore/config/sources.ts';
import { ROOT } from '../../support/edgestore.ts';
import { run } from '../../support/process.ts';
import { tool } from '../../tools/tools.ts';
import type { Release } from './setup.ts';

/** The name of the program, and of its module in e2e/tools. */
export const binaryOf = (release: Release): string => (release === '3.7' ? 'etcd' : `etcd-${release}`);

async function moduleDir(release: Release, module: string): Promise<string> {
  const cwd = join(ROOT, 'e2e/tools', binaryOf(release));
  const { code, stdout, stderr } = await run('go', ['mod', 'download', '-json', module], {
    cwd,
    timeoutMs: 300_000,
  });
  assert.equal(code, 0, `go mod download ${module}: ${stdout}${stderr}`);
  return (JSON.parse(stdout) as { Dir: string }).Dir;
}

const matches = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, one]) => one!);

/** The paths of the keys of a Go struct, with those of the structs in it. */
function keysOf(sources: string, struct: string): string[] {
  const body = new RegExp(`^type ${struct} struct \\{\\n(.*?)^\\}`, 'ms').exec(sources)?.[1] ?? '';
  const fields = body.matchAll(/^\t[^/\n]*?(\w+)\s+`json:"(\w[\w-]*)/gm);
  return [...fields].flatMap(([, type, key]) => {
    const inner = keysOf(sources, type!);
    return inner.length === 0 ? [key!] : inner.map((one) => `${key}.${one}`);
  });
}

async function namesOf(release: Release): Promise<{ flags: string[]; keys: string[] }> {
  const server = await moduleDir(
    release,
    release === '3.4' ? 'go.etcd.io/etcd' : 'go.etcd.io/etcd/server/v3',
  );
  const paths = ['embed/config.go', 'etcdmain/config.go', 'etcdserver/api/v3discovery/discovery.go'].map(
    (path) => join(server, path),
  );
  if (release !== '3.4')
    paths.push(
      join(await moduleDir(release, 'go.etcd.io/etcd/client/pkg/v3'), 'transport/sockopt.go'),
      join(await moduleDir(release, 'go.etcd.io/etcd/client/v3'), 'config.go'),
    );
  const sources = paths
    .filter(existsSync)
    .map((path) => readFileSync(path, 'utf8'))
    .join('\n');
  const { stdout } = await run(tool(binaryOf(release)), ['--help']);
  const flags = [
    ...matches(stdout, /^ {2}--([\w-]+)/gm),
    ...matches(sources, /\bfs\.\w*Var\(\s*(?:[&\w.]+|flags\.\w+\([^)]*\)),\s*"([^"]+)"/g),
  ];
  const keys = ['Config', 'configJSON', 'configProxy'].flatMap((struct) => keysOf(sources, struct));
  return { flags: [...new Set(flags)], keys };
}

function isUnknown(read: () => { readonly warnings: readonly string[] }): boolean {
  try {
    return read().warnings.length > 0;
  } catch {
    return true;
  }
}

/** @returns a summary @throws if EdgeStore does not know a flag, its variable, or a key */
export async function checkNames(release: Release): Promise<string> {
  const { flags, keys } = await namesOf(release);
  assert.ok(
    flags.length > 80 && keys.length > 70,
    `found only ${flags.length} flags and ${keys.length} keys`,
  );
  const variables = flags.map((flag) => `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`);
  const nested = (path: string): string =>
    path.split('.').reduceRight((inner, key) => `{${key}: ${inner}}`, '0');
  const unknown = [
    ...flags.filter((flag) => isUnknown(() => fromFlags([`--${flag}=0`]))),
    ...variables.filter((name) => isUnknown(() => fromEnvironment({ [name]: '0' }, new Map()))),
    ...keys.filter((path) => isUnknown(() => fromFile(nested(path)))),
  ];
  assert.equal(unknown.length, 0, `unknown: ${unknown.join(', ')}`);
  return `${flags.length} flags, ${keys.length} keys`;
}
