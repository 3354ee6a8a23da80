/** The benchmark cases. A case that is added here appears in the table. */

/** A cluster that is started for each round. */
export interface Setup {
  readonly id: string;
  readonly members: number;
  /**
   * The one-way delay between two members. If it is given, there is a proxy in front of each peer address.
   */
  readonly peerDelayMs?: number;
  /** Whether clients use all members, or only the last one. With etcd that is mostly a follower. */
  readonly clientsAt: 'all' | 'one';
  /** Only runs on request (--setups), because it takes long or says little on the loopback interface. */
  readonly optional?: boolean;
}

/** One run of etcd's `benchmark`. */
export interface BenchCase {
  readonly id: string;
  readonly op: 'put' | 'range' | 'range-serializable' | 'watch' | 'watch-latency';
  readonly clients: number;
  readonly conns: number;
  /** The number of operations before --scale is applied. */
  readonly total: number;
  /**
   * Runs first on a server that has just started. --scale does not apply, because the number of earlier
   * operations matters.
   */
  readonly cold?: boolean;
  readonly valueBytes: number;
  /** The maximum rate of all clients together. Without it they are as fast as possible. */
  readonly ratePerSecond?: number;
  readonly optional?: boolean;
}

export const SETUPS: readonly Setup[] = [
  { id: '1', members: 1, clientsAt: 'all' },
  { id: '3', members: 3, clientsAt: 'all' },
  { id: '5', members: 5, clientsAt: 'all', optional: true },
  { id: '3-one', members: 3, clientsAt: 'one', optional: true },
  { id: '3-25ms', members: 3, peerDelayMs: 25, clientsAt: 'all', optional: true },
  { id: '3-25ms-one', members: 3, peerDelayMs: 25, clientsAt: 'one', optional: true },
];

export const CASES: readonly BenchCase[] = [
  { id: 'put-1-cold', op: 'put', clients: 1, conns: 1, total: 2_000, valueBytes: 256, cold: true },
  { id: 'put-1', op: 'put', clients: 1, conns: 1, total: 10_000, valueBytes: 256 },
  { id: 'put-1000', op: 'put', clients: 1_000, conns: 100, total: 100_000, valueBytes: 256 },
  { id: 'range-1', op: 'range', clients: 1, conns: 1, total: 6_000, valueBytes: 256 },
  { id: 'range-1000', op: 'range', clients: 1_000, conns: 100, total: 150_000, valueBytes: 256 },
  {
    id: 'serializable-1000',
    op: 'range-serializable',
    clients: 1_000,
    conns: 100,
    total: 150_000,
    valueBytes: 256,
    optional: true,
  },
  // 1,000 watchers of one key. The operations are puts, each of which is an event for each watcher. `watch`
  // runs as fast as possible, and its ops/s are events.
  { id: 'watch', op: 'watch', clients: 10, conns: 10, total: 1_000, valueBytes: 256, optional: true },
  // At 200 puts a second. The latency is that from the put to the event. The throughput only shows whether
  // the server can keep up.
  {
    id: 'watch-latency',
    op: 'watch-latency',
    clients: 10,
    conns: 10,
    total: 1_000,
    valueBytes: 256,
    optional: true,
  },
];

/** With fewer than 100 operations, the load generator prints no p99. */
export const OPERATIONS_MIN = 150;

/** With a delay, a single client of etcd makes about ten operations a second, so fewer are enough. */
const SLOW = 0.02;

export function operations(setup: Setup, measured: BenchCase, scale: number): number {
  const slow = setup.peerDelayMs !== undefined && measured.clients === 1 ? SLOW : 1;
  return Math.max(OPERATIONS_MIN, Math.round(measured.total * (measured.cold === true ? 1 : scale) * slow));
}

/**
 * Runs before the first case that is not cold, with the same numbers for both systems and for every --scale.
 * Many clients come first, for files and batches. Then there is one client, until puts do not become faster
 * any more (see `--curve`).
 */
export const WARM_UP: readonly BenchCase[] = [
  { id: 'warm-up of many', op: 'put', clients: 100, conns: 10, total: 10_000, valueBytes: 256 },
  { id: 'warm-up of one', op: 'put', clients: 1, conns: 1, total: 20_000, valueBytes: 256 },
];

/** The puts of one client since the start of a server, in windows. */
export const CURVE = {
  windows: 12,
  measured: { id: 'put-1', op: 'put', clients: 1, conns: 1, total: 2_000, valueBytes: 256 },
} as const satisfies { windows: number; measured: BenchCase };
