/** Keys and lease IDs that a client has chosen so that their hashes collide. */
import { collidingIds } from '../colliding-ids.ts';
import type { Case } from './cases.ts';

export const sameHash: readonly Case[] = [
  {
    name: 'new keys with the same hash',
    run: (lab, measure, count) => measure(() => lab.fill('/n/', 6 * count, 0n, 100, 'e'.repeat(128))),
  },
  {
    name: 'leases with the same hash',
    async run(lab, measure, count) {
      const ids = collidingIds(count);
      await measure(async () => {
        for (let at = 0; at < count; at += 100)
          await Promise.all(ids.slice(at, at + 100).map((id) => lab.store.leases.grant(id, 3_600)));
      });
    },
  },
];
