/** Whether a server sends every event to very many watchers, and how long that takes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { Cluster, type Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { watch } from '../calls.ts';
import { median } from './method.ts';

/** Their requests fit into the first flow control window of a stream. */
const WATCHERS_PER_STREAM = 1_000;
const PUTS = 3;
const TIMEOUT_MS = 20_000;

async function becomesTrue(condition: () => boolean): Promise<boolean> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!condition() && performance.now() < deadline) await sleep(5);
  return condition();
}

/**
 * Adds watchers of one prefix to a new server until there are as many as each of `counts`, which ascend.
 * @returns for each count, the median time in ms from a put until the last watcher has its event; NaN if a
 *   watcher was not created, a put failed, or the total number of events was wrong
 */
export async function timesToAllWatchers(launcher: Launcher, counts: readonly number[]): Promise<number[]> {
  await using dir = TempDir.create('watchers');
  await using cluster = await Cluster.create(launcher, { dir });
  await cluster.start();
  const endpoint = cluster.endpoints[0]!;
  using clients = new DisposableStack();
  const rpc = clients.adopt(new Rpc(endpoint), (client) => client.close());
  let [watchers, messages, events, puts, lastMs] = [0, 0, 0, 0, 0];
  let value = Buffer.from('no put yet');
  const onMessage = (message: Buffer): void => {
    messages++;
    if (message.includes(value) && ++events === watchers) lastMs = performance.now();
  };

  async function measure(count: number): Promise<number> {
    const expected = messages + count - watchers;
    while (watchers < count) {
      const more = Math.min(WATCHERS_PER_STREAM, count - watchers);
      clients.adopt(await watch(endpoint, 'w/', 'w0', onMessage, more), (stream) => stream.close());
      watchers += more;
    }
    if (!(await becomesTrue(() => messages >= expected))) return NaN;
    const timesMs: number[] = [];
    for (let i = 0; i < PUTS; i++) {
      [value, events] = [Buffer.from(`value ${++puts} `), 0];
      const sentMs = performance.now();
      const answer = await rpc.put('w/key', value.toString().padEnd(256)).catch(console.error);
      if (answer === undefined || !(await becomesTrue(() => events >= watchers))) return NaN;
      timesMs.push(lastMs - sentMs);
    }
    return messages === expected + PUTS * watchers ? median(timesMs) : NaN;
  }

  const timesMs: number[] = [];
  for (const count of counts) timesMs.push(await measure(count));
  return timesMs;
}
