/** Requests that are large in one way or another. */
import * as pb from '../../api/generated/etcdserverpb/rpc.ts';
import { methodDescriptor } from '../../api/gateway/json-fields.ts';
import { requestBytes } from '../../api/gateway/json-request.ts';
import { JsonSplitter } from '../../api/gateway/json-splitter.ts';
import { LockRequest } from '../../api/generated/v3lockpb/v3lock.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { bursts } from './bursts.ts';
import {
  addMember,
  concurrentCreations,
  concurrentDeletions,
  concurrentUpdate,
  receive,
} from './concurrent-update.ts';
import type { Lab, Watched } from './lab.ts';
import { largeObjects } from './large-objects.ts';
import type { LargeObject } from './large-objects.ts';
import { largeRole } from './large-role.ts';
import { manyUsers, sharedRole } from './many-users.ts';
import { massEnds } from './mass-ends.ts';
import { oddObjects } from './odd-objects.ts';
import { rareMerges } from './rare-merges.ts';
import { salvages } from './salvages.ts';
import { sameHash } from './same-hash.ts';
import { shortFields } from './short-fields.ts';
import { soon } from './turn-meter.ts';

/** @param what the request, if the case has several */
export type Measure = (run: () => Promise<unknown>, what?: string) => Promise<void>;

export interface Case {
  readonly name: string;
  /** How many keys `/k/…` the store has. */
  readonly keys?: number;
  run(lab: Lab, measure: Measure, count: number): Promise<void>;
}

const key = (text: string): Buffer => Buffer.from(text);
const under = (prefix: string) => ({ key: key(`${prefix}/`), range_end: key(`${prefix}0`) });
type Op = pb.DeepPartial<pb.RequestOp>;
const range = (request: pb.DeepPartial<pb.RangeRequest> = {}): Op => ({
  request: { $case: 'request_range', value: { ...under('/k'), ...request } },
});
const put = (name: string): Op => ({
  request: { $case: 'request_put', value: { key: key(name), value: key('v') } },
});
const deletion = (name: string): Op => ({
  request: { $case: 'request_delete_range', value: { key: key(name) } },
});
const nested = (success: Op[]): Op => ({ request: { $case: 'request_txn', value: { success } } });

const txn = (name: string, ops: () => Op[], more: pb.DeepPartial<pb.TxnRequest> = {}): Case => ({
  name: `txn: ${name}`,
  keys: 1,
  run: (lab, measure) =>
    measure(lab.call('KV/Txn', pb.TxnRequest, pb.TxnRequest.fromPartial({ ...more, success: ops() }))),
});

/** 15,625 puts in nested transactions, which are inside 50 others. */
function deep(): Op[] {
  const times = (make: () => Op): Op[] => Array.from({ length: 25 }, make);
  let i = 0;
  let ops = times(() => nested(times(() => nested(times(() => put(`n${i++}`))))));
  for (let level = 0; level < 50; level++) ops = [nested(ops)];
  return ops;
}

/** As many keys as fit into a request. They differ only at the end. */
function longKeys(bytes: number): string[] {
  const count = Math.min(100, Math.floor(1_500_000 / bytes));
  return Array.from({ length: count }, (_, i) => String(i).padStart(bytes, 'k'));
}

const longKeysCase = (bytes: number): Case => ({
  name: `long keys of ${bytes} bytes`,
  async run(lab, measure) {
    const keys = longKeys(bytes);
    const send = (success: Op[]) => lab.call('KV/Txn', pb.TxnRequest, pb.TxnRequest.fromPartial({ success }));
    let ops = keys.map(put);
    // The first request compiles the code.
    await send(keys.map((name) => put(`a${name.slice(1)}`)))();
    await measure(send(ops), 'puts');
    for (let level = 0; level < 25; level++) ops = [nested(ops)];
    await measure(send(ops), 'puts in nested transactions');
    await measure(send(keys.map((name) => range({ key: key(name), range_end: key('') }))), 'reads');
    ops = keys.map(deletion);
    for (let level = 0; level < 12; level++) ops = [nested(ops), deletion(`b${level}`)];
    await measure(send(ops), 'deletions in nested transactions');
  },
});

const watchers = (name: string, watched: Watched): Case => ({
  name,
  async run(lab, measure, count) {
    const { call, receiver, create, cancel } = lab.watch();
    await measure(() => create(0, count, watched), 'the creation');
    await measure(() => cancel(0, count), 'the cancellation');
    await create(0, count, watched);
    const caughtUp = async (): Promise<void> => {
      while (lab.store.watch.stats.slowWatchers > 0) await soon();
    };
    await measure(async () => {
      await lab.put('w');
      await caughtUp();
    }, 'an event');
    await measure(async () => {
      call.stalled = true;
      await lab.put('w');
      await lab.put('w');
      await soon();
      call.read();
      await caughtUp();
    }, 'the client stops reading, and continues');
    const progress = pb.WatchRequest.fromPartial({ request_union: { $case: 'progress_request', value: {} } });
    const bytes = Buffer.from(pb.WatchRequest.encode(progress).finish());
    await measure(async () => receiver.message(bytes), 'a progress request');
    await lab.fill('/m/', 20_000);
    const request = pb.DeleteRangeRequest.fromPartial(under('/m'));
    await measure(async () => {
      await lab.call('KV/DeleteRange', pb.DeleteRangeRequest, request)();
      await caughtUp();
    }, 'a change of many other keys');
    await measure(async () => call.end(), 'the end of the stream');
  },
});

