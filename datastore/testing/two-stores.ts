/** Two stores that merge, without gossip: the test decides when one gets the writes of the other. */
import { silent } from '../host/log.ts';
import type { ConflictListener } from '../kv/keyspace/conflict.ts';
import { defaultMergerOptions } from '../merge/merger.ts';
import { decodeFrame } from '../replication/log/frame.ts';
import { openStore } from '../store/open-store.ts';
import type { Store } from '../store/store.ts';
import type { StoreOptions } from '../store/types.ts';
import { MemoryDisk } from './memory-disk.ts';
import { MemoryNames } from './memory-names.ts';
import { MemoryNet } from './memory-net.ts';
import { SimClock } from './sim-clock.ts';
import { SimRandom } from './sim-random.ts';
import { plainMembers, plainStoreOptions } from './store-options.ts';

const members = plainMembers(2);

export async function twoStores(
  onConflict: ConflictListener = () => {},
  localKeys: readonly string[] = [],
  more: Partial<StoreOptions> = {},
) {
  const simulated = new SimClock();
  const random = new SimRandom(1);
  /** Time that tests add to the simulated clock, to make work slow. */
  const work = { ms: 0, inTurn: 0, inTurnMax: 0, turnMs: 0, readingMs: 0 };
  const clock = {
    wallMs: () => simulated.wallMs(),
    monotonicMs: () => simulated.monotonicMs() + (work.ms += work.readingMs),
    after: (delayMs: number, fn: () => void) => simulated.after(delayMs, fn),
    soon(fn: () => void) {
      const turn = () => ((work.inTurn = 0), fn());
      // Timers fire between the turns only if these take simulated time.
      if (work.turnMs > 0) simulated.after(work.turnMs, turn);
      else simulated.soon(turn);
    },
  };
  const stores: Store[] = [];
  for (const self of members) {
    const net = new MemoryNet({ clock: simulated, random }).machine(self.name);
    const host = { clock, random, net, disk: new MemoryDisk({ random }), names: new MemoryNames() };
    const options = { dataDir: 'data', clusterId: 1n, self, members, sequentialRevisions: false };
    const merging = defaultMergerOptions;
    const store = await simulated.wait(
      openStore(host, { ...options, ...plainStoreOptions, merging, onConflict, localKeys, ...more }, silent),
      10_000,
    );
    await simulated.wait(store.becomeReady(false), 10_000);
    stores.push(store);
  }
  const wait = <T>(promise: Promise<T>): Promise<T> => simulated.wait(promise, 10_000);
  const pull = async (to: Store, from: Store): Promise<void> => {
    const response = from.replica.sync.createResponse(to.replica.durable.vector);
    const pieces = [];
    for (let piece = await wait(response.next()); piece !== null; piece = await wait(response.next()))
      pieces.push(decodeFrame(piece));
    await wait(to.replica.sync.applyResponse(pieces));
    await wait(to.replica.flushed());
  };
  return { a: stores[0]!, b: stores[1]!, wait, pull, simulated, work };
}
