/**
 * Sends input beyond each limit in the table of docs/limits.md to a real replica with a small heap. It must
 * give the error of that row within a second of processor time, stay small, and go on serving.
 *
 *   node e2e/robustness/limits/main.ts [--only REGEXP]
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { longSuites } from '../../long-suites.ts';
import { suites } from '../../suites.ts';
import { ROOT } from '../../support/edgestore.ts';
import { Cluster } from '../../support/member.ts';
import { runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { peakBytes, processorSeconds } from '../shared/usage.ts';
import { type LimitCase, type Setup, cases } from './cases.ts';
import { Client } from './client.ts';

const HEAP_MIB = 256;
const RESIDENT_BYTES_MAX = 512 * 1_048_576;
const PROCESSOR_SECONDS_MAX = 1;

runOnly(parseArgs({ options: { only: { type: 'string' } } }).values.only);

/** The error of each row: what is in backquotes, up to an ellipsis, or else the whole cell. */
function documentedErrors(): Map<string, string> {
  const page = readFileSync(`${ROOT}/docs/limits.md`, 'utf8');
  const rows = page.split('\n').filter((line) => line.startsWith('|'));
  const errors = new Map<string, string>();
  let error = '';
  for (const row of rows.slice(2)) {
    const [, limit = '', , , cell = ''] = row.split('|').map((text) => text.trim());
    if (!cell.startsWith('the same')) error = /`(?:… )?([^`]+)`/.exec(cell)?.[1] ?? cell;
    errors.set(limit.replace(/\[(.*)\]\(.*\)/, '$1'), error);
  }
  return errors;
}

await using running = new AsyncDisposableStack();
const DEFAULTS: Setup = {};
const clusters = new Map<Setup, Cluster>();

async function clusterFor(setup: Setup): Promise<Cluster> {
  if (clusters.has(setup)) return clusters.get(setup)!;
  const { flags = [], members = 1, lowered = {}, openFiles } = setup;
  const [command = '', ...args] = [
    ...(openFiles === undefined ? [] : ['prlimit', `--nofile=${openFiles}`]),
    process.execPath,
    `--max-old-space-size=${HEAP_MIB}`,
    `--import=${import.meta.dirname}/lower.ts`,
    `${ROOT}/datastore/main.ts`,
    'serve',
  ];
  const env = { LOWERED_LIMITS: JSON.stringify(lowered) };
  const dir = running.use(TempDir.create('limits'));
  const launcher = { kind: 'edgestore', command, args, env } as const;
  const cluster = running.use(await Cluster.create(launcher, { dir, members, flags }));
  await cluster.start();
  clusters.set(setup, cluster);
  return cluster;
}

async function checkRefusal(
  { setup = DEFAULTS, prepare, exceed }: LimitCase,
  error: string,
): Promise<string> {
  const cluster = await clusterFor(setup);
  const { endpoint, pid } = cluster.members[0]!;
  using client = new Client(endpoint);
  await prepare?.(client, cluster);
  assert.ok(!client.received.includes(error), 'refused before the limit');
  const before = processorSeconds(pid!);
  await exceed(client);
  const isRefused = (): true => {
    assert.ok(client.received.includes(error), JSON.stringify(client.received.slice(-300)));
    return true;
  };
  await until(`the refusal "${error}"`, 30, isRefused, 10);
  const seconds = processorSeconds(pid!) - before;
  assert.ok(seconds < PROCESSOR_SECONDS_MAX, `the refusal took ${seconds} s of processor time`);
  assert.ok(peakBytes(pid!) < RESIDENT_BYTES_MAX, `the replica has used ${peakBytes(pid!)} bytes`);
  client[Symbol.dispose]();
  await until('the replica answers', 30, async () => (await fetch(`${endpoint}/livez`)).ok, 20);
  return `${seconds.toFixed(2)} s of processor time, ${Math.round(peakBytes(pid!) / 1_048_576)} MiB`;
}

const errors = documentedErrors();
await step('each row of the table has a case', () =>
  assert.deepEqual(Object.keys(cases).sort(), [...errors.keys()].sort()),
);
for (const [name, each] of Object.entries(cases))
  await step(name, () =>
    'elsewhere' in each
      ? assert.ok([...suites, ...longSuites].some((suite) => suite.name === each.elsewhere))
      : checkRefusal(each, errors.get(name) ?? 'a row in the table'),
  );
