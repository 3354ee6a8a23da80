/** What it costs a replica, and its clients, to catch up with writes that it has missed. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { Cluster } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { peakMiB } from '../footprint/memory.ts';
import { keyOf, OBJECT_PREFIX, Objects } from '../footprint/objects.ts';
import { EVENT_ROUNDS_MAX, inTurns, seriesOf } from './method.ts';
import { figure, withRange } from './pages.ts';
import type { BenchOptions, Findings } from './part.ts';

const OBJECTS = 100_000;
const VALUE_BYTES = 1_024;
const PAUSE_MS = 10;
const TIMEOUT_S = 300;

/** Puts until the replica has `count` objects. @returns the milliseconds of the longest put */
async function putUntilComplete(endpoint: string, count: number): Promise<number> {
  using stack = new DisposableStack();
  const rpc = stack.adopt(new Rpc(endpoint, {}, TIMEOUT_S * 1_000), (client) => client.close());
  await rpc.connected(TIMEOUT_S * 1_000);
  // Counting all the time would itself take a fifth of the replica's time.
  const isComplete = async (): Promise<boolean> =>
    (await rpc.range(keyOf(count - 1), '')).count === 1n &&
    (await rpc.range(OBJECT_PREFIX, `${OBJECT_PREFIX}~`, 0, 1)).count === BigInt(count);
  let [longestMs, hasEnded] = [0, false];
  // Beside the reads, which wait for the peer: a put must be under way whenever writers have to wait.
  async function put(): Promise<void> {
    while (!hasEnded) {
      const startMs = performance.now();
      await rpc.put('bench', 'v'.repeat(256));
      longestMs = Math.max(longestMs, performance.now() - startMs);
      await sleep(PAUSE_MS);
    }
  }
  const complete = until('the replica has caught up', TIMEOUT_S, isComplete, 50).finally(
    () => (hasEnded = true),
  );
  await Promise.all([put(), complete]);
  return longestMs;
}

type Quantity = 'seconds' | 'peak' | 'longestMs';

async function measure({ edgestore, scaled }: BenchOptions): Promise<Record<Quantity, number>> {
  await using dir = TempDir.create('catch-up');
  await using cluster = await Cluster.create(edgestore, { dir, members: 2 });
  await cluster.start();
  const [donor, late] = [cluster.members[0]!, cluster.members[1]!];
  const objects = new Objects(scaled(OBJECTS), VALUE_BYTES);
  await late.stop();
  await objects.create(donor.endpoint);
  const startMs = performance.now();
  const started = late.start();
  let [longestMs, seconds] = [0, 0];
  const peak = await peakMiB(late.pid!, async () => {
    await started;
    longestMs = await putUntilComplete(late.endpoint, objects.count);
    seconds = (performance.now() - startMs) / 1_000;
  });
  return { seconds, peak, longestMs };
}

export async function catchUp(options: BenchOptions): Promise<Findings> {
  const [results] = await inTurns([options], Math.min(options.rounds, EVENT_ROUNDS_MAX), measure);
  const text = (quantity: Quantity, unit: string): string => withRange(seriesOf(results!, quantity), unit);
  return {
    text: {
      'catch-up':
        `A replica that has missed ${figure(options.scaled(OBJECTS))} objects of 1 KiB has them ` +
        `${text('seconds', 's')} after its start, with at most ${text('peak', 'MiB')} of anonymous memory. ` +
        `The longest put there meanwhile takes ${text('longestMs', 'ms')}.`,
    },
  };
}
