/**
 * Random writes of a few keys before r2 and r3 are removed for good, and r2 returns with retired logs. The
 * oracle knows only which writes each replica has received, and what clients have read.
 *
 * `SEEDS=1000 FIRST_SEED=100 npm test -- salvage-retired.random` runs more schedules.
 */
import { expect, test } from '@jest/globals';
import { removing } from '../../../replication/membership/configuration.ts';
import {
  configMap,
  CONFLICTS,
  MAP,
  put,
  SalvageCluster,
  UNMERGED,
} from '../../../testing/salvage-cluster.ts';
import { SimRandom } from '../../../testing/sim-random.ts';

const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 1);
const SEEDS = Number(process.env['SEEDS'] ?? 12);
const KEYS = ['plain', '/registry/secrets/default/opaque', MAP];

interface ClientWrite {
  readonly key: string;
  readonly value: string | null;
  readonly seen: ReadonlySet<ClientWrite>;
}

/** Each value names the step that created the key. */
const creationOf = (value: string | null): string | undefined => value?.match(/c\d+/)![0];

function nextValue(key: string, before: string | null, step: number): string {
  const creation = creationOf(before) ?? `c${step}`;
  if (key !== MAP) return `${creation} w${step}`;
  const { data } = JSON.parse(before ?? '{}') as { data?: Record<string, string> };
  return Buffer.from(configMap({ ...data, [`f${step % 3}`]: `w${step}` }, creation).value!).toString();
}

class Schedule {
  readonly cluster = new SalvageCluster(4);
  readonly random: SimRandom;
  /** For the message of a failure. */
  readonly steps: string[] = [];
  readonly #received = [0, 1, 2, 3].map(() => new Set<ClientWrite>());
  readonly #losers: string[] = [];

  constructor(seed: number) {
    this.random = new SimRandom(seed);
  }

  read(slot: number, key: string): string | null {
    const version = this.cluster.stores[slot]!.keyspace.get(key);
    return version === null ? null : Buffer.from(version.value).toString();
  }

  /** The replicas in `slots` write, and pull from `sources`. */
  async run(slots: readonly number[], sources: readonly number[], steps: number): Promise<void> {
    const { cluster, random } = this;
    for (let left = random.below(steps); left > 0; left--) {
      const [slot, other] = [random.pick(slots), random.pick(sources)];
      const draw = random.float();
      if (draw < 0.4) await this.#write(slot, random.pick(KEYS));
      else if (draw < 0.5) await cluster.raiseStamps(slot, 1 + random.below(8));
      else if (slot !== other) {
        this.steps.push(`r${slot} pulls from r${other}`);
        await cluster.pull(cluster.stores[slot]!, cluster.stores[other]!);
        for (const write of this.#received[other]!) this.#received[slot]!.add(write);
      }
    }
  }

  async #write(slot: number, key: string): Promise<void> {
    const before = this.read(slot, key);
    const deletes = before !== null && this.random.chance(slot < 2 ? 0.7 : 0.25);
    const value = deletes ? null : nextValue(key, before, this.steps.length);
    this.steps.push(`r${slot} writes ${key} = ${value}`);
    this.#received[slot]!.add({ key, value, seen: new Set(this.#received[slot]) });
    await this.cluster.write(slot, put(key, value));
  }

  /** A key that does not merge keeps no losing head. r2 or r3 has reported these as ordinary conflicts. */
  noteLosers(): void {
    for (const { key, value } of this.cluster.stores.slice(2).flatMap(({ conflicts }) => conflicts.entries))
      if (key === 'plain') this.#losers.push(`${key}=${value && Buffer.from(value).toString()}`);
  }

  async #listed(path: string, key: string): Promise<string[]> {
    const lines = (await this.cluster.disk.exists(path)) ? this.cluster.listed(path) : [];
    return lines.filter((line) => line.startsWith(`${key}=`));
  }

  #writesAt(slot: number, key: string): ClientWrite[] {
    return [...this.#received[slot]!].filter((write) => write.key === key);
  }

  /** `inCluster` and `inDirectory` are the values before the salvage. */
  async check(key: string, inCluster: string | null, inDirectory: string | null): Promise<void> {
    const value = this.cluster.get(key);
    const known = [...this.#writesAt(0, key), ...this.#writesAt(1, key)];
    const old = this.#writesAt(2, key);
    // Only a key whose creation the cluster has never seen may appear. So no deleted key returns.
    if (value !== inCluster || known.length === 0) {
      expect([inCluster, value]).toEqual([null, inDirectory]);
      expect(known.map((write) => creationOf(write.value))).not.toContain(creationOf(value));
    }
    const unmerged = await this.#listed(UNMERGED, key);
    const listed = [...unmerged, ...(await this.#listed(CONFLICTS, key))];
    for (const write of old) {
      if (known.includes(write) || old.some(({ seen }) => seen.has(write)) || write.value === value) continue;
      if (this.#losers.includes(`${key}=${write.value}`)) continue;
      // A write that clients of the directory could read needs a person's decision.
      expect(write.value === inDirectory ? unmerged : listed).toContain(`${key}=${write.value}`);
    }
    if (value === inDirectory) expect(unmerged).toEqual([]);
  }
}

async function runSchedule(schedule: Schedule): Promise<void> {
  const { cluster, random } = schedule;
  const all = [0, 1, 2, 3];
  await cluster.start();
  await schedule.run(all, all, random.pick([1, 15, 60]));
  await schedule.run([2, 3], random.pick([[2, 3], all]), 40);
  // Its log is retired below this write.
  await cluster.raiseStamps(2, 1);
  await schedule.run([0, 1], [0, 1], 20);
  for (const id of [3n, 4n]) await cluster.decide(removing(id), 0, 1);
  for (let rounds = random.pick([0, 6]); rounds > 0; rounds--) {
    for (const slot of [0, 1]) await cluster.raiseStamps(slot, 10);
    await cluster.exchange(1, 0, 1);
  }
  await cluster.exchange(12, 0, 1);
  expect(cluster.stores[0]!.replica.logs.retired.has(cluster.stores[2]!.replica.log)).toBe(true);
  const before = KEYS.map((key) => [key, schedule.read(0, key), schedule.read(2, key)] as const);
  schedule.noteLosers();
  await cluster.joinAgain();
  await cluster.salvage();
  if (random.chance(0.5)) {
    schedule.steps.push('the salvage starts over');
    await cluster.wait(cluster.disk.remove('data/aside-1/offered'));
    await cluster.salvage();
  }
  await cluster.serve();
  for (const values of before) await schedule.check(...values);
}

test.each(Array.from({ length: SEEDS }, (_, n) => FIRST_SEED + n))(
  'with retired logs, no deleted key returns, and each unseen write is applied or listed: seed %i',
  async (seed) => {
    const schedule = new Schedule(seed);
    await runSchedule(schedule).catch((error: Error) => {
      throw new Error([error.message, ...schedule.steps].join('\n'), { cause: error });
    });
  },
);
