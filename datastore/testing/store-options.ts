import type { StoreOptions } from '../store/types.ts';

/** The options of a store that most tests do not care about. */
export const plainStoreOptions = {
  localKeys: [],
  quotaBytes: -1,
  txnOps: 128,
  watch: { progressIntervalMs: 60_000 },
  autoCompaction: { mode: 'off', retention: 0 },
} as const satisfies Partial<StoreOptions>;

/** The members r0, r1 and so on. */
export const plainMembers = (count: number) =>
  Array.from({ length: count }, (_, slot) => ({
    id: BigInt(slot + 1),
    name: `r${slot}`,
    slot,
    peerURLs: [`http://r${slot}:2380`],
    clientURLs: [],
  }));

/** With segments this small, a deletion is collected as soon as one other record is superseded. */
export const tinyLogLayout = {
  segmentRecords: 2,
  segmentBytes: 200,
  groupSegments: 2,
  pieceRecords: 2,
  pieceBytes: 200,
};
