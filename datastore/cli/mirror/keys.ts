/** Reads and compares the keys of two stores, a page at a time. */
import type { KeyValue } from '../../api/generated/mvccpb/kv.ts';
import { ConfigError } from '../../config/errors.ts';
import { COMPACT_KEY } from '../../store/compact-key.ts';
import { StoreError, type StoreClient } from './store-client.ts';

/** A half-open range of keys, as in requests. */
export interface KeyBounds {
  readonly key: Buffer;
  readonly range_end: Buffer;
}

/** The size of a page that is aimed at, unless it takes longer than `PAGE_MS`. */
const PAGE_BYTES = 2 * 1_048_576;
const PAGE_MS = 20_000;
/** Large values may follow small ones: Helm's releases have up to 1 MiB. */
const PAGE_KEYS_MAX = 500;
/**
 * A request cannot limit the size of a page, so one that takes longer than this is requested again with fewer
 * keys. Waiting much longer would let Kubernetes compact the revision.
 */
const PAGE_TIMEOUT_MS = 60_000;
const PAGE_SHRINK_FACTOR = 16;
const AFTER = Buffer.from([0]);

/** The operator tests replication with these keys (operator/reconcile/replication-probe.ts). */
const PROBE_PREFIX = '/edgestore.dev/probe/';

/** Whether a key belongs to one store only. Such keys are neither copied nor compared. */
export function isLocalKey(key: Buffer): boolean {
  const text = key.toString('latin1');
  return text === COMPACT_KEY || text.startsWith(PROBE_PREFIX);
}

/** The keys with a prefix; all keys if it is empty. */
export function withPrefix(prefix: string): KeyBounds {
  const key = Buffer.from(prefix);
  if (key.length === 0) return { key: AFTER, range_end: AFTER };
  for (let last = key.length - 1; last >= 0; last--) {
    if (key[last]! === 255) continue;
    const end = Buffer.from(key.subarray(0, last + 1));
    end[last]!++;
    return { key, range_end: end };
  }
  return { key, range_end: AFTER };
}

/** The store that is copied may belong to others. @throws ConfigError if it sends a key outside the bounds */
export function checkBounds(
  { endpoint }: StoreClient,
  { key, range_end: end }: KeyBounds,
  sent: Buffer,
): void {
  if (Buffer.compare(sent, key) >= 0 && (end.equals(AFTER) || Buffer.compare(sent, end) < 0)) return;
  throw new ConfigError(
    `${endpoint.address} has sent a key that was not asked for: ${JSON.stringify(sent.toString())}`,
  );
}

/** All keys in order. @param revision 0n: each page has the latest keys */
export async function* keysOf(
  store: StoreClient,
  bounds: KeyBounds,
  revision: bigint,
): AsyncGenerator<KeyValue, void> {
  let { key } = bounds;
  let limit = 100;
  let counted: bigint | undefined;
  let listed = 0;
  for (;;) {
    const request = { ...bounds, key, revision, limit: BigInt(limit) };
    const startMs = Date.now();
    let page;
    try {
      page = await store.range(request, limit > 1 ? PAGE_TIMEOUT_MS : undefined);
    } catch (error) {
      if (limit === 1 || !(error instanceof StoreError) || !error.timedOut) throw error;
      limit = Math.ceil(limit / PAGE_SHRINK_FACTOR);
      continue;
    }
    const { kvs, more } = page;
    const tookMs = Date.now() - startMs;
    let bytes = 1;
    for (const kv of kvs) {
      checkBounds(store, { ...bounds, key }, kv.key);
      bytes += kv.key.length + kv.value.length;
      if (!isLocalKey(kv.key)) yield kv;
    }
    const last = kvs.at(-1);
    counted ??= page.count;
    listed += kvs.length;
    if (!more || last === undefined) {
      // Other implementations of etcd's API may end a list early, without an error.
      if (revision === 0n || !(listed < counted)) return;
      throw new ConfigError(`${store.endpoint.address} counts ${counted} keys, but lists ${listed}`);
    }
    key = Buffer.concat([last.key, AFTER]);
    const growth = Math.min(PAGE_BYTES / bytes, PAGE_MS / tookMs);
    limit = Math.max(1, Math.min(PAGE_KEYS_MAX, 4 * limit, Math.floor(growth * kvs.length)));
  }
}

/** null: there is none. */
export const firstKey = async (store: StoreClient, bounds: KeyBounds): Promise<Buffer | null> =>
  (await keysOf(store, bounds, 0n).next()).value?.key ?? null;

/** A key as the two stores have it; null: it does not exist there. */
export type SourceAndTarget = readonly [source: KeyValue | null, target: KeyValue | null];

/** The keys of both stores side by side, in order. */
export async function* pairs(
  source: AsyncIterator<KeyValue, void>,
  target: AsyncIterator<KeyValue, void>,
): AsyncGenerator<SourceAndTarget, void> {
  const next = async (from: AsyncIterator<KeyValue, void>): Promise<KeyValue | null> =>
    (await from.next()).value ?? null;
  let [ours, theirs] = await Promise.all([next(source), next(target)]);
  while (ours !== null || theirs !== null) {
    const order = ours === null ? 1 : theirs === null ? -1 : Buffer.compare(ours.key, theirs.key);
    yield [order <= 0 ? ours : null, order >= 0 ? theirs : null];
    if (order <= 0) ours = await next(source);
    if (order >= 0) theirs = await next(target);
  }
}
