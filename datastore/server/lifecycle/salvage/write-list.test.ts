import { expect, test } from '@jest/globals';
import { MemoryDisk } from '../../../testing/memory-disk.ts';
import { SimRandom } from '../../../testing/sim-random.ts';
import { listWrites } from './write-list.ts';

const PATH = 'dir/list';
const write = (key: string, bytes = 700) => ({ key, value: Buffer.alloc(bytes, key) });

async function make(seed = 1): Promise<MemoryDisk> {
  const disk = new MemoryDisk({ random: new SimRandom(seed) });
  await disk.makeDir('dir');
  await listWrites(disk, PATH, [write('a')]);
  return disk;
}

const keysOf = (disk: MemoryDisk): string[] =>
  Buffer.from(disk.peek(PATH))
    .toString()
    .trim()
    .split('\n')
    .map((line) => atob((JSON.parse(line) as { key: string }).key));

test('after a power loss at any step, the next attempt leaves each write listed once', async () => {
  for (let seed = 0; seed < 40; seed++) {
    const disk = await make(seed);
    const crashAt = disk.calls + (seed % 10);
    disk.options.fault = ({ number }) => (number === crashAt ? 'crash' : undefined);
    await listWrites(disk, PATH, [write('b'), write('c')]).catch(() => undefined);
    delete disk.options.fault;
    disk.powerLoss();
    await listWrites(disk, PATH, [write('b'), write('c'), write('d')]);
    disk.powerLoss();
    expect(keysOf(disk)).toEqual(['a', 'b', 'c', 'd']);
  }
});

test('a list that does not fit gives its room back, and lines longer than a chunk are read', async () => {
  const disk = await make();
  const writes = [write('b', 300_000), write('c', 300_000)];
  disk.options.capacityBytes = 500_000;
  await expect(listWrites(disk, PATH, writes)).rejects.toThrow('ENOSPC');
  expect(keysOf(disk)).toEqual(['a']);
  delete disk.options.capacityBytes;
  for (let n = 0; n < 2; n++) await listWrites(disk, PATH, writes);
  expect(keysOf(disk)).toEqual(['a', 'b', 'c']);
});
