/** Measures all goals. etcd and the release build of EdgeStore take turns. */
import { etcdLauncher } from '../../support/etcd.ts';
import type { Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { SETUPS } from '../cases.ts';
import { releaseLauncher } from '../release-launcher.ts';
import { runRound } from '../round.ts';
import { show } from '../table.ts';
import { LISTED_KEYS, LOADS, scaled, WATCHERS } from './goals.ts';
import type { Figure } from './goals.ts';
import { prepareListing } from './listing.ts';
import { timesToAllWatchers } from './watchers.ts';

export async function measureGoals(rounds: number, scale: number): Promise<Figure[]> {
  await using dir = TempDir.create('goals');
  const release = releaseLauncher(dir);
  const launchers = [etcdLauncher(), { ...release, args: [...release.args, 'serve'] }];
  const figures: Figure[] = [];
  const record = ({ kind: system }: Launcher, name: string, value: number): void => {
    figures.push({ system, name, value });
    console.error(`${Math.round(process.uptime())} s: ${system} ${name}: ${show(value)}`);
  };

  for (let round = 1; round <= rounds; round++) {
    for (const setup of SETUPS) {
      const load = LOADS[setup.id];
      if (load === undefined) continue;
      const warmUp = load.warmUp.map((before) => ({ ...before, total: scaled(before.total, scale) }));
      for (const launcher of launchers)
        await runRound(launcher, setup, warmUp, load.cases, scale, ({ measured, opsPerSecond, p99Ms }) => {
          record(launcher, `${setup.id} ${measured.id} ops/s`, opsPerSecond);
          if (measured.op === 'put') record(launcher, `${setup.id} ${measured.id} p99 ms`, p99Ms);
        });
    }
    for (const launcher of launchers) {
      const counts = WATCHERS.map((watchers) => scaled(watchers, scale));
      for (const [i, ms] of (await timesToAllWatchers(launcher, counts)).entries())
        record(launcher, `${WATCHERS[i]} watchers ms`, ms);
    }
  }

  // An apiserver takes long to start, so all rounds use the same ones.
  await using running = new AsyncDisposableStack();
  const lists = new Map<Launcher, () => Promise<number>>();
  for (const launcher of launchers)
    lists.set(launcher, await prepareListing(launcher, scaled(LISTED_KEYS, scale), running));
  for (const list of lists.values()) await list();
  for (let round = 1; round <= rounds; round++)
    for (const [launcher, list] of lists) record(launcher, 'listed objects/s', await list());
  return figures;
}
