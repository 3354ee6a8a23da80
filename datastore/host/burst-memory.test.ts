import { expect, test } from '@jest/globals';
import { BurstMemory } from './burst-memory.ts';

const MIB = 2 ** 20;
type BySecond = (second: number) => number;

/** The seconds of an hour at which each action is taken. */
function actions(externalMiB: BySecond, freeMiB: BySecond, heapMiB = 30, isBusy = (_: number) => true) {
  const seconds = { collect: [] as number[], trim: [] as number[], shrink: [] as number[] };
  let second = 0;
  const memory = new BurstMemory({
    collect: () => seconds.collect.push(second),
    trim: () => seconds.trim.push(second),
    shrink: () => seconds.shrink.push(second),
  });
  for (; second < 3_600; second += 2) {
    const [heap, external] = [heapMiB * MIB, externalMiB(second) * MIB];
    const rss = heap + external + freeMiB(second) * MIB;
    memory.observe(second * 1_000, { rss, heapTotal: heap, heapUsed: heap, external }, isBusy(second));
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
  expect(actions(() => 20, freeMiB)).toMatchObject({ collect: [], trim: [100, 110, 120] });
});

test('pages that V8 keeps after a burst are returned when the load is over', () => {
  const freeMiB: BySecond = (second) => (second >= 100 && second < 200 ? 300 : 100);
  expect(
    actions(
      () => 0,
      freeMiB,
      50,
      (second) => second < 150,
    ).shrink,
  ).toEqual([150, 180]);
});

test('a large heap keeps the room that it needs until its next collection', () => {
  const freeMiB: BySecond = (second) => (second >= 100 ? 400 : 100);
  expect(
    actions(
      () => 0,
      freeMiB,
      500,
      () => false,
    ).shrink,
  ).toEqual([]);
});

test('memory that cannot be returned is left alone after a while, even if each attempt keeps V8 busy', () => {
  const freeMiB: BySecond = (second) => (second >= 100 ? 300 : 100);
  const isBusy = (second: number): boolean => second % 30 === 12;
  const { shrink } = actions(() => 0, freeMiB, 50, isBusy);
  expect([shrink[0], shrink.at(-1)]).toEqual([100, 1_000]);
});

test('memory that cannot be returned is left alone after a while, even if it varies around the limit', () => {
  const freeMiB: BySecond = (second) => (second >= 100 ? 160 + (second % 10) : 100);
  const { shrink } = actions(
    () => 0,
    freeMiB,
    50,
    () => false,
  );
  expect([shrink[0], shrink.at(-1)]).toEqual([106, 976]);
});
