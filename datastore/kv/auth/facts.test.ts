/** Several replicas change the same facts, and exchange their records in a random order. */
import { expect, test } from '@jest/globals';
import { SimRandom } from '../../testing/sim-random.ts';
import { Facts } from './facts.ts';
import type { AuthConflict } from './types.ts';
import { MemorySpace } from './testing/memory-space.ts';

class Replica {
  readonly space: MemorySpace;
  readonly facts: Facts;
  readonly conflicts: AuthConflict[] = [];
  disconnected: readonly number[] = [];
  static #ids = 0;

  constructor(slot: number) {
    this.space = new MemorySpace(slot);
    this.facts = new Facts({
      space: this.space,
      newId: () => String(Replica.#ids++),
      slot: () => slot,
      unreachable: () => this.disconnected,
      report: (conflict) => void this.conflicts.push(conflict),
    });
  }

  grant(userId: string): void {
    this.space.commit(this.facts.set('grant', 'alice', 'reader', { userId, roleId: 'r' }));
  }

  revoke(): void {
    this.space.commit(this.facts.remove('grant', 'alice', 'reader'));
  }

  get granted(): string | undefined {
    return this.facts.get('grant', 'alice', 'reader')?.userId;
  }

  hear(from: Replica): void {
    for (const record of [...from.space.records]) this.space.apply(record);
  }
}

const pair = (): [Replica, Replica] => [new Replica(0), new Replica(1)];
const exchange = (a: Replica, b: Replica): void => {
  a.hear(b);
  b.hear(a);
};

test('a revoked role stays revoked although another replica grants it again at the same time', () => {
  const [a, b] = pair();
  a.grant('1');
  exchange(a, b);
  a.revoke();
  b.revoke();
  b.grant('2');
  exchange(a, b);
  expect([a.granted, b.granted]).toEqual([undefined, undefined]);
  expect(a.conflicts.map(({ rule }) => rule)).toEqual(['delete']);
  expect(b.conflicts.map(({ rule }) => rule)).toEqual(['delete']);
  // Who knows of the revocation can grant the role again.
  b.grant('3');
  exchange(a, b);
  expect([a.granted, b.granted]).toEqual(['3', '3']);
});

test('of two concurrent changes the later one counts, and the other is reported', () => {
  const [a, b] = pair();
  a.grant('0');
  exchange(a, b);
  a.grant('1');
  b.grant('2');
  exchange(a, b);
  expect([a.granted, b.granted]).toEqual(['2', '2']);
  expect(a.conflicts.map(({ rule }) => rule)).toEqual(['last-writer']);
});

test('a change that was made while a replica was not connected is reported there', () => {
  const [a, b] = pair();
  a.disconnected = [1];
  a.grant('1');
  exchange(a, b);
  expect(a.conflicts).toEqual([]);
  expect(b.conflicts).toMatchObject([{ rule: 'disconnected', winner: null }]);
  expect(Buffer.from(b.conflicts[0]!.value).toString()).toBe('{"userId":"1","roleId":"r"}');
});

test('hashes and secrets do not appear among the conflicts', () => {
  const [a, b] = pair();
  a.disconnected = [1];
  a.space.commit(a.facts.set('user', '', 'alice', { id: '1', hash: 'H' }));
  a.space.commit(a.facts.set('enabled', '', '', { secret: 'S', root: { id: '1', hash: 'H' } }));
  exchange(a, b);
  expect(b.conflicts.map(({ value }) => Buffer.from(value).toString())).toEqual(['{"id":"1"}', '{}']);
});

test('removals are forgotten once every member knows them', () => {
  const [a] = pair();
  a.grant('1');
  a.revoke();
  expect([...a.space.entries()]).toHaveLength(1);
  expect(a.facts.collect()).toEqual([]);
  a.space.stable = true;
  a.space.commit(a.facts.collect());
  expect([...a.space.entries()]).toEqual([]);
});

test('malformed keys and values are ignored', () => {
  const [a, b] = pair();
  const value = new Uint8Array(Buffer.from('{"value":{"id":5},"disconnected":[]}'));
  for (const key of ['auth/fact/user//x/1', 'auth/fact/user', 'auth/removed/%/x/y/1', 'auth/fact/none/a/b/1'])
    a.space.commit([{ space: 1, key, value, lease: 0n }]);
  exchange(a, b);
  expect(b.facts.list('user', '')).toEqual([]);
});

test('replicas agree, whatever the order in which changes arrive', () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = new SimRandom(seed);
    const replicas = [new Replica(0), new Replica(1), new Replica(2)];
    const any = (): Replica => replicas[Math.floor(random.float() * replicas.length)]!;
    for (let step = 0; step < 20; step++) {
      const replica = any();
      const action = random.float();
      if (action < 0.3) replica.grant(String(step));
      else if (action < 0.6) replica.revoke();
      else if (action < 0.7) replica.space.commit(replica.facts.collect());
      else replica.hear(any());
      expect(replica.facts.count('grant', 'alice')).toBe(replica.facts.list('grant', 'alice').length);
    }
    for (const to of replicas) for (const from of replicas) to.hear(from);
    for (const to of replicas) for (const from of replicas) to.hear(from);
    const results = replicas.map(({ granted }) => granted);
    expect([seed, ...new Set(results)]).toHaveLength(2);
    // A new replica that learns everything at once comes to the same result.
    const late = new Replica(3);
    late.hear(replicas[0]!);
    expect([seed, late.granted]).toEqual([seed, results[0]]);
  }
});

test('a grant after a revocation wins over a later change that has not seen the revocation', () => {
  const [a, b] = pair();
  a.grant('1');
  exchange(a, b);
  for (let i = 0; i < 10; i++) b.grant('unaware');
  a.revoke();
  a.grant('2');
  a.grant('3');
  exchange(a, b);
  expect([a.granted, b.granted]).toEqual(['3', '3']);
  expect(b.conflicts.at(-1)).toMatchObject({ rule: 'last-writer', loser: { log: 1 } });
});
