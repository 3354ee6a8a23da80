import { expect, test } from '@jest/globals';
import { BurstMemory } from './burst-memory.ts';

const MIB = 2 ** 20;
type BySecond = (second: number) => number;

/** The seconds of an hour at which each action is taken. */
function actions(externalMiB: BySecond, freeMiB: BySecond, heapMiB = 30) {
  const seconds = { collect: [] as number[], trim: [] as number[] };
  let second = 0;
  const memory = new BurstMemory({
    collect: () => seconds.collect.push(second),
    trim: () => seconds.trim.push(second),
  });
  for (; second < 3_600; second += 2) {
    const [heap, external] = [heapMiB * MIB, externalMiB(second) * MIB];
    const rss = heap + external + freeMiB(second) * MIB;
    memory.observe(second * 1_000, { rss, heapTotal: heap, heapUsed: heap, external });
  }
  return seconds;
}
const collections = (externalMiB: BySecond, heapMiB?: number): number[] =>
  actions(externalMiB, () => 0, heapMiB).collect;

test('after a burst, garbage is collected until the memory is back', () => {
  expect(collections((second) => (second >= 100 && second < 200 ? 120 : 20))).toEqual([100, 130, 160, 190]);
});

test('a steady load causes no collections', () => {
  expect(collections((second) => second % 20)).toEqual([]);
});

test('a large heap is collected rarely, and no longer once its growth has proven to be data', () => {
  expect(collections((second) => (second >= 100 ? 120 : 20), 1_000)).toEqual([100, 350, 600, 850]);
});

test('memory that the C library keeps after a burst is returned, although V8 never showed the burst', () => {
  const freeMiB: BySecond = (second) => (second >= 100 && second < 125 ? 300 : second % 20);
  expect(actions(() => 20, freeMiB)).toEqual({ collect: [], trim: [100, 110, 120] });
});

test('pages that V8 keeps after a burst make a heap oversized, the room for a large heap does not', () => {
  const memory = new BurstMemory({ collect: () => {}, trim: () => {} });
  const isOversized = (rssMiB: number, usedMiB: number): boolean => {
    memory.observe(0, { rss: rssMiB * MIB, heapTotal: usedMiB * MIB, heapUsed: usedMiB * MIB, external: 0 });
    return memory.heapIsOversized;
  };
  const samples = [isOversized(140, 40), isOversized(330, 50), isOversized(160, 40), isOversized(900, 500)];
  expect(samples).toEqual([false, true, false, false]);
});
