import { limits } from '../base/limits.ts';

const MIB = 1_048_576;

/** What the values of --memory-profile stand for. `quotaBytes` applies without --quota-backend-bytes. */
export const memoryProfiles = {
  default: {
    clientMemoryBytes: limits.client_memory_bytes,
    quotaBytes: limits.quota_bytes,
    heapGrowthPercent: null,
  },
  small: { clientMemoryBytes: 64 * MIB, quotaBytes: 512 * MIB, heapGrowthPercent: 50 },
} as const;