const merges = (name: string, object: LargeObject): Case => ({
  name: `merge of concurrent updates: ${name}`,
  async run(lab, measure) {
    let objects = 0;
    const mergeVersions = async (
      versions: readonly [Buffer, Buffer, Buffer],
      report: Measure,
      what: string,
    ) => {
      const frame = await concurrentUpdate(lab, `/registry/foos/${objects++}`, versions, (put) =>
        report(put, `${what}, the update`),
      );
      await report(() => receive(lab, frame), `${what}, the merge`);
    };
    // The first ones compile the code. 4,000 fields of a map still merge one by one. The last object is as
    // large as a request may be by default.
    for (const [i, fields] of [4_000, 4_000, 4_000, 30_000, 140_000].entries()) {
      const report: Measure = i < 2 ? async (run) => void (await run()) : measure;
      const [first, second, third] = [1, 2, 3].map((digit) => object(fields, () => digit));
      await mergeVersions([first!, second!, third!], report, `${fields} fields, all conflict`);
      // The result is neither of the two, so it must be encoded.
      const one = object(fields, (index) => (index === 7 ? 2 : 1));
      await mergeVersions(
        [first!, one, object(fields, () => 1, 'y')],
        report,
        `${fields} fields, each changes one`,
      );
    }
  },
});

/** Reads a request as the JSON gateway does, with the default of `--max-request-bytes`. */
async function readJson(body: Buffer): Promise<string> {
  const splitter = new JsonSplitter(4_259_840);
  const { input } = methodDescriptor('etcdserverpb.KV/Put');
  try {
    for (let at = 0; at < body.length; at += 65_536) {
      for (const text of splitter.push(body.subarray(at, at + 65_536))) requestBytes(input, text);
      await soon();
    }
    return 'read';
  } catch (error) {
    return (error as Error).message;
  }
}

const jsonRequests: Case = {
  name: 'JSON request with a large value',
  async run(_, measure) {
    /** 4 MB. */
    const request = (escapes: number, names: number): Buffer => {
      const unknown = Array.from({ length: names }, (_, i) => `"${String(i).padStart(200, 'x')}":0,`).join(
        '',
      );
      const value = '\\/'.repeat(escapes) + 'A'.repeat(4_000_000 - 2 * escapes - unknown.length);
      return Buffer.from(`{${unknown}"value":"${value}"}`);
    };
    await readJson(request(1_000, 100));
    for (const [escapes, names] of [
      [0, 0],
      [500_000, 0],
      [0, 2_400],
      [2_000_000, 0],
      [0, 19_000],
    ] as const) {
      const body = request(escapes, names);
      await measure(() => readJson(body), `${escapes} escapes, ${names} long names`);
    }
  },
};

