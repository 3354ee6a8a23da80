import { expect, test } from '@jest/globals';
import { finishQuarantine, formerPeerURLs, quarantineDataDir } from './quarantine.ts';
import { MemoryDisk } from '../../../testing/memory-disk.ts';
import { SimRandom } from '../../../testing/sim-random.ts';

const FILES = ['0000000000000001.journal', '0000000000000001.snapshot', '0000000000000002.journal'];

/** The data files in the data directory and in the quarantined one. */
async function dataFiles(disk: MemoryDisk): Promise<{ here: string[]; aside: string[] }> {
  const here = (await disk.list('data')).filter((name) => FILES.includes(name)).sort();
  const aside = (await disk.exists('data/aside-1'))
    ? (await disk.list('data/aside-1')).filter((name) => FILES.includes(name)).sort()
    : [];
  return { here, aside };
}

test('a quarantine frees the space of spare journal files', async () => {
  const disk = new MemoryDisk({ random: new SimRandom(1) });
  await disk.makeDir('data');
  for (const name of [...FILES, '0000000000000000.journal.tmp'])
    disk.poke(`data/${name}`, new Uint8Array(100));
  await quarantineDataDir(disk, 'data', []);
  expect(disk.usedBytes).toBe(100 * FILES.length);
});

test('after a crash at any step of a quarantine, the next start finds all files moved or none', async () => {
  const all = [...FILES].sort();
  let calls = Infinity;
  const outcomes = { whole: 0, aside: 0 };
  for (let crashAt = 0; crashAt <= calls; crashAt++) {
    for (let seed = 0; seed < 8; seed++) {
      const disk = new MemoryDisk({ random: new SimRandom(crashAt * 100 + seed) });
      await disk.makeDir('data');
      for (const name of [...FILES, 'lock']) disk.poke(`data/${name}`, new Uint8Array([1]));
      const first = disk.calls;
      disk.options.fault = ({ number }) => (number - first === crashAt ? 'crash' : undefined);
      const done = await quarantineDataDir(disk, 'data', []).then(
        () => true,
        () => false,
      );
      if (done) calls = disk.calls - first;
      if (!done) disk.powerLoss();
      delete disk.options.fault;
      const before = await finishQuarantine(disk, 'data');
      const { here, aside } = await dataFiles(disk);
      expect([here, aside]).toContainEqual(all);
      expect([here, aside]).toContainEqual([]);
      if (aside.length > 0) expect(before).toBe(true);
      if (done) expect(aside).toEqual(all);
      outcomes[aside.length > 0 ? 'aside' : 'whole']++;
      expect(await disk.exists('data/lock')).toBe(true);
      expect(await disk.exists('data/aside-1/moving')).toBe(false);
    }
  }
  expect(Math.min(outcomes.whole, outcomes.aside)).toBeGreaterThan(10);
});

test('a quarantined directory keeps the peer URLs of the members, unless the disk is full', async () => {
  const disk = new MemoryDisk({ random: new SimRandom(1) });
  await disk.makeDir('data');
  expect(await formerPeerURLs(disk, 'data')).toEqual([]);
  await quarantineDataDir(disk, 'data', ['http://a:2380', 'http://b:2380']);
  await quarantineDataDir(disk, 'data', ['http://c:2380', 'http://a:2380']);
  expect(await formerPeerURLs(disk, 'data')).toEqual(['http://c:2380', 'http://a:2380', 'http://b:2380']);
  disk.options.fault = ({ kind }) => (kind === 'writeDurable' ? 'ENOSPC' : undefined);
  expect(await quarantineDataDir(disk, 'data', ['http://d:2380'])).toBe('data/aside-3');
  expect(await formerPeerURLs(disk, 'data')).toEqual(['http://c:2380', 'http://a:2380', 'http://b:2380']);
});

test('a quarantine on a full disk uses the space of the reserve', async () => {
  const disk = new MemoryDisk({ random: new SimRandom(1), capacityBytes: 1_000 });
  disk.poke('data/reserve', new Uint8Array(1_000));
  await quarantineDataDir(disk, 'data', ['http://a:2380']);
  expect(await formerPeerURLs(disk, 'data')).toEqual(['http://a:2380']);
});
