/** Finds the programs that setup.sh has built. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const HERE = fileURLToPath(new URL('.', import.meta.url));

interface Row {
  readonly group: string;
  readonly module: string;
  readonly binary: string;
}

function rows(): Row[] {
  const lines = readFileSync(join(HERE, 'tools.tsv'), 'utf8').split('\n');
  return lines
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => {
      const [group = '', module = '', binary = ''] = line.split('\t');
      return { group, module, binary };
    });
}

/** The hash in the name of a build directory. It must equal module_hash in setup.sh. */
function moduleHash(module: string): string {
  const hash = createHash('sha256');
  const sources = readdirSync(join(HERE, module)).filter((file) => file.endsWith('.go'));
  for (const file of ['go.mod', 'go.sum', 'ldflags', ...sources.sort()]) {
    const path = join(HERE, module, file);
    if (existsSync(path)) hash.update(readFileSync(path));
  }
  return hash.digest('hex').slice(0, 12);
}

/** The cache of built programs, outside the checkout. */
export function toolsCache(): string {
  const env = process.env;
  return (
    env['EDGESTORE_TOOLS'] ?? join(env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'edgestore-tools')
  );
}

/** Whether a program has been built. */
export function hasTool(binary: string): boolean {
  const row = rows().find((candidate) => candidate.binary === binary);
  return row !== undefined && existsSync(pathOf(row));
}

function pathOf(row: Row): string {
  return join(toolsCache(), `${row.module}-${moduleHash(row.module)}`, row.binary);
}

/**
 * The absolute path of a program, for example `tool('etcdctl')`. If it has not been built, throws with the
 * command that builds it.
 */
export function tool(binary: string): string {
  const row = rows().find((candidate) => candidate.binary === binary);
  if (row === undefined) throw new Error(`e2e/tools/tools.tsv has no program '${binary}'`);
  const path = pathOf(row);
  if (!existsSync(path))
    throw new Error(`${binary} is not built: run 'npm run e2e:setup -- ${row.group}' (missing: ${path})`);
  return path;
}
