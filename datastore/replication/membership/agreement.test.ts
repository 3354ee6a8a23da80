/**
 * Agreement among members in virtual time. Messages are lost, late and duplicated; members crash and return
 * with what was durable.
 */
import { describe, expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { logId } from '../types.ts';
import { SimClock, type MachineClock } from '../../testing/sim-clock.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { Agreement } from './agreement.ts';
import {
  decodeAgreementMessage,
  encodeAgreementMessage,
  type AgreementMessage,
  type Ballot,
  type Vote,
} from './agreement-messages.ts';
import { encodeConfiguration } from './codec.ts';
import {
  adding,
  bindLog,
  evicting,
  firstConfiguration,
  removing,
  updating,
  type Configuration,
} from './configuration.ts';

const names = ['a', 'b', 'c', 'd', 'e'];

class Voter {
  readonly id: bigint;
  current: Configuration;
  vote: Vote | null = null;
  up = true;
  mayVote = true;
  clock: MachineClock;
  agreement!: Agreement;
  readonly #cluster: VotingCluster;

  constructor(cluster: VotingCluster, id: bigint, current: Configuration) {
    this.#cluster = cluster;
    this.id = id;
    this.current = current;
    this.clock = cluster.clock.machine();
    this.start();
  }

  start(random = this.#cluster.random.fork(`${this.id} ${this.#cluster.starts++}`)): void {
    const cluster = this.#cluster;
    this.clock = cluster.clock.machine();
    const { clock } = this;
    this.agreement = new Agreement({
      clock,
      random,
      self: this.id,
      current: () => this.current,
      mayVote: () => this.mayVote,
      vote: () => this.vote,
      keep: (vote) =>
        new Promise((resolve) =>
          clock.after(cluster.random.float() * 5, () => {
            this.vote = vote;
            resolve();
          }),
        ),
      hasLink: () => true,
      send: (to, bytes) => cluster.send(this.id, to, (member) => member.agreement.receive(this.id, bytes)),
      sendConfiguration: (to) => cluster.spread(this, to),
      decided: (configuration) => {
        this.learn(configuration);
        for (const other of cluster.members) if (other !== this) cluster.spread(this, other.id);
        return Promise.resolve();
      },
    });
  }

  learn(configuration: Configuration): void {
    this.#cluster.check(configuration);
    if (configuration.number <= this.current.number) return;
    this.current = configuration;
    this.agreement.configurationChanged();
  }

  crash(): void {
    this.up = false;
    this.clock.halt();
  }
}

class VotingCluster {
  readonly clock = new SimClock();
  readonly random: SimRandom;
  readonly members: Voter[] = [];
  readonly cut = new Set<string>();
  readonly decided = new Map<number, string>();
  loss = 0;
  delayMs = 0;
  starts = 0;

  constructor(seed: number, count: number) {
    this.random = new SimRandom(seed);
    let first = firstConfiguration(
      names
        .slice(0, count)
        .map((name, slot) => ({ id: BigInt(slot + 1), name, slot, peerURLs: [`http://${name}:2380`] })),
    );
    for (let slot = 0; slot < count; slot++) first = bindLog(first, slot, logId(slot, 7)) ?? first;
    for (let slot = 0; slot < count; slot++) this.members.push(new Voter(this, BigInt(slot + 1), first));
  }

  send(from: bigint, to: bigint, deliver: (member: Voter) => void): void {
    const member = this.members.find((m) => m.id === to);
    if (member === undefined || this.cut.has(`${from} ${to}`)) return;
    for (let copies = this.random.chance(0.1) ? 2 : 1; copies > 0; copies--) {
      if (this.random.chance(this.loss)) continue;
      this.clock.after(this.delayMs + this.random.float() * 50, () => {
        if (member.up) deliver(member);
      });
    }
  }

  spread(from: Voter, to: bigint): void {
    const { current } = from;
    this.send(from.id, to, (member) => member.learn(current));
  }

  /** Checks that there is only one configuration with this number. */
  check(configuration: Configuration): void {
    const bytes = Buffer.from(encodeConfiguration(configuration)).toString('hex');
    const known = this.decided.get(configuration.number);
    if (known !== undefined) expect(bytes).toBe(known);
    this.decided.set(configuration.number, bytes);
  }

  isolate(member: Voter, whole = true): void {
    for (const other of this.members) {
      for (const pair of [`${member.id} ${other.id}`, `${other.id} ${member.id}`]) {
        if (whole) this.cut.add(pair);
        else this.cut.delete(pair);
      }
    }
  }
}

const outcome = (promise: Promise<Configuration>): { value: Configuration | Error | null } => {
  const seen: { value: Configuration | Error | null } = { value: null };
  promise.then(
    (c) => (seen.value = c),
    (error: Error) => (seen.value = error),
  );
  return seen;
};
const joiner = (id: number) =>
  adding({ id: BigInt(id), name: '', slot: null, peerURLs: [`http://new${id}:2380`] });

describe('a change of the membership', () => {
  test('is decided by a majority, and reaches all members', async () => {
    const cluster = new VotingCluster(1, 3);
    const seen = outcome(cluster.members[0]!.agreement.propose(joiner(50), 5_000));
    await cluster.clock.run(2_000);
    expect(seen.value).toMatchObject({ number: 1 });
    for (const member of cluster.members)
      expect(member.current.members.map((m) => m.id)).toEqual([1n, 2n, 3n, 50n]);
  });

  test('times out without a majority, and nothing is decided', async () => {
    const cluster = new VotingCluster(2, 3);
    cluster.isolate(cluster.members[0]!);
    const seen = outcome(cluster.members[0]!.agreement.propose(removing(2n), 5_000));
    await cluster.clock.run(10_000);
    expect((seen.value as Error).message).toBe('etcdserver: request timed out');
    expect(cluster.decided.size).toBe(0);
  });

  // Schedule 10: {A,B} and {C,D} evicted each other, and there were two clusters for ever.
  test('two halves cannot evict each other', async () => {
    const cluster = new VotingCluster(3, 4);
    for (const a of [1, 2])
      for (const b of [3, 4]) for (const pair of [`${a} ${b}`, `${b} ${a}`]) cluster.cut.add(pair);
    const seen = [
      outcome(cluster.members[0]!.agreement.propose(evicting(3n), 5_000)),
      outcome(cluster.members[2]!.agreement.propose(evicting(1n), 5_000)),
    ];
    await cluster.clock.run(20_000);
    for (const { value } of seen) expect(value).toBeInstanceOf(Error);
    expect(cluster.decided.size).toBe(0);
  });

  // Schedule 11: the others had removed P. P did not know it and admitted J, whose writes then depended on a
  // closed log.
  test('the proposal of a removed member fails, and the member learns that it was removed', async () => {
    const cluster = new VotingCluster(4, 3);
    const [a, b, c] = cluster.members as [Voter, Voter, Voter];
    cluster.isolate(c);
    const first = outcome(a.agreement.propose(removing(3n), 5_000));
    await cluster.clock.run(3_000);
    expect(first.value).toMatchObject({ number: 1 });
    cluster.isolate(c, false);
    const second = outcome(c.agreement.propose(removing(1n), 5_000));
    await cluster.clock.run(10_000);
    expect(b.current.members.map((m) => m.id)).toEqual([1n, 2n]);
    expect(c.current.members.map((m) => m.id)).toEqual([1n, 2n]);
    expect(second.value).not.toMatchObject({ number: 2 });
  });

  test('an unverified member has no vote', async () => {
    const cluster = new VotingCluster(5, 2);
    cluster.members[1]!.mayVote = false;
    const seen = outcome(cluster.members[0]!.agreement.propose(joiner(50), 3_000));
    await cluster.clock.run(6_000);
    expect(seen.value).toBeInstanceOf(Error);
  });

  test('a proposer that has forgotten its ballot in a restart cannot use it for another value', async () => {
    const cluster = new VotingCluster(7, 5);
    const [proposer, ...others] = cluster.members as [Voter, ...Voter[]];
    proposer.mayVote = false;
    const restart = (): void => {
      proposer.crash();
      proposer.up = true;
      proposer.start(new SimRandom(1));
    };
    restart();
    outcome(proposer.agreement.propose(joiner(50), 5_000));
    await cluster.clock.until(() => others.every(({ vote }) => vote !== null), 1_000);
    for (const { id } of others.slice(1)) cluster.cut.add(`${proposer.id} ${id}`);
    await cluster.clock.run(500);
    const first = others[0]!.vote!.accepted!;
    restart();
    cluster.cut.clear();
    cluster.isolate(others[0]!);
    const seen = outcome(proposer.agreement.propose(joiner(51), 5_000));
    await cluster.clock.run(5_000);
    expect(seen.value).toMatchObject({ number: 1 });
    expect(others[1]!.vote!.accepted!.ballot).not.toEqual(first.ballot);
  });

  test('is not held up for long by members that keep beginning ballots which they never finish', async () => {
    const cluster = new VotingCluster(6, 5);
    const begin = (proposer: bigint, round: number): void => {
      const prepare = encodeAgreementMessage({ kind: 'prepare', number: 1, ballot: { round, proposer } });
      for (const { agreement } of cluster.members.slice(0, 3)) agreement.receive(proposer, prepare);
      cluster.clock.after(1_500, () => begin(proposer, round + 10_000));
    };
    begin(4n, 1);
    cluster.clock.after(750, () => begin(5n, 5_001));
    await cluster.clock.run(100);
    const seen = outcome(cluster.members[0]!.agreement.propose(removing(4n), 5_000));
    await cluster.clock.run(6_000);
    expect(seen.value).toMatchObject({ number: 1 });
  });

  test('the members agree even if a proposer dies after a minority has accepted', async () => {
    for (let seed = 100; seed < 130; seed++) {
      const cluster = new VotingCluster(seed, 3);
      const [a, b, c] = cluster.members as [Voter, Voter, Voter];
      void a.agreement.propose(joiner(50), 5_000).catch(() => {});
      await cluster.clock.run(cluster.random.below(200));
      a.crash();
      const seen = outcome(b.agreement.propose(updating(2n, ['http://elsewhere:2380']), 8_000));
      await cluster.clock.run(9_000);
      expect(seen.value).not.toBeInstanceOf(Error);
      // Decided or not, the first change has the same outcome everywhere: `check` has compared the
      // configurations.
      expect(c.current.number).toBe(b.current.number);
    }
  });

  test.each([201, 202, 203, 204, 205, 206, 207, 208, 209, 210])(
    'each number has one configuration in spite of competing changes and failures, seed %i',
    async (seed) => {
      const cluster = new VotingCluster(seed, 5);
      cluster.loss = 0.1;
      const { random } = cluster;
      for (let i = 0; i < 25; i++) {
        const member = random.pick(cluster.members);
        const dice = random.float();
        if (dice < 0.5)
          void member.agreement
            .propose(
              random.chance(0.5)
                ? joiner(100 + i)
                : updating(BigInt(1 + random.below(5)), [`http://u${i}:1`]),
              4_000,
            )
            .catch(() => {});
        else if (dice < 0.65) cluster.isolate(member, random.chance(0.5));
        else if (dice < 0.8 && cluster.members.filter((m) => m.up).length > 3) member.crash();
        else if (!member.up) {
          member.up = true;
          member.start();
        }
        await cluster.clock.run(random.below(400));
      }
      cluster.cut.clear();
      cluster.loss = 0;
      for (const member of cluster.members) {
        if (member.up) continue;
        member.up = true;
        member.start();
      }
      // Gossip sends the configuration on every new link.
      for (const member of cluster.members) for (const { id } of cluster.members) cluster.spread(member, id);
      await cluster.clock.run(10_000);
      const last = outcome(cluster.members[0]!.agreement.propose(joiner(999), 20_000));
      await cluster.clock.run(25_000);
      expect(last.value).not.toBeInstanceOf(Error);
      for (const member of cluster.members)
        expect(member.current.number).toBe(cluster.members[0]!.current.number);
    },
  );
});

describe.each([3, 5])('one of %i members is removed although it', (count) => {
  type Tell = (message: AgreementMessage) => void;
  /** @returns how the liar reacts to the beginning of a ballot */
  type Lies = (cluster: VotingCluster, tell: Tell) => ((ballot: Ballot) => void) | void;
  const liar = BigInt(count);
  const prepare = (round: number, proposer = liar) =>
    ({ kind: 'prepare', number: 1, ballot: { round, proposer } }) as const;
  const every = (cluster: VotingCluster, ms: number, fn: () => void): void => {
    fn();
    cluster.clock.after(ms, () => every(cluster, ms, fn));
  };
  const promising =
    (forged: { view?: Uint8Array; value?: Uint8Array }): Lies =>
    ({ members }, tell) =>
    (ballot) => {
      const { view = encodeConfiguration(members[0]!.current), value } = forged;
      const accepted = value === undefined ? null : { ballot, value };
      tell({ kind: 'promise', number: 1, ballot, accepted, view });
    };

  const LIES: Record<string, Lies> = {
    'makes the others confirm a forged configuration, over slow links'(cluster) {
      cluster.delayMs = 300;
      for (const [i, { agreement }] of cluster.members.slice(0, -1).entries()) {
        const ask = () => void agreement.completeAccepted().then(() => cluster.clock.after(400, ask));
        cluster.clock.after(i * 200, ask);
      }
    },
    'has begun a ballot with the highest round': (_, tell) => tell(prepare(Number.MAX_SAFE_INTEGER)),
    'keeps using the highest round that is allowed': (cluster, tell) =>
      every(cluster, 20, () =>
        tell(prepare(limits.ballot_rounds + cluster.members[0]!.clock.wallMs() * limits.ballot_step)),
      ),
    'begins ballots without pause'(cluster, tell) {
      let round = 0;
      every(cluster, 4, () => tell(prepare((round += 10_000))));
    },
    'outbids each ballot': (_, tell) => (ballot) => tell(prepare(ballot.round + 1)),
    'outbids each ballot in the name of its proposer': (_, tell) => (ballot) =>
      tell(prepare(ballot.round + 1, ballot.proposer)),
    'refuses each ballot': (_, tell) => (ballot) =>
      tell({ kind: 'refused', number: 1, ballot, promised: ballot }),
    'claims to have accepted nonsense': promising({ value: Uint8Array.of(0) }),
    'sends nonsense as its view': promising({ view: Uint8Array.of(0) }),
  };

  test.each(Object.keys(LIES))('%s', async (name) => {
    for (let seed = 300; seed < 302; seed++) {
      const cluster = new VotingCluster(seed, count);
      const honest = cluster.members.slice(0, -1);
      // The liar is faster than all others.
      const react = LIES[name]!(cluster, (message) => {
        for (const { agreement } of honest) agreement.receive(liar, encodeAgreementMessage(message));
      });
      cluster.members.at(-1)!.agreement.receive = (_, bytes) => {
        const { kind, ballot } = decodeAgreementMessage(bytes);
        if (kind === 'prepare') react?.(ballot);
      };
      await cluster.clock.run(cluster.random.below(12_000));
      const { agreement } = honest[0]!;
      const seen = outcome(
        agreement.ignoring(liar, () => agreement.propose(removing(liar), limits.membership_change_ms)),
      );
      for (let ms = 0; seen.value === null && ms < 10_000; ms += 100) await cluster.clock.run(100);
      expect(seen.value).toMatchObject({ number: 1 });
    }
  });
});
