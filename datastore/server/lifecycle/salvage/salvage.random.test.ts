/**
 * Random writes of a few keys around the eviction and return of two replicas. Replicas exchange data only now
 * and then, so deletions are often collected at some and still stored at others. The simulation of whole
 * clusters hardly ever gets there, because gossip closes these gaps within milliseconds.
 *
 * `SEEDS=1000 FIRST_SEED=100 npm test -- salvage.random` runs more schedules.
 */
import { expect, test } from '@jest/globals';
import { evicting } from '../../../replication/membership/configuration.ts';
import { put, SalvageCluster } from '../../../testing/salvage-cluster.ts';
import { SimRandom } from '../../../testing/sim-random.ts';

const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 1);
const SEEDS = Number(process.env['SEEDS'] ?? 12);
const OBJECT = '/registry/configmaps/default/c';
const KEYS = ['plain', '/registry/secrets/default/opaque', OBJECT];

/** Each value names its own write and the one that created the key. */
interface Version {
  readonly write: string;
  readonly creation: string;
}

const textOf = (key: string, { write, creation }: Version): string =>
  key === OBJECT
    ? JSON.stringify({ kind: 'ConfigMap', apiVersion: 'v1', metadata: { uid: creation }, data: { write } })
    : `${creation} ${write}`;

function versionOf(text: string): Version {
  const [creation, write] = text.match(/w\d+/g)!;
  return { creation: creation!, write: write! };
}

class Schedule {
  readonly cluster = new SalvageCluster(4);
  readonly random: SimRandom;
  /** For the message of a failure. */
  readonly steps: string[] = [];
  /** Writes whose value a client has read, and then changed or deleted. */
  readonly overwritten = new Set<string>();
  readonly deletedCreations = new Set<string>();
  readonly keysWritten = new Set<string>();
  readonly keysDeleted = new Set<string>();

  constructor(seed: number) {
    this.random = new SimRandom(seed);
  }

  /** Only replicas of the same group exchange data. */
  async run(groups: readonly (readonly number[])[], steps: number): Promise<void> {
    const { cluster, random } = this;
    for (let left = random.below(steps); left > 0; left--) {
      const group = random.pick(groups);
      const [slot, other] = [random.pick(group), random.pick(group)];
      const draw = random.float();
      if (draw < 0.25) await this.#write(slot, random.pick(KEYS));
      else if (draw < 0.45) {
        const writes = 1 + random.below(8);
        this.steps.push(`r${slot} writes ${writes} times elsewhere`);
        await cluster.raiseStamps(slot, writes);
      } else if (slot !== other) {
        this.steps.push(`r${slot} pulls from r${other}`);
        await cluster.pull(cluster.stores[slot]!, cluster.stores[other]!);
      }
    }
  }

  async #write(slot: number, key: string): Promise<void> {
    const value = this.cluster.stores[slot]!.keyspace.get(key)?.value;
    const before = value === undefined ? null : versionOf(Buffer.from(value).toString());
    const write = `w${this.steps.length}`;
    const deletes = before !== null && this.random.chance(0.5);
    const text = deletes ? null : textOf(key, { write, creation: before?.creation ?? write });
    this.steps.push(`r${slot} writes ${key} = ${text}`);
    if (before !== null) this.overwritten.add(before.write);
    if (deletes) this.deletedCreations.add(before.creation);
    (deletes ? this.keysDeleted : this.keysWritten).add(key);
    await this.cluster.write(slot, put(key, text));
  }

  async returnNext(present: readonly number[]): Promise<void> {
    const { cluster } = this;
    const from = this.random.pick(present);
    cluster.returning = present.length;
    this.steps.push(`r${cluster.returning} returns through r${from}`);
    await cluster.joinAgain(undefined, (store) => cluster.pull(store, cluster.stores[from]!));
    expect((await cluster.salvage()).failed).toBe(false);
    await cluster.wait(cluster.stores[cluster.returning]!.becomeReady(true));
  }

  check(): void {
    expect(this.cluster.failures).toEqual([]);
    for (const key of KEYS) {
      const text = this.cluster.get(key);
      if (text === null) expect(this.keysWritten.has(key) && !this.keysDeleted.has(key)).toBe(false);
      else if (key === OBJECT) expect([...this.deletedCreations]).not.toContain(versionOf(text).creation);
      else expect([...this.overwritten]).not.toContain(versionOf(text).write);
    }
  }
}

test.each(Array.from({ length: SEEDS }, (_, i) => FIRST_SEED + i))(
  'after two replicas have returned, all agree, and nothing that was deleted is back (seed %i)',
  async (seed) => {
    const schedule = new Schedule(seed);
    const { cluster, steps } = schedule;
    const site = [2, 3];
    try {
      await cluster.start();
      await schedule.run([[0, 1, 2, 3]], 50);
      steps.push('r2 and r3 are evicted');
      for (const id of [3n, 4n]) await cluster.decide(evicting(id), 0, 1);
      await schedule.run([[0, 1], [0, 1], site], 120);
      await schedule.returnNext([0, 1]);
      await schedule.run([[0, 1, 2]], 40);
      await schedule.returnNext([0, 1, 2]);
      await schedule.run([[0, 1, 2, 3]], 20);
      await cluster.exchange(3, 0, 1, 2, 3);
      schedule.check();
    } catch (cause) {
      throw new Error(`${steps.join('\n')}\n${String(cause)}`, { cause });
    }
  },
);
