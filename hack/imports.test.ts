/** Checks the import rules in .dependency-cruiser.js. */
import { expect, test } from '@jest/globals';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

const ROOT = join(import.meta.dirname, '..');

/**
 * A file, a file that it imports, and whether a rule forbids that. A cycle is only reported for its first
 * file.
 */
const cases: readonly (readonly [file: string, imported: string, forbidden: boolean])[] = [
  ['datastore/disk/journal/a.ts', 'datastore/replication/types.ts', true],
  ['datastore/replication/b.ts', 'datastore/disk/journal/types.ts', false],
  ['datastore/kv/lease/c.ts', 'datastore/kv/watch/types.ts', true],
  ['datastore/kv/txn/d.ts', 'datastore/kv/keyspace/types.ts', false],
  ['datastore/kv/keyspace/e.ts', 'datastore/kv/txn/types.ts', true],
  ['datastore/kv/keyspace/f.ts', 'datastore/main.ts', true],
  ['datastore/kv/keyspace/g.ts', 'datastore/testing/sim-clock.ts', true],
  ['datastore/kv/keyspace/g.test.ts', 'datastore/testing/sim-clock.ts', false],
  ['datastore/server/lifecycle/h.ts', 'datastore/server/server.ts', true],
  ['datastore/replication/log/i.ts', 'datastore/replication/gc/collector.ts', true],
  ['datastore/replication/gc/j.ts', 'datastore/replication/log/log-doc.ts', false],
  ['datastore/merge/codec/k.ts', 'datastore/merge/resolve/resolve.ts', true],
  ['datastore/store/l.ts', 'operator/scale/plan.ts', true],
  ['operator/desired/m.ts', 'operator/scale/plan.ts', true],
  ['operator/scale/n.ts', 'operator/desired/names.ts', false],
  ['operator/runtime/o.ts', 'operator/resource/edgestore.ts', true],
  ['operator/reconcile/p.ts', 'datastore/store/store.ts', true],
  ['operator/reconcile/q.ts', 'datastore/host/host.ts', false],
  ['operator/kubectl/r.ts', 'operator/operator.ts', true],
  ['datastore/kv/txn/circle-1.ts', 'datastore/kv/txn/circle-2.ts', true],
  ['datastore/kv/txn/circle-2.ts', 'datastore/kv/txn/circle-1.ts', false],
];

interface Violation {
  readonly from: string;
  readonly to: string;
}

/** Returns the forbidden imports in the tree below `root`. */
function violations(root: string): Violation[] {
  const program = join(ROOT, 'node_modules/dependency-cruiser/bin/dependency-cruiser.mjs');
  const args = [
    program,
    '--config',
    join(ROOT, '.dependency-cruiser.js'),
    '--output-type',
    'json',
    'datastore',
    'operator',
  ];
  let text: string;
  try {
    text = execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 28 });
  } catch (error) {
    // The exit code is the number of errors.
    text = (error as { stdout: string }).stdout;
  }
  return (JSON.parse(text) as { summary: { violations: Violation[] } }).summary.violations;
}

test('the import rules forbid exactly the imports that they should', () => {
  const root = mkdtempSync(join(tmpdir(), 'edgestore-imports-'));
  try {
    const write = (file: string, text: string): void => {
      mkdirSync(dirname(join(root, file)), { recursive: true });
      writeFileSync(join(root, file), text);
    };
    write('tsconfig.json', '{}');
    for (const [, imported] of cases) write(imported, 'export {};\n');
    for (const [file, imported] of cases)
      write(file, `import '${'../'.repeat(file.split('/').length - 1)}${imported}';\n`);
    const found = new Set(violations(root).map(({ from }) => from));
    expect(cases.map(([file]) => [file, found.has(file)])).toEqual(
      cases.map(([file, , forbidden]) => [file, forbidden]),
    );
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
});
