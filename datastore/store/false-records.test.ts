/** Protocol rule 25: well-formed records that no honest member sends do not stop the receiver. */
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { recordKey } from '../replication/log/lease-record.ts';
import { FrameKind } from '../replication/log/frame.ts';
import { LogDoc } from '../replication/log/log-doc.ts';
import type { LogUpdate } from '../replication/log/log-update.ts';
import { defaultLayout } from '../replication/log/segment.ts';
import { newRecord } from '../replication/testing.ts';
import { logId, Space, type LogId, type Write } from '../replication/types.ts';
import { Storage } from '../disk/tables/storage.ts';
import { openFuzzStore } from '../testing/fuzz/store.ts';
import { MemoryDisk } from '../testing/memory-disk.ts';
import { SimClock } from '../testing/sim-clock.ts';
import { SimRandom } from '../testing/sim-random.ts';
import { putRequest } from '../testing/simulation/clients/requests.ts';
import type { Store } from './store.ts';

const LIAR = logId(1, 7);
const value = Uint8Array.of(1);
const storage = new Storage();
const record = (log: LogId, lamport: number, ...keys: string[]) =>
  newRecord(
    storage,
    { log, lamport },
    keys.map((key) => ({ space: Space.client, key, value, lease: 0n })),
  );

describe.each(['frame', 'sync batch'])('in a %s', (way) => {
  let clock: SimClock;
  let open: () => Promise<Store>;
  let store: Store;
  let doc: LogDoc;
  let failures: unknown[];

  beforeEach(async () => {
    clock = new SimClock(undefined, true);
    const random = new SimRandom(1);
    const host = { clock, random, disk: new MemoryDisk({ random }) };
    failures = [];
    open = () =>
      clock.wait(
        openFuzzStore(host, 0, 2, (error) => failures.push(error)),
        10_000,
      );
    store = await open();
    await clock.wait(store.becomeReady(false), 10_000);
    doc = new LogDoc(LIAR, storage, { ...defaultLayout, segmentRecords: 1 });
    doc.takeOwnership();
  });
  afterEach(async () => {
    await clock.wait(store.stop(), 10_000);
    await clock.wait((await open()).stop(), 10_000);
    expect(failures).toEqual([]);
  });

  async function receive(update: LogUpdate): Promise<void> {
    const { sync } = store.replica;
    const empty = { newestRetirement: 0, retired: new Map(), digests: new Map(), reports: [] };
    const frame = { sender: LIAR, dependencies: new Map(), updates: [update], ...empty };
    // Other responses of this size would be applied like a frame.
    const result =
      way === 'frame'
        ? sync.applyFrame({ ...frame, kind: FrameKind.push })
        : await clock.wait(sync.applyResponse([{ ...frame, kind: FrameKind.repair }]), 10_000);
    expect([result, failures]).toEqual(['applied', []]);
  }
  const segment = (number: number) => [{ segment: doc.segments.get(number)!, count: 1 }];

  test('a record that is moved with another key is counted for that key', async () => {
    await receive(doc.write([record(LIAR, 1, 'a'), record(LIAR, 2, 'a', 'b')], [], 2));
    await receive(doc.write([record(LIAR, 1, 'b')], segment(0), 2));
    await receive(doc.write([], segment(2), 2));
    expect(['a', 'b'].map((key) => store.keyspace.state.keys.get(key)?.storedWrites)).toEqual([1, 1]);
  });

  test('a record of a log that does not exist may arrive twice', async () => {
    for (let n = 0; n < 2; n++) await receive(doc.write([record(logId(9, 9), 5, 'a')], [], 1));
  });

  const receiveWrite = (write: Write): Promise<void> =>
    receive(doc.write([newRecord(storage, { log: LIAR, lamport: 1 }, [write])], [], 1));

  test('an object with malformed merge metadata can be overwritten', async () => {
    const key = '/registry/configmaps/default/x';
    const configMap = (a: string): Buffer =>
      Buffer.from(
        JSON.stringify({ kind: 'ConfigMap', apiVersion: 'v1', metadata: { uid: 'u' }, data: { a } }),
      );
    // The version of the format, and nothing else.
    const mergeMetadata = Uint8Array.of(2);
    await receiveWrite({ space: Space.client, key, value: configMap('1'), lease: 0n, mergeMetadata });
    await clock.wait(store.kv.put(putRequest(key, configMap('2'))), 10_000);
    expect(Buffer.from(store.keyspace.get(key)!.value)).toEqual(configMap('2'));
  });

  test('a malformed record of a lease is that of a lease that expires', async () => {
    await receiveWrite({ space: Space.system, key: recordKey(1n), value, lease: 0n });
    await clock.run(100);
    expect(store.leases.list()).toEqual([1n]);
    await clock.run(60_000);
    expect(store.leases.list()).toEqual([]);
  });

  test('a record with a future stamp of the receiver does not collide with its next write', async () => {
    const { log, logs } = store.replica;
    await receive(doc.write([record(log, 1_000, 'a')], [], 1));
    expect(logs.lamport).toBeGreaterThanOrEqual(1_000);
  });
});
