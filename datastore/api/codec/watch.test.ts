import { expect, test } from '@jest/globals';
import type { KeyChange } from '../../kv/keyspace/types.ts';
import type { WatchMessage } from '../../kv/watch/types.ts';
import type { ClusterOperations } from '../backend.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import { responseOf, watchOf } from '../services/watch.ts';
import {
  endOf,
  header,
  keyValue,
  latin1,
  list,
  messageOf,
  pbHeader,
  pbKeyValue,
  random,
  testMany,
} from '../testing/messages.ts';
import type { ApiRandom } from '../testing/random.ts';
import { encodeWatchEvents, encodedEvent } from './watch.ts';

testMany('WatchRequest', (r) => {
  const create = pb.WatchCreateRequest.fromPartial({
    key: r.buffer(10),
    range_end: r.buffer(3),
    start_revision: r.pick([BigInt(r.revision()), -1n]),
    progress_notify: r.bool(),
    filters: list(r, 2, () => r.below(2) as 0),
    prev_kv: r.bool(),
    watch_id: r.lease(),
    fragment: r.bool(),
  });
  expect(watchOf(create)).toEqual({
    range: { start: create.key.length === 0 ? '\0' : latin1(create.key), end: endOf(create.range_end) },
    startRevision: Number(create.start_revision),
    progressNotify: create.progress_notify,
    noPut: create.filters.includes(0),
    noDelete: create.filters.includes(1),
    prevKv: create.prev_kv,
    watchId: create.watch_id,
    fragment: create.fragment,
  });
});

const change = (r: ApiRandom): KeyChange => {
  const type = r.bool() ? 'put' : 'delete';
  return { type, kv: keyValue(r), prev: r.bool() ? keyValue(r) : null, revision: r.revision() };
};
const pbEvent = ({ type, kv, prev }: KeyChange, prevKv: boolean) => ({
  type: type === 'put' ? (0 as const) : (1 as const),
  kv: pbKeyValue(kv),
  ...(prevKv && prev ? { prev_kv: pbKeyValue(prev) } : {}),
});
const { cluster_id: clusterId, member_id: memberId } = pbHeader(0);
const cluster = { clusterId, memberId } as ClusterOperations;
const frames = (m: WatchMessage, limit = 1e9): Buffer[] =>
  m.type === 'events'
    ? encodeWatchEvents(header, m, limit).map(messageOf)
    : [bytes(responseOf({ cluster }, m))];
const bytes = (m: pb.DeepPartial<pb.WatchResponse>) =>
  Buffer.from(pb.WatchResponse.encode(pb.WatchResponse.fromPartial(m)).finish());

testMany('events', (r) => {
  const changes = list(r, 5, () => change(r));
  const prevKv = r.bool();
  const watchId = r.lease();
  const revision = r.revision();
  const [frame] = frames({ type: 'events', watchId, revision, changes, bytes: 0, prevKv, fragment: false });
  expect(frame).toEqual(
    bytes({
      header: pbHeader(revision),
      watch_id: watchId,
      events: changes.map((c) => pbEvent(c, prevKv)),
    }),
  );
});

test('control messages', () => {
  expect(frames({ type: 'created', watchId: 3n, revision: 8 })).toEqual([
    bytes({ header: pbHeader(8), watch_id: 3n, created: true }),
  ]);
  expect(frames({ type: 'refused', watchId: 3n, revision: 8, reason: 'nö' })).toEqual([
    bytes({ header: pbHeader(8), watch_id: -1n, created: true, canceled: true, cancel_reason: 'nö' }),
  ]);
  expect(frames({ type: 'canceled', watchId: 3n, revision: 0, reason: '', compactRevision: 400 })).toEqual([
    bytes({ header: pbHeader(0), watch_id: 3n, canceled: true, compact_revision: 400n }),
  ]);
  expect(frames({ type: 'progress', watchId: -1n, revision: 8 })).toEqual([
    bytes({ header: pbHeader(8), watch_id: -1n }),
  ]);
});

test('a change is encoded once', () => {
  const r = random('once');
  const c = { ...change(r), prev: keyValue(r) };
  expect(encodedEvent(c, true)).toBe(encodedEvent(c, true));
  expect(encodedEvent(c, false)).toBe(encodedEvent(c, false));
  expect(encodedEvent(c, false)).not.toEqual(encodedEvent(c, true));
  const created: KeyChange = { ...c, prev: null };
  expect(encodedEvent(created, true)).toBe(encodedEvent(created, false));
});

test('fragments', () => {
  const r = random('fragments');
  const changes = Array.from({ length: 10 }, (): KeyChange => ({
    type: 'put',
    kv: { ...keyValue(r), value: Buffer.alloc(1_000) },
    prev: null,
    revision: 4,
  }));
  const all = frames(
    { type: 'events', watchId: 1n, revision: 4, changes, bytes: 0, prevKv: false, fragment: true },
    3_500,
  );
  const decoded = all.map((frame) => pb.WatchResponse.decode(frame));
  expect(decoded.length).toBeGreaterThan(2);
  expect(decoded.map(({ fragment }) => fragment)).toEqual([...decoded.slice(1).map(() => true), false]);
  expect(decoded.flatMap(({ events }) => events).map((e) => e.kv?.key)).toEqual(
    changes.map(({ kv }) => Buffer.from(kv.key, 'latin1')),
  );
  expect(all.every((frame) => frame.length < 3_500)).toBe(true);
  // An event above the limit is still sent, and a response below it is not split.
  expect(
    frames(
      { type: 'events', watchId: 1n, revision: 4, changes, bytes: 0, prevKv: false, fragment: true },
      10,
    ),
  ).toHaveLength(10);
  expect(
    frames({ type: 'events', watchId: 1n, revision: 4, changes, bytes: 0, prevKv: false, fragment: true }),
  ).toHaveLength(1);
});
