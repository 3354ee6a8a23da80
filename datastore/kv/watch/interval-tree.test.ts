import { expect, test } from '@jest/globals';
import { SimRandom } from '../../testing/sim-random.ts';
import { IntervalTree } from './interval-tree.ts';
import type { KeyInterval } from '../keyspace/types.ts';

const key = (random: SimRandom): string => String.fromCharCode(97 + random.below(20), 97 + random.below(20));

test.each([1, 2, 3, 4, 5])('finds the same intervals as a search through a list (seed %i)', (seed) => {
  const random = new SimRandom(seed);
  const tree = new IntervalTree<KeyInterval>();
  let list: KeyInterval[] = [];
  for (let step = 0; step < 800; step++) {
    const item = { start: key(random), end: random.chance(0.1) ? null : key(random) };
    if (random.chance(0.6)) {
      if (tree.get(item.start, item.end) !== undefined) {
        expect(() => tree.add(item)).toThrow();
        continue;
      }
      tree.add(item);
      list.push(item);
    } else if (list.length > 0) {
      const victim = random.pick(list);
      tree.delete(victim);
      list = list.filter((one) => one !== victim);
    }
    const probe = key(random);
    const found: KeyInterval[] = [];
    tree.visitContaining(probe, (one) => void found.push(one));
    expect(new Set(found)).toEqual(
      new Set(list.filter((one) => one.start <= probe && (one.end === null || probe < one.end))),
    );
    expect(found).toHaveLength(new Set(found).size);
    expect(tree.size).toBe(list.length);
  }
});

test('the cost of a search does not grow with the number of other intervals', () => {
  const tree = new IntervalTree<KeyInterval>();
  let reads = 0;
  for (let i = 0; i < 20_000; i++) {
    const start = `/${String(i).padStart(6, '0')}/`;
    tree.add({
      get start() {
        reads++;
        return start;
      },
      end: `${start}~`,
    });
  }
  reads = 0;
  let found = 0;
  for (let i = 0; i < 100; i++)
    tree.visitContaining(`/${String(i * 199).padStart(6, '0')}/x`, () => void found++);
  expect(found).toBe(100);
  expect(reads / 100).toBeLessThan(100);
});

/** An earlier tree was balanced by these numbers. A client that knew them could make it a list. */
function knownPriorities(count: number): number[] {
  let x = 0x9e3779b9;
  return Array.from({ length: count }, () => {
    x ^= x << 13;
    x ^= x >>> 17;
    return (x ^= x << 5) + 2 ** 31;
  });
}

test.each<[string, number[]]>([
  ['ascending', Array.from({ length: 2_000 }, (_, i) => i)],
  ['descending', Array.from({ length: 2_000 }, (_, i) => 2_000 - i)],
  ['towards the middle', Array.from({ length: 2_000 }, (_, i) => (i % 2 === 0 ? i : 5_000 - i))],
  ['chosen against a fixed random sequence', knownPriorities(2_000)],
])('the tree stays balanced if intervals come and go in an order that is %s', (_name, numbers) => {
  const tree = new IntervalTree<KeyInterval>();
  let reads = 0;
  const items = numbers.map((n) => ({
    get start() {
      reads++;
      return String(n).padStart(10, '0');
    },
    end: null,
  }));
  const mostReads = (present: readonly KeyInterval[]): number =>
    Math.max(...present.map(({ start }) => ((reads = 0), tree.get(start, null), reads)));
  // The start is read twice on each level.
  const allowed = (count: number): number => 2 * 1.45 * Math.log2(count + 2);
  for (const item of items) tree.add(item);
  expect(mostReads(items)).toBeLessThan(allowed(items.length));
  for (const item of items.splice(0, 1_950)) tree.delete(item);
  expect(mostReads(items)).toBeLessThan(allowed(items.length));
});
