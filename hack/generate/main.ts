/**
 * `npm run generate` writes every generated file. `npm run generate -- --check` only reports files that are
 * out of date, and fails if there are any. Needs Go, for the sources of Kubernetes.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { chart } from './chart.ts';
import { crds, fleetCrds } from './crds.ts';
import { docs } from './docs.ts';
import { kubernetes } from './kubernetes/generator.ts';
import { logMessages } from './log-messages.ts';
import { protobuf } from './protobuf.ts';
import { resourceReference } from './resources.ts';

/** Returns the contents of generated files. Paths are relative to the root of the repository. */
export type Generator = () => Map<string, string>;

const root = join(import.meta.dirname, '../..');
const generators: Generator[] = [
  protobuf,
  docs,
  logMessages,
  crds,
  fleetCrds,
  chart,
  resourceReference,
  kubernetes,
];

/** The paths of files whose committed content differs. */
export function stale(files: ReadonlyMap<string, string>): string[] {
  return [...files].filter(([path, contents]) => read(join(root, path)) !== contents).map(([path]) => path);
}

function read(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}

function main(): void {
  const check = process.argv.includes('--check');
  for (const generate of generators) {
    const files = generate();
    const differing = stale(files);
    if (check && differing.length > 0) {
      console.error(`out of date, run "npm run generate": ${differing.join(', ')}`);
      process.exitCode = 1;
    }
    if (check) continue;
    for (const path of differing) {
      const target = join(root, path);
      mkdirSync(dirname(target), { recursive: true });
      rmSync(target, { force: true });
      writeFileSync(target, files.get(path)!);
      console.log(`wrote ${path}`);
    }
  }
}

if (import.meta.main) main();
