/**
 * What replicas keep does not grow with the number of writes, deletions or joins. With FULL_SIZE=1, the tests
 * run at a realistic size, for about three minutes, and print their figures.
 */
import { afterEach, expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import type { LogRecord } from '../../replication/types.ts';
import { defaultLayout } from '../../replication/log/segment.ts';
import type { Store } from '../../store/store.ts';
import { putRequest } from './clients/requests.ts';
import { memberId } from './cluster/node-settings.ts';
import { ScriptedCluster, storeOf } from './scenarios/scripted-cluster.ts';

const FULL_SIZE = process.env['FULL_SIZE'] === '1';
const TIMEOUT_MS = FULL_SIZE ? 1_200_000 : undefined;

function print(figures: object): void {
  if (FULL_SIZE) process.stdout.write(`${expect.getState().currentTestName}: ${JSON.stringify(figures)}\n`);
}

/** Only full segments are collected, so a test with few writes needs small ones. */
const setSegmentSize = (segmentRecords: number): void =>
  void Object.assign(defaultLayout, { segmentRecords });
afterEach(() => setSegmentSize(limits.segment_records));

const recordsOf = ({ replica }: Store): LogRecord[] =>
  [...replica.logs.docs.values()].flatMap(({ segments }) =>
    [...segments.values()].flatMap(({ records }) => records),
  );

const recordOf = (store: Store, key: string): LogRecord =>
  recordsOf(store).find(({ writes }) => writes[0]?.key === key)!;

const highest = ({ nodes }: ScriptedCluster, figure: (store: Store) => number): number =>
  Math.max(...nodes.map((node) => figure(storeOf(node))));

const tombstones = ({ nodes }: ScriptedCluster): number =>
  Math.max(...nodes.map(({ process }) => process!.replication!.figures().tombstones));

/** A client at each replica creates one key after the other, and deletes it again. */
function createAndDelete(cluster: ScriptedCluster, writesPerS: number, seconds: number): Promise<unknown> {
  const clients = cluster.nodes.map(async (node) => {
    const { kv } = storeOf(node);
    for (let i = 0; i < writesPerS * seconds; i++) {
      const key = `${node.name}-${i >> 1}`;
      await Promise.all([
        i % 2 === 0
          ? kv.put(putRequest(key, Buffer.from('v')))
          : kv.deleteRange({ range: { start: key }, prevKv: false }),
        cluster.sleep((1_000 / writesPerS) * (0.5 + cluster.random.float())),
      ]);
    }
  });
  return Promise.all(clients);
}

test.each(
  FULL_SIZE
    ? [
        { replicas: 3, segment: limits.segment_records, writesPerS: 500, seconds: 10 },
        { replicas: 12, segment: 8, writesPerS: 10, seconds: 10 },
      ]
    : [{ replicas: 3, segment: 8, writesPerS: 40, seconds: 2 }],
)(
  'at rest, a replica keeps the live keys and at most two segments of each log: %j',
  async ({ replicas, segment, writesPerS, seconds }) => {
    setSegmentSize(segment);
    const cluster = await ScriptedCluster.start({ replicas });
    const figures = () => ({
      records: highest(cluster, (store) => recordsOf(store).length),
      tombstones: tombstones(cluster),
      keys: highest(cluster, ({ keyspace }) => keyspace.state.keys.size),
    });
    for (let i = 0; i < replicas; i++) await cluster.write(i, `kept ${i}`, 'value');
    const live = figures().records;
    await cluster.answer(createAndDelete(cluster, writesPerS, seconds));
    await cluster.advance(60_000);
    for (const { kv, keyspace } of cluster.nodes.map(storeOf))
      await cluster.answer(kv.compact(keyspace.visibleRevision, true));
    const kept = figures();
    print({ writes: replicas * writesPerS * seconds, ...kept });
    expect(kept.records).toBeLessThanOrEqual(live + 2 * replicas * segment);
    // The segment that is being written may consist of deletions. A full one is rewritten if half of it does.
    expect(kept.tombstones).toBeLessThanOrEqual(1.5 * replicas * segment);
    expect(kept.keys).toBeLessThanOrEqual(live + kept.tombstones);
    for (let i = 0; i < replicas; i++) cluster.expectEverywhere(`kept ${i}`, 'value');
  },
  TIMEOUT_MS,
);

test.each(
  FULL_SIZE
    ? [
        { replicas: 3, segment: limits.segment_records, writesPerS: 100, seconds: 60 },
        { replicas: 12, segment: 8, writesPerS: 2, seconds: 90 },
      ]
    : [{ replicas: 3, segment: 8, writesPerS: 10, seconds: 16 }],
)(
  'deletions are collected while all replicas write over unequal links: %j',
  async ({ replicas, segment, writesPerS, seconds }) => {
    setSegmentSize(segment);
    const cluster = await ScriptedCluster.start({ replicas, seed: 5 });
    for (const a of cluster.nodes)
      for (const b of cluster.nodes) if (a !== b) cluster.net.shape(a.name, b.name, { delayMs: 10 });
    // Reports of the others now name writes that are still on their way between these two (protocol rule 9).
    cluster.net.shape('r0', 'r1', { delayMs: 150 });
    cluster.net.shape('r1', 'r0', { delayMs: 150 });
    const writing = createAndDelete(cluster, writesPerS, seconds);
    const most = { tombstones: 0, frontierAgeMs: 0 };
    for (let second = 0; second < seconds; second++) {
      await cluster.advance(1_000);
      for (const { process } of cluster.nodes) {
        const figures = process!.replication!.figures();
        most.tombstones = Math.max(most.tombstones, figures.tombstones);
        most.frontierAgeMs = Math.max(most.frontierAgeMs, Math.round(figures.frontierAgeMs));
      }
    }
    await cluster.answer(writing);
    const deletions = (replicas * writesPerS * seconds) / 2;
    print({ deletions, ...most });
    expect(most.tombstones).toBeLessThan(deletions / 2);
  },
  TIMEOUT_MS,
);

/** What an autoscaler does: a replica joins with an empty disk, serves, is drained, and is removed. */
async function joinAndLeave(cluster: ScriptedCluster, key: string): Promise<void> {
  const initial = new Map([0, 1, 2, 3].map((slot) => [`r${slot}`, slot]));
  const node = cluster.add({ name: 'r3', slot: 3, host: 'r3', initial, joining: true });
  node.start();
  await cluster.everywhere('', () => true);
  await cluster.write(3, key, 'value');
  await cluster.answer(node.process!.drainController!.drain());
  await cluster.answer(cluster.store(0).cluster.remove(memberId(3)));
  node.leave(true);
  // A log is retired only between changes of the members, and leaves the configuration with the next one.
  await cluster.everywhere('keeps a removed log', ({ replica }) => replica.logs.docs.size === 3);
  await cluster.advance(1_000);
}

test(
  'replicas that join and leave use up no revisions, and leave only the final positions of their logs',
  async () => {
    const joins = FULL_SIZE ? 300 : 4;
    const cluster = await ScriptedCluster.start({ seed: 7 });
    const firstStart = cluster.store(0).replica.counterLimit.incarnationStart;
    for (let i = 0; i < joins; i++) await joinAndLeave(cluster, `key ${i}`);
    await cluster.write(0, 'last', 'value');
    for (let i = 0; i < joins; i++) cluster.expectEverywhere(`key ${i}`, 'value');
    const { replica, membership } = cluster.store(0);
    const seconds = cluster.clock.monotonicMs() / 1_000;
    const figures = {
      counterUsedS: (replica.logs.lamport - firstStart) / limits.counter_per_s,
      retiredLogs: replica.logs.retired.size,
      removedInConfiguration: membership.configuration.removed.length,
      lastContext: recordOf(cluster.store(0), 'last').context().size,
    };
    print({ joins, seconds, ...figures });
    // Protocol rule 18: joins use up no more of the counter than the time that they take.
    expect(figures.counterUsedS).toBeLessThan(seconds + 1);
    expect(figures).toMatchObject({ retiredLogs: joins, removedInConfiguration: 1, lastContext: 3 });
  },
  TIMEOUT_MS,
);

test.each(FULL_SIZE ? [3, 10, 50] : [3])(
  'a record grows by at most 7 bytes for each other member that writes: %d members',
  async (replicas) => {
    const KEY = '/registry/pods/default/nginx-1';
    const VALUE_BYTES = 64;
    /** The head, the lengths and the checksum. */
    const FIXED_BYTES_MAX = 20;
    const cluster = await ScriptedCluster.start({ replicas });
    for (let round = 0; round < 3; round++) {
      const puts = cluster.nodes.map((node) => storeOf(node).kv.put(putRequest(node.name, Buffer.from('v'))));
      await cluster.answer(Promise.all(puts));
      await cluster.advance(1_000);
    }
    await cluster.write(0, KEY, 'v'.repeat(VALUE_BYTES));
    const record = recordOf(cluster.store(0), KEY);
    print({ recordBytes: record.bytes.length, contextEntries: record.context().size });
    expect(record.context().size).toBe(replicas);
    expect(record.bytes.length - KEY.length - VALUE_BYTES).toBeLessThanOrEqual(
      FIXED_BYTES_MAX + 7 * (replicas - 1),
    );
  },
  TIMEOUT_MS,
);
