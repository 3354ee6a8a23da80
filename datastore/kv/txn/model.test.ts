import { expect, test } from '@jest/globals';
// For inner loops, where `expect` is too slow.
import assert from 'node:assert/strict';
import { EtcdError } from '../../base/errors.ts';
import { checkInvariants } from '../../testing/keyspace-invariants.ts';
import { Keyspace } from '../keyspace/keyspace.ts';
import { random, restart, TestClock } from '../keyspace/testing/records.ts';
import type { KeyChange, KeyValue } from '../keyspace/types.ts';
import type { LogRecord } from '../../replication/types.ts';
import { LocalKv } from './local-kv.ts';
import { sequential, TestCommitter } from './testing/committer.ts';
import { RequestGenerator, LEASES } from './testing/generator.ts';
import { EtcdModel, RefusedByModel, type ModelChange, type ModelPair } from './testing/model.ts';
import type { Kv } from './types.ts';

const pair = (kv: KeyValue | null, keysOnly = false): ModelPair | null =>
  kv === null
    ? null
    : {
        key: kv.key,
        value: keysOnly ? '' : Buffer.from(kv.value).toString('latin1'),
        create: kv.createRevision,
        mod: kv.modRevision,
        version: kv.version,
        lease: keysOnly ? 0n : kv.lease,
      };

/** A response of the engine in the form of the model's. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any
function plain(result: any): unknown {
  switch (result.type) {
    case 'range':
      return {
        type: 'range',
        revision: result.revision,
        kvs: result.kvs.map((kv: KeyValue) => pair(kv, result.keysOnly)),
        more: result.more,
        count: result.count,
      };
    case 'put':
      return { type: 'put', revision: result.revision, prevKv: pair(result.prevKv) };
    case 'delete':
      return { ...result, prevKvs: result.prevKvs.map((kv: KeyValue) => pair(kv)) };
    default:
      return { ...result, responses: result.responses.map(plain) };
  }
}

const plainChange = (change: KeyChange): ModelChange => ({
  type: change.type,
  key: change.kv.key,
  revision: change.revision,
  pair: change.type === 'put' ? pair(change.kv) : null,
  prev: pair(change.prev),
});

const INVALID = /duplicate key|value is provided|lease is provided|key is not provided/;

async function run(seed: number, steps: number): Promise<void> {
  const rand = random(seed);
  const clock = new TestClock();
  const options = { clock };
  let keyspace = new Keyspace(options);
  let committer = new TestCommitter(keyspace);
  let kv: Kv = new LocalKv(keyspace, committer, sequential, { leaseExists: (id) => LEASES.includes(id) });
  const seen: ModelChange[] = [];
  const listen = (): (() => void) =>
    keyspace.onVisible((changes) => seen.push(...[...changes].map(plainChange)));
  listen();
  const model = new EtcdModel();
  for (const lease of LEASES) model.leases.add(lease);
  const generate = new RequestGenerator(rand);

  for (let step = 0; step < steps; step++) {
    generate.current = model.current;
    const kind = rand(100);
    let mine: unknown;
    let theirs: unknown;
    const both = async (engine: () => unknown, other: () => unknown): Promise<void> => {
      let invalid = false;
      try {
        mine = plain(await engine());
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        mine = error.message.replace('etcdserver: ', '');
        invalid = INVALID.test(mine as string);
      }
      // The model does not validate requests. That is tested in validate.test.ts.
      if (invalid) return;
      try {
        theirs = other();
      } catch (error) {
        if (!(error instanceof RefusedByModel)) throw error;
        theirs = error.message;
      }
      expect({ seed, step, answer: mine }).toEqual({ seed, step, answer: theirs });
    };
    if (kind < 30) {
      const request = generate.range();
      await both(
        () => kv.range(request),
        () => model.range(request),
      );
    } else if (kind < 55) {
      const request = generate.put();
      await both(
        () => kv.put(request),
        () => model.put(request),
      );
    } else if (kind < 65) {
      const request = generate.delete();
      await both(
        () => kv.deleteRange(request),
        () => model.deleteRange(request),
      );
    } else if (kind < 94) {
      const request = generate.txn();
      await both(
        () => kv.txn(request),
        () => model.txn(request),
      );
    } else if (kind < 96) {
      const revision = Math.max(0, model.current - rand(15)) + (rand(10) === 0 ? 10 : 0);
      await both(
        async () => ({ ...(await kv.compact(revision, false)), type: 'compact', responses: [] }),
        () => {
          model.compact(revision);
          return { revision: model.current, type: 'compact', responses: [] };
        },
      );
      if (rand(2) === 0) clock.run();
    } else if (kind < 98) {
      clock.run();
      checkInvariants(keyspace);
      const from = Math.max(1, model.compacted, model.current - rand(40));
      const expected = model.changes
        .filter((change) => change.revision >= from)
        .map((change) => (change.revision <= model.compacted ? { ...change, prev: null } : change));
      expect({ seed, step, changes: [...keyspace.changes(from)].map(plainChange) }).toEqual({
        seed,
        step,
        changes: expected,
      });
    } else if (kind < 99) {
      for (const lease of LEASES) {
        const keys = [...model.states.get(model.current)!.values()]
          .filter((p) => p.lease === lease)
          .map((p) => p.key);
        expect([...keyspace.leases.keysOf(lease)].sort()).toEqual(keys.sort());
      }
    } else {
      // Restart from a checkpoint after some records were dropped from the log: nothing may change.
      const isDropped = ({ currentWrites, lamport }: LogRecord): boolean =>
        currentWrites === 0 && lamport % 2 === 0;
      const dead = committer.records.filter(isDropped);
      const kept = committer.records.filter((record) => !isDropped(record));
      for (const record of dead) {
        keyspace.sink.dropped(record, record.writes);
        record.release();
      }
      const lastLamport = committer.lamport;
      const before = keyspace;
      keyspace = new Keyspace(options);
      const copies = restart(before, keyspace, kept);
      committer = new TestCommitter(keyspace);
      committer.records.push(...copies);
      committer.lamport = lastLamport;
      kv = new LocalKv(keyspace, committer, sequential, { leaseExists: (id) => LEASES.includes(id) });
      listen();
      checkInvariants(keyspace);
      for (const [i, record] of kept.entries())
        assert.equal(
          copies[i]!.currentWrites,
          record.currentWrites,
          `seed ${seed}, record ${record.lamport}`,
        );
    }
  }
  expect(seen).toEqual(model.changes);
}

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'random requests get the same responses as from a simple model of etcd (seed %i)',
  async (seed) => {
    await run(seed, 1500);
  },
);
