import { expect, jest, test } from '@jest/globals';
import { silent } from '../../../host/log.ts';
import { MemoryDisk } from '../../../testing/memory-disk.ts';
import { SimClock } from '../../../testing/sim-clock.ts';
import { SimRandom } from '../../../testing/sim-random.ts';
import { quarantineDataDir } from './quarantine.ts';
import { QuarantineKeeper } from './quarantine-keeper.ts';

const DAY_MS = 86_400_000;

async function make() {
  const disk = new MemoryDisk({ random: new SimRandom(1) });
  const clock = new SimClock(DAY_MS * 20_000);
  const state = { full: false };
  await disk.makeDir('data');
  for (const bytes of [100, 200]) {
    disk.poke('data/0000000000000001.journal', new Uint8Array(bytes));
    await quarantineDataDir(disk, 'data', ['http://a:2380']);
  }
  const keeper = new QuarantineKeeper({
    disk,
    clock,
    log: silent,
    dataDir: 'data',
    retentionMs: 7 * DAY_MS,
    isDiskFull: () => state.full,
  });
  const names = async (): Promise<string[]> => {
    await keeper.look();
    return keeper.dirs.map(({ path, bytes, salvaged }) => `${path} ${bytes} ${salvaged}`);
  };
  return { disk, clock, state, keeper, names };
}

test('the data of a quarantined directory is removed some time after it has been salvaged', async () => {
  const { disk, clock, keeper, names } = await make();
  expect(await names()).toEqual(['data/aside-1 100 false', 'data/aside-2 200 false']);
  expect(keeper.problem).toBeNull();
  await clock.run(8 * DAY_MS);
  expect(await names()).toHaveLength(2);
  expect(keeper.problem).toContain('data/aside-1, data/aside-2 have not been salvaged');
  disk.poke('data/aside-1/offered', new Uint8Array());
  expect(await names()).toEqual(['data/aside-2 200 false']);
  // The addresses of the members are needed if this replica loses its data again.
  expect(await disk.exists('data/aside-1/members')).toBe(true);
});

test('on a full disk only salvaged data is removed before its time', async () => {
  const { disk, state, names } = await make();
  disk.poke('data/aside-2/offered', new Uint8Array());
  expect(await names()).toEqual(['data/aside-1 100 false', 'data/aside-2 200 true']);
  state.full = true;
  expect(await names()).toEqual(['data/aside-1 100 false']);
});

test('the list of writes that could not be merged stays, with a warning, until it is deleted', async () => {
  const { disk, clock, keeper, names } = await make();
  for (const dir of ['aside-1', 'aside-2']) disk.poke(`data/${dir}/offered`, new Uint8Array());
  disk.poke('data/aside-1/unmerged.jsonl', new Uint8Array(10));
  await names();
  await clock.run(8 * DAY_MS);
  await names();
  expect(await names()).toEqual(['data/aside-1 10 false']);
  expect(keeper.problem).toContain('unmerged.jsonl');
  await disk.remove('data/aside-1/unmerged.jsonl');
  expect(await names()).toEqual([]);
});

test('unmerged writes also hold up a drain right after the other data has been removed', async () => {
  const { disk, state, keeper } = await make();
  for (const name of ['offered', 'unmerged.jsonl']) disk.poke(`data/aside-1/${name}`, new Uint8Array());
  state.full = true;
  await keeper.look();
  expect(keeper.drainObstacle).toContain('data/aside-1');
});

test('a directory that cannot be read holds up a drain, and hides no other one', async () => {
  const { disk, keeper } = await make();
  jest.spyOn(disk, 'open').mockRejectedValueOnce(new Error('EIO'));
  await keeper.run();
  expect(keeper.drainObstacle).toContain('data/aside-1, data/aside-2');
});

test('the status advises keeping a directory whose salvage has not ended', async () => {
  const { clock, keeper } = await make();
  await keeper.look();
  await clock.run(DAY_MS);
  for (const advice of [keeper.problem, keeper.drainObstacle])
    expect(advice).toContain('Keep the directory while the salvage runs or waits');
});
