import type { StoreOptions } from '../store/types.ts';

/** The options of a store that most tests do not care about. */
export const plainStoreOptions = {
  localKeys: [],
  quotaBytes: -1,
  txnOps: 128,
  watchProgressMs: 60_000,
  autoCompaction: { mode: 'off', retention: 0 },
} as const satisfies Partial<StoreOptions>;
