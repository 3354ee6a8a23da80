import { expect, test } from '@jest/globals';
import { SimRandom } from '../../testing/sim-random.ts';
import { Deadlines } from './deadlines.ts';
import type { Lease } from './lease-table.ts';

test('leases come up in order, however they are moved and removed', () => {
  const random = new SimRandom(1);
  const leases = Array.from({ length: 50 }, () => ({ scheduledAt: Infinity, heapIndex: -1 }) as Lease);
  const deadlines = new Deadlines();
  const scheduled = new Set<Lease>();
  for (let step = 0; step < 3_000; step++) {
    const lease = leases[random.uint32() % leases.length]!;
    if (random.chance(0.6)) {
      deadlines.schedule(lease, random.uint32() % 100);
      scheduled.add(lease);
    } else if (random.chance(0.5)) {
      deadlines.remove(lease);
      scheduled.delete(lease);
    } else if (scheduled.size > 0) scheduled.delete(deadlines.pop());
    expect(deadlines.earliest).toBe(Math.min(...[...scheduled].map(({ scheduledAt }) => scheduledAt)));
  }
});
