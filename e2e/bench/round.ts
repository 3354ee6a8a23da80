/** One round: a new cluster of one system runs all cases. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, type Launcher } from '../support/member.ts';
import { run } from '../support/process.ts';
import { TempDir } from '../support/temp.ts';
import { tool } from '../tools/tools.ts';
import { RANGE_KEY, benchmark, type Measurement } from './benchmark.ts';
import { CURVE, operations, type BenchCase, type Setup } from './cases.ts';

export type System = 'etcd' | 'edgestore';

/** The result of one case in one round. */
export interface Sample extends Measurement {
  readonly system: System;
  readonly setup: Setup;
  readonly measured: BenchCase;
  /** The highest resident memory of any member so far in this round. */
  readonly rssMib: number;
}

/** Runs all cases with a new cluster, those for a cold server first. */
export async function runRound(
  launcher: Launcher,
  setup: Setup,
  warmUp: readonly BenchCase[],
  cases: readonly BenchCase[],
  scale: number,
  onSample: (sample: Sample) => void,
): Promise<void> {
  await using dir = TempDir.create('bench');
  const options = {
    dir,
    members: setup.members,
    ...(setup.peerDelayMs === undefined ? {} : { peerDelayMs: setup.peerDelayMs }),
  };
  await using cluster = await Cluster.create(launcher, options);
  await cluster.start();
  const endpoints = setup.clientsAt === 'all' ? cluster.endpoints : cluster.endpoints.slice(-1);
  let warm = false;
  for (const measured of [
    ...cases.filter(({ cold }) => cold === true),
    ...cases.filter(({ cold }) => cold !== true),
  ]) {
    if (measured.cold !== true && !warm) {
      // The warm-up is the same for both systems. Node compiles its hot code in that time, and etcd extends
      // its files.
      await writeRangeKey(cluster, endpoints);
      for (const before of warmUp) await benchmark(endpoints, before, operations(setup, before, 1));
      warm = true;
    }
    const measurement = await benchmark(endpoints, measured, operations(setup, measured, scale));
    onSample({
      system: launcher.kind,
      setup,
      measured,
      ...measurement,
      rssMib: Math.max(...cluster.members.map((member) => peakRssMib(member.pid))),
    });
    // Work that this case has left, such as replication or garbage collection, must not slow down the next
    // one.
    await sleep(1_000);
  }
}

/**
 * Returns the put latency (p50) of one client in milliseconds, for each window since the start of a new
 * server.
 */
export async function runCurve(launcher: Launcher, setup: Setup): Promise<number[]> {
  await using dir = TempDir.create('bench');
  await using cluster = await Cluster.create(launcher, { dir, members: setup.members });
  await cluster.start();
  const windows: number[] = [];
  for (let i = 0; i < CURVE.windows; i++)
    windows.push((await benchmark(cluster.endpoints, CURVE.measured, CURVE.measured.total)).p50Ms);
  return windows;
}

/** Writes the key that range cases read, and waits until every endpoint has it. */
async function writeRangeKey(cluster: Cluster, endpoints: readonly string[]): Promise<void> {
  const etcdctl = (
    endpoint: string,
    ...args: string[]
  ): Promise<{ readonly stdout: string; readonly code: number; readonly stderr: string }> =>
    run(tool('etcdctl'), ['--endpoints', endpoint, ...args]);
  const put = await etcdctl(cluster.endpoints[0] ?? '', 'put', RANGE_KEY, 'v'.repeat(256));
  if (put.code !== 0) throw new Error(`etcdctl put: ${put.stderr}`);
  for (const endpoint of endpoints) {
    const deadline = Date.now() + 30_000;
    while (!(await etcdctl(endpoint, 'get', RANGE_KEY)).stdout.includes(RANGE_KEY)) {
      if (Date.now() > deadline) throw new Error(`${endpoint} does not have ${RANGE_KEY} after 30 s`);
      await sleep(100);
    }
  }
}

function peakRssMib(pid: number | undefined): number {
  if (pid === undefined || process.platform !== 'linux') return 0;
  const kib = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? '0';
  return Number(kib) / 1_024;
}
