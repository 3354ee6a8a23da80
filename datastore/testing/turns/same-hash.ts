/** Keys and lease IDs that a client has chosen so that they meet in one shard (base/large-map.ts). */
import type { Case } from './cases.ts';

export const sameHash: readonly Case[] = [
  {
    name: 'new keys with the same hash',
    run: (lab, measure, count) => measure(() => lab.fill('/n/', 6 * count, 0n, 100, 'e'.repeat(128))),
  },
  {
    name: 'leases with the same hash',
    run: (lab, measure, count) =>
      measure(async () => {
        const grant = (n: number) => lab.store.leases.grant(BigInt(n) * 0x1_0000_0001n, 3_600);
        for (let at = 1; at <= 6 * count; at += 100)
          await Promise.all(Array.from({ length: 100 }, (_, i) => grant(at + i)));
      }),
  },
];
