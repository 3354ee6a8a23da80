/** What the stores that hold witnesses' keys have in common, whether they are reached directly or through a hub. */
import type { WitnessKey, WitnessReading } from './witness-key.ts';

export const witnessLimits = {
  /** For one request, and for a reading or a swap with all its attempts. */
  request_ms: 3_000,
  call_ms: 8_000,

  /** At a hub, for each site. A site at the full rate may be ahead by `site_burst_ms`. */
  site_keys: 8,
  site_connections: 32,
  site_calls_per_second: 10,
  site_burst_ms: 10_000,
  value_characters: 512,
  /** How long a gateway keeps a connection between two calls. */
  idle_ms: 60_000,
} as const;

export interface StoredReading extends Pick<WitnessReading, 'value' | 'isIntact'> {
  /** All that a swap needs to know of this reading, so that another gateway can make the swap. */
  readonly ticket: string;
}

/** The calls of `WitnessKey`, for any key. */
export interface WitnessStore {
  read(key: string): Promise<StoredReading>;
  swap(key: string, ticket: string, value: string): Promise<void>;
  close(): void;
}

export const keyAt = (
  store: WitnessStore,
  key: string,
  facts: Pick<WitnessKey, 'description' | 'isExclusive'>,
): WitnessKey => ({
  ...facts,
  async read() {
    const { value, isIntact, ticket } = await store.read(key);
    return { value, isIntact, swap: (next) => store.swap(key, ticket, next) };
  },
  close: () => store.close(),
});
