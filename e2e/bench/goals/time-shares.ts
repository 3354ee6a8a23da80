/**
 * What a replica does while 1,000 clients wait for their puts, under the load of the goals:
 * `node e2e/bench/goals/time-shares.ts`. Prints shares of the elapsed time, for each replica's main thread.
 */
import { readFileSync } from 'node:fs';
import { parseExposition } from '../../../datastore/admin/exposition.ts';
import { Cluster } from '../../support/member.ts';
import type { EtcdLike } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { benchmark } from '../benchmark.ts';
import { releaseLauncher } from '../release-launcher.ts';
import { LOADS } from './goals.ts';

/** Seconds spent in each state so far. Collecting garbage overlaps the other two. */
async function times({ endpoint, pid }: EtcdLike) {
  const series = parseExposition(await (await fetch(`${endpoint}/metrics`)).text());
  const collections = series.filter(({ name }) => name === 'nodejs_gc_duration_seconds_sum');
  const [runningNs, waitingNs] = readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ').map(Number);
  return {
    running: runningNs! / 1e9,
    'waiting for a processor': waitingNs! / 1e9,
    'collecting garbage': collections.reduce((sum, { value }) => sum + value, 0),
  };
}

await using program = TempDir.create('time-shares-program');
const launcher = releaseLauncher(program);
for (const [members, { warmUp, cases }] of Object.entries(LOADS)) {
  await using dir = TempDir.create('time-shares');
  await using cluster = await Cluster.create(launcher, { dir, members: Number(members) });
  await cluster.start();
  await benchmark(cluster.endpoints, warmUp[0]!, warmUp[0]!.total);
  const before = await Promise.all(cluster.members.map(times));
  const startMs = performance.now();
  const { p50Ms, p99Ms } = await benchmark(cluster.endpoints, cases[0]!, cases[0]!.total);
  const after = await Promise.all(cluster.members.map(times));
  const seconds = (performance.now() - startMs) / 1_000;
  console.log(`members: ${members}, p50: ${p50Ms.toFixed(0)} ms, p99: ${p99Ms.toFixed(0)} ms`);
  for (const state of ['running', 'waiting for a processor', 'collecting garbage'] as const) {
    const shares = after.map((used, i) => (100 * (used[state] - before[i]![state])) / seconds);
    console.log(`  ${state}: ${shares.map((share) => `${share.toFixed(0)} %`).join(', ')}`);
  }
}