export const cases: readonly Case[] = [
  txn('a range of all keys', () => [range({ keys_only: true }), put('x')]),
  txn('a sorted range', () => [range({ limit: 1n, sort_target: 2, sort_order: 1 }), put('x')]),
  txn('a range after a put', () => [put('x'), range({ limit: 1n })]),
  txn('reading all keys', () => [range({ keys_only: true })]),
  txn('comparing all keys', () => [put('x')], {
    compare: [{ ...under('/k'), result: 1, target_union: { $case: 'version', value: 0n } }],
  }),
  txn('deleting all keys', () => [{ request: { $case: 'request_delete_range', value: under('/k') } }]),
  txn('nested operations', deep),
  ...[16_000, 750_000].map(longKeysCase),
  {
    name: 'lock with an empty name',
    keys: 1,
    async run(lab, measure) {
      const lock = lab.call('Lock/Lock', LockRequest, LockRequest.fromPartial({}));
      // It waits for its turn for ever, because the other keys count as a queue.
      const aSecond = (): Promise<void> => new Promise((resolve) => nodeClock.after(1_000, resolve));
      await measure(() => Promise.race([lock(), aSecond()]));
    },
  },
  {
    name: 'deletion of all keys, while they are watched',
    keys: 2,
    async run(lab, measure) {
      const { receiver, create } = lab.watch();
      await create(0, 1);
      const everything = pb.WatchRequest.fromPartial({
        request_union: { $case: 'create_request', value: under('/k') },
      });
      receiver.message(Buffer.from(pb.WatchRequest.encode(everything).finish()));
      const request = pb.DeleteRangeRequest.fromPartial(under('/k'));
      await measure(lab.call('KV/DeleteRange', pb.DeleteRangeRequest, request));
      await measure(async () => {
        for (let i = 0; i < 40; i++)
          await Promise.all(Array.from({ length: 50 }, (_, n) => lab.put(`after${i}-${n}`)));
      }, 'the next writes, with garbage collection in the log');
    },
  },
  {
    name: 'leases',
    async run(lab, measure, count) {
      await lab.store.leases.grant(1n, 3_600);
      const before = process.memoryUsage().heapUsed;
      await measure(async () => {
        for (let at = 0; at < count; at += 100)
          await Promise.all(Array.from({ length: 100 }, () => lab.store.leases.grant(0n, 3_600)));
      }, 'the grants');
      const each = (process.memoryUsage().heapUsed - before) / count;
      const request = pb.LeaseLeasesRequest.fromPartial({});
      await measure(
        lab.call('Lease/LeaseLeases', pb.LeaseLeasesRequest, request),
        `the list (a lease takes about ${each.toFixed(0)} bytes)`,
      );
      await measure(async () => (await lab.store.maintenance.snapshot()).release(), 'the start of a backup');
      const { leases } = lab.store;
      await leases.revoke(1n);
      await measure(() => leases.grant(1n, 3_600), 'a checkpoint, for a grant with the ID of an ended lease');
    },
  },
  {
    name: 'keys of a lease',
    async run(lab, measure, count) {
      await lab.store.leases.grant(7n, 3_600);
      await measure(() => lab.fill('/l/', count, 7n), 'the puts');
      const read = pb.LeaseTimeToLiveRequest.fromPartial({ ID: 7n, keys: true });
      await measure(lab.call('Lease/LeaseTimeToLive', pb.LeaseTimeToLiveRequest, read), 'the list');
      const revoke = pb.LeaseRevokeRequest.fromPartial({ ID: 7n });
      await measure(lab.call('Lease/LeaseRevoke', pb.LeaseRevokeRequest, revoke), 'the end of the lease');
    },
  },
  watchers('watchers of one key', 'one key'),
  watchers('watchers of different keys', 'keys'),
  watchers('watchers of different ranges', 'ranges'),
  ...bursts,
  ...massEnds,
  {
    name: 'ten readers of 4 MB each',
    async run(lab, measure) {
      await lab.fill('/r/', 4_000, 0n, 1_000);
      const read = lab.call('KV/Range', pb.RangeRequest, pb.RangeRequest.fromPartial(under('/r')));
      await measure(() => Promise.all(Array.from({ length: 10 }, read)));
    },
  },
  ...Object.entries(largeObjects).map(([name, object]) => merges(name, object)),
  ...oddObjects,
  ...shortFields,
  ...rareMerges,
  ...salvages,
  ...sameHash,
  largeRole,
  manyUsers,
  sharedRole,
  {
    name: 'txn: updates of 32 objects that merge, with 4,000 fields each',
    async run(lab, measure) {
      addMember(lab);
      for (const digit of [1, 2, 3, 4]) {
        const value = largeObjects['a map in JSON']!(4_000, () => digit);
        const success = Array.from({ length: 32 }, (_, i): Op => ({
          request: { $case: 'request_put', value: { key: key(`/registry/foos/${i}`), value } },
        }));
        const call = lab.call('KV/Txn', pb.TxnRequest, pb.TxnRequest.fromPartial({ success }));
        // The first one creates the objects, and the second compiles the code.
        await (digit < 3 ? call() : measure(call));
      }
    },
  },
  {
    name: 'merge of a transaction that deletes 32 objects, with 4,000 fields each',
    async run(lab, measure) {
      const keys = Array.from({ length: 32 }, (_, i) => `/registry/foos/${i}`);
      const frame = await concurrentDeletions(
        lab,
        keys,
        largeObjects['a map in JSON']!(4_000, () => 1),
      );
      await measure(() => receive(lab, frame));
    },
  },
  {
    name: 'merge of a transaction that creates 32 objects, with 4,000 conflicts each',
    async run(lab, measure) {
      const keys = Array.from({ length: 32 }, (_, i) => `/registry/configmaps/${i}`);
      const [own, theirs] = [1, 2].map((digit) => largeObjects['a map in protobuf']!(4_000, () => digit));
      const frame = await concurrentCreations(lab, keys, [own!, theirs!]);
      await measure(() => receive(lab, frame));
    },
  },
  jsonRequests,
  {
    name: 'put of a large value',
    async run(lab, measure) {
      for (const mib of [1.5, 4, 10]) {
        const value = Buffer.alloc(mib * 1_048_576, 'v');
        for (let i = 0; i < 2; i++) await measure(() => lab.put('large', value), `${mib} MiB`);
      }
    },
  },
  { name: 'new keys', run: (lab, measure, count) => measure(() => lab.fill('/n/', 6 * count)) },
];
