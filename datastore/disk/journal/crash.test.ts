/**
 * The machine crashes in the middle of every single disk operation of a workload, and comes back with or
 * without what was not synced. Every acknowledged append must be recovered, in order, and nothing else but
 * the ones that came next.
 */
import { expect, test } from '@jest/globals';
import type { DiskFault } from '../../testing/memory-disk.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { entry, makeWorld, type JournalWorld } from './testing.ts';
import type { Journal } from './types.ts';

/** Seeds for each operation. `CRASH_SEEDS=20 npm test -- journal/crash` tests more. */
const SEEDS = Number(process.env.CRASH_SEEDS ?? 1);

/** All appended entries, in order, and how many of them were acknowledged. */
interface AppendLedger {
  readonly appended: string[];
  acknowledged: number;
}

function check(recovered: readonly string[], ledger: AppendLedger, where: string): void {
  expect({ where, recovered: recovered.length }).toEqual({
    where,
    recovered: Math.max(recovered.length, ledger.acknowledged),
  });
  expect({ where, recovered }).toEqual({ where, recovered: ledger.appended.slice(0, recovered.length) });
  // Recovered entries stay; the others were never acknowledged and are gone.
  ledger.appended.length = recovered.length;
  ledger.acknowledged = recovered.length;
}

/**
 * Appends entries of several sizes, alone, together and during checkpoints. Returns early if the disk
 * crashes.
 */
async function work(
  journal: Journal,
  ledger: AppendLedger,
  random: SimRandom,
  rounds: number,
): Promise<void> {
  const append = async (count: number): Promise<void> => {
    const texts = Array.from({ length: count }, (_, i) =>
      `${ledger.appended.length + i}:`.padEnd(random.pick([3, 40, 700, 3_000]), 'x'),
    );
    const to = ledger.appended.push(...texts);
    await journal.append(texts.map(entry));
    ledger.acknowledged = Math.max(ledger.acknowledged, to);
  };
  try {
    for (let round = 0; round < rounds; round++) {
      await append(1);
      await Promise.all([append(2), append(1), append(3)]);
      if (round % 3 === 1) await Promise.all([journal.checkpoint(), append(1), append(1)]);
    }
    await journal.close();
  } catch (error) {
    if ((error as { code?: string }).code !== 'ECRASHED') throw error;
  }
}

/** Opens the journal, checks what was recovered, and works on it until the end or a crash. */
async function live(
  world: JournalWorld,
  ledger: AppendLedger,
  random: SimRandom,
  rounds: number,
  where: string,
): Promise<void> {
  try {
    const { journal, machine } = await world.open({ sizes: { fileBytes: 16_384 } });
    check(machine.list, ledger, where);
    await work(journal, ledger, random, rounds);
    await journal.close();
  } catch (error) {
    if ((error as { code?: string }).code !== 'ECRASHED') throw error;
  }
  // Appends that were under way settle in later turns.
  await new Promise((resolve) => setImmediate(resolve));
}

async function run(crashAt: number, seed: number): Promise<number> {
  const random = new SimRandom(seed * 100_003 + crashAt);
  const plan = new Map<number, DiskFault>([[crashAt, 'crash']]);
  let reusedFiles = 0;
  const world = makeWorld(seed, {
    fault({ number, kind, path }) {
      if (kind === 'truncate' && path.endsWith('.tmp') && world.disk.sizesIn('d').has(path.slice(2)))
        reusedFiles++;
      return plan.get(number);
    },
  });
  const ledger: AppendLedger = { appended: [], acknowledged: 0 };
  const lose = (): void => (random.chance(0.3) ? world.disk.processLoss() : world.disk.powerLoss());
  const where = `crash at operation ${crashAt}, seed ${seed}`;
  await live(world, ledger, random.fork('work'), 11, where);
  const calls = world.disk.calls;
  // The workload is of no use for reused files unless it has some.
  if (crashAt > calls) expect(reusedFiles).toBeGreaterThan(1);
  lose();
  // A second crash soon after, often during recovery.
  plan.set(world.disk.calls + random.below(60), 'crash');
  await live(world, ledger, random.fork('second'), 3, `${where}, second life`);
  lose();
  plan.clear();
  await live(world, ledger, random.fork('third'), 2, `${where}, third life`);
  world.disk.powerLoss();
  check(await world.recovered(), ledger, `${where}, in the end`);
  return calls;
}

test(
  'a crash at any disk operation loses no acknowledged entry and adds none',
  async () => {
    let operations = 0;
    for (let seed = 1; seed <= 5; seed++) operations = Math.max(operations, await run(1_000_000, seed));
    expect(operations).toBeGreaterThan(200);
    for (let crashAt = 0; crashAt <= operations; crashAt++) {
      for (let seed = 1; seed <= SEEDS; seed++) await run(crashAt, seed + (crashAt % 5));
    }
  },
  60_000 * SEEDS,
);
