/** What a real replica sends to its peers and writes to its disk: the valid inputs of several parsers. */
import { ReplicaAdapter } from '../../replication/gossip/replica-port.ts';
import { replay } from '../../disk/journal/replay.ts';
import { Space, type Write } from '../../replication/types.ts';
import { StateMachine } from '../../store/state-machine.ts';
import { putRequest } from '../../kv/txn/testing/requests.ts';
import { MemoryDisk } from '../memory-disk.ts';
import { SimClock } from '../sim-clock.ts';
import { SimRandom } from '../sim-random.ts';
import { updateObject } from '../simulation/clients/objects.ts';
import { openFuzzStore } from './store.ts';

export interface Recording {
  /** Everything at the start, then a frame for each commit, then a report. */
  readonly frames: readonly Uint8Array[];
  /** The entries of the journal. */
  readonly entries: readonly Uint8Array[];
  /** The chunks of a checkpoint, made of the first entries. */
  readonly checkpoint: readonly Uint8Array[];
}

const CHECKPOINT_ENTRIES = 12;

let recorded: Promise<Recording> | undefined;

/** Made at the first call, and always the same. */
export const recording = (): Promise<Recording> => (recorded ??= record());

async function record(): Promise<Recording> {
  const clock = new SimClock(undefined, true);
  const random = new SimRandom(1);
  const disk = new MemoryDisk({ random });
  const done = <T>(promise: Promise<T>): Promise<T> => clock.wait(promise, 10_000);
  const store = await done(
    openFuzzStore({ clock, random, disk }, 1, 2, (error) => {
      throw error;
    }),
  );
  await done(store.becomeReady(false));
  const port = new ReplicaAdapter(store.replica);
  const frames: Uint8Array[] = [];
  const first = port.respondTo(null);
  for (let piece = await done(first.next()); piece !== null; piece = await done(first.next()))
    frames.push(piece.slice());
  port.onFrame(({ bytes }) => frames.push(bytes.slice()));
  const objects = new Map<string, Buffer>();
  await done(store.leases.grant(7n, 60));
  for (let i = 0; i < 60; i++) {
    const key = `/registry/o${random.below(3)}`;
    const value = updateObject(random, objects.get(key) ?? null, () => `v${i}`);
    objects.set(key, value);
    await done(store.kv.put(putRequest(key, value.toString('latin1'))));
    const plain = `plain${random.below(5)}`;
    await done(store.kv.put(putRequest(plain, `value ${i}`, { lease: i % 3 === 0 ? 7n : 0n })));
    const gone: Write = { space: Space.client, key: plain, value: null, lease: 0n };
    if (i % 7 === 0) await done(store.replica.commit([gone]).durable);
  }
  await done(store.alarms.activate({ memberId: store.self.id, type: 'NOSPACE' }));
  frames.push(port.report());
  await done(store.stop());

  const machine = new StateMachine({ clock, merging: null });
  const entries: Uint8Array[] = [];
  await done(
    replay({ disk, clock }, 'data', {
      loadCheckpoint: () => Promise.reject(new Error('there is no checkpoint')),
      *applyEntryInSteps(entry) {
        if (entries.push(new Uint8Array(entry)) <= CHECKPOINT_ENTRIES)
          yield* machine.applyEntryInSteps(entry);
      },
    }),
  );
  const checkpoint = [...machine.captureNow().chunks].map((chunk) => new Uint8Array(chunk));
  machine.close();
  return { frames, entries, checkpoint };
}
