/**
 * A replica without clients, which has to compact itself. Overwrites at other replicas must not increase its
 * memory and disk usage.
 *
 *   node e2e/robustness/unattached/main.ts [--overwrites 1000000] [--report FILE]
 *
 * Three replicas run as processes. etcd's `benchmark` overwrites 5,000 keys at two of them, and the metrics
 * of the third are sampled. For memory the lowest value in the second half of a phase counts, because the
 * heap contains garbage between two collections. For the disk the highest value counts.
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import { run } from '../../support/process.ts';
import { check } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';

const { values } = parseArgs({
  options: {
    overwrites: { type: 'string', default: '1000000' },
    warm: { type: 'string', default: '60000' },
    report: { type: 'string' },
  },
});
const MIB = 1_048_576;
/** A tolerance for compiled code, caches and a checkpoint that is being written. */
const SLACK_BYTES = 32 * MIB;
/** The history, the logs, and the files that the next checkpoint will remove. */
const DISK_MAX_BYTES = 256 * MIB;
const VALUE_BYTES = 512;
const RETENTION_S = 5;

await using dir = TempDir.create('unattached');
await using cluster = await edgestoreCluster({
  dir,
  members: 3,
  flags: ['--auto-compaction-retention', `${RETENTION_S}s`],
});
await cluster.start();
const [first = '', second = '', unattached = ''] = cluster.endpoints;
const started = Date.now();

interface Figures {
  heap: number;
  external: number;
  resident: number;
  disk: number;
  applied: number;
}

async function figures(): Promise<Figures> {
  const text = await (await fetch(`${unattached}/metrics`)).text();
  const read = (name: string): number =>
    [...text.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (.*)$`, 'gm'))].reduce(
      (sum, match) => sum + Number(match[1]),
      0,
    );
  return {
    heap: read('nodejs_heap_size_used_bytes'),
    external: read('nodejs_external_memory_bytes'),
    resident: read('process_resident_memory_bytes'),
    disk: read('edgestore_disk_bytes'),
    applied: read('etcd_debugging_mvcc_current_revision'),
  };
}

async function overwrite(endpoint: string, total: number): Promise<void> {
  const { code, stdout, stderr } = await run(
    tool('benchmark'),
    [
      '--endpoints',
      endpoint,
      '--conns',
      '10',
      '--clients',
      '100',
      'put',
      '--total',
      String(total),
      '--key-space-size',
      '5000',
      '--val-size',
      String(VALUE_BYTES),
    ],
    { timeoutMs: 1_500_000 },
  );
  if (code !== 0) throw new Error(`benchmark: ${stdout}${stderr}`);
}

/**
 * Overwrites keys at both other replicas. Returns the figures of the third in the second half: the lowest for
 * memory, the highest for the disk.
 */
async function phase(total: number): Promise<Figures> {
  const seen: Figures[] = [];
  let done = false;
  const looking = (async () => {
    while (!done) {
      seen.push(await figures());
      await sleep(200);
    }
  })();
  try {
    await Promise.all([overwrite(first, total / 2), overwrite(second, total / 2)]);
  } finally {
    done = true;
    await looking;
  }
  return seen.slice(Math.floor(seen.length / 2)).reduce((a, b) => ({
    heap: Math.min(a.heap, b.heap),
    external: Math.min(a.external, b.external),
    resident: Math.min(a.resident, b.resident),
    disk: Math.max(a.disk, b.disk),
    applied: Math.max(a.applied, b.applied),
  }));
}

const mib = (bytes: number): string => (bytes / MIB).toFixed(0);
const show = (f: Figures): string =>
  `heap ${mib(f.heap)} MiB, external ${mib(f.external)}, resident ${mib(f.resident)}, disk ${mib(f.disk)}`;

const problems: string[] = [];
const overwrites = Number(values.overwrites);
await phase(Number(values.warm));
const before = await phase(Number(values.warm));
const after = await phase(overwrites);
console.log(`${overwrites} overwrites at the other replicas: before ${show(before)}; after ${show(after)}`);
for (const name of ['heap', 'external'] as const) {
  if (after[name] > before[name] + SLACK_BYTES)
    problems.push(`memory (${name}) grew from ${mib(before[name])} to ${mib(after[name])} MiB`);
}
if (after.disk > DISK_MAX_BYTES)
  problems.push(`disk usage was ${mib(after.disk)} MiB; allowed: ${mib(DISK_MAX_BYTES)}`);

// The replica must have all data in the end.
const text = async (endpoint: string): Promise<string> => {
  const response = await fetch(`${endpoint}/v3/kv/range`, {
    method: 'POST',
    body: JSON.stringify({ key: 'AA==', range_end: 'AA==', limit: 10_000 }),
  });
  const { kvs = [] } = (await response.json()) as { kvs?: { key: string; value: string }[] };
  return JSON.stringify(
    kvs
      .filter(({ key }) => !Buffer.from(key, 'base64').toString().startsWith('compact_rev'))
      .map(({ key, value }) => [key, value]),
  );
};
await until(
  'the replicas are equal',
  120,
  async () => new Set(await Promise.all(cluster.endpoints.map(text))).size === 1,
);

const seconds = (Date.now() - started) / 1_000;
if (values.report !== undefined) {
  const row = (when: string, { heap, external, resident, disk }: Figures): string =>
    `| ${[when, ...[heap, external, resident, disk].map(mib)].join(' | ')} |`;
  const commit = execFileSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).trim();
  writeFileSync(
    values.report,
    [
      `# An unattached replica, ${new Date().toISOString().slice(0, 10)}`,
      '',
      `Commit ${commit}, Node ${process.versions.node}, ${(seconds / 60).toFixed(0)} min:`,
      '',
      `    node e2e/robustness/unattached/main.ts --overwrites ${overwrites}`,
      '',
      `There are three replicas. 5,000 keys of ${VALUE_BYTES} B are overwritten at two of them, and ` +
        'history is kept for',
      `${RETENTION_S} s. The third replica has no clients:`,
      '',
      '| in MiB | heap | external | resident | disk, maximum |',
      '|---|---|---|---|---|',
      row(`after ${Number(values.warm) * 2} overwrites`, before),
      row(`after ${overwrites} more`, after),
      '',
    ].join('\n'),
  );
}
await check(
  `${overwrites} overwrites at other replicas do not increase memory and disk usage`,
  () => problems,
);
