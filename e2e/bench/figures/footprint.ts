/** The memory of one member, and the time that it takes to start. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { EtcdLike } from '../../support/member.ts';
import { memoryMiB, peakMiB } from '../footprint/memory.ts';
import { put, withServer } from '../footprint/server.ts';
import { median } from '../table.ts';
import { comparisonTable, figure } from './pages.ts';
import type { Comparison } from './pages.ts';
import type { BenchOptions, Findings } from './part.ts';

const OBJECTS = 100_000;
/** A replica returns unused memory when it has been idle for a while. */
const IDLE_MS = 30_000;

async function measure(members: readonly EtcdLike[], { rounds, scaled }: BenchOptions): Promise<Findings> {
  const objects = scaled(OBJECTS);
  /** The two systems work in turn, but are idle together. */
  const row = async (title: string, unit: string, of: (member: EtcdLike) => number | Promise<number>) =>
    [title, await of(members[0]!), await of(members[1]!), unit] satisfies Comparison;
  const idle = async (title: string): Promise<Comparison> => {
    await sleep(IDLE_MS);
    return row(title, 'MiB', ({ pid }) => memoryMiB(pid!));
  };
  const restartSeconds = async (member: EtcdLike): Promise<number> => {
    const seconds: number[] = [];
    while (seconds.length < rounds) {
      await member.kill();
      const startMs = performance.now();
      await member.start();
      seconds.push((performance.now() - startMs) / 1_000);
    }
    return median(seconds);
  };
  for (const member of members) await member.start();
  const emptyStart = await row('start, empty', 's', restartSeconds);
  const empty = await idle('memory, empty');
  const peak = await row('the peak while they are written', 'MiB', (member) =>
    peakMiB(member.pid!, () => put(member, objects, objects, 1_024)),
  );
  const full = await idle(`memory with ${figure(objects)} objects of 1 KiB`);
  const fullStart = await row('start with these objects, after `kill -9`', 's', restartSeconds);
  const [title, theirs, ours] = full;
  return {
    text: {
      footprint: comparisonTable([empty, full, peak, emptyStart, fullStart]),
      'footprint-short': `The ${title} is ${figure(ours, 'MiB')}, and etcd's ${figure(theirs, 'MiB')}.`,
    },
  };
}

export const footprint = (options: BenchOptions): Promise<Findings> =>
  withServer(options.etcd, (etcd) => withServer(options.edgestore, (ours) => measure([etcd, ours], options)));
