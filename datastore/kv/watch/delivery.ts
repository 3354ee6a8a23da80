/** Turns changes into the messages of their watchers. */
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import type { KeyChange, KeyValue } from '../keyspace/types.ts';
import { valueLengthOf } from '../keyspace/version.ts';
import type { ChangesByRange } from './watcher-index.ts';
import { wants, type EventBatch, type HubStream, type Watcher } from './watcher.ts';

/** How `deliver` reaches the watchers. */
export interface Recipients {
  isFull(stream: HubStream): boolean;
  send(watcher: Watcher, batches: readonly EventBatch[]): void;
}

const WATCHERS_PER_CLOCK_READING = 16;

/**
 * Sends the changes of each range to its watchers. Those with the same filters get the same arrays, so that
 * the api can encode an event once for all of them.
 * @param revision the last revision that the changes cover
 * @returns the watchers that have not got theirs, because their output is full or the time is over
 */
export function deliver(
  groups: ChangesByRange,
  revision: number,
  recipients: Recipients,
  clock: Pick<Clock, 'monotonicMs'>,
): Watcher[] {
  const missed: Watcher[] = [];
  const endMs = clock.monotonicMs() + limits.watch_fan_out_ms;
  let served = 0;
  let isOver = false;
  for (const [{ watchers }, changes] of groups) {
    const byFilters: (readonly EventBatch[] | undefined)[] = [];
    for (const watcher of watchers) {
      if (watcher.next > revision || watcher.stream.closed) continue;
      if (isOver || recipients.isFull(watcher.stream)) {
        missed.push(watcher);
        continue;
      }
      const batches =
        watcher.next > changes[0]!.revision
          ? eventBatches(changes, watcher, revision)
          : (byFilters[filtersOf(watcher)] ??= eventBatches(changes, watcher, revision));
      if (batches.length > 0) recipients.send(watcher, batches);
      isOver = ++served % WATCHERS_PER_CLOCK_READING === 0 && clock.monotonicMs() > endMs;
    }
  }
  return missed;
}

/** The values that the events for these watchers will contain. */
export function valuesOf(groups: ChangesByRange): KeyValue[] {
  const values: KeyValue[] = [];
  for (const [{ watchers }, changes] of groups) {
    let wantsPrev = false;
    for (const watcher of watchers) if ((wantsPrev = watcher.prevKv)) break;
    for (const { kv, prev } of changes) {
      values.push(kv);
      if (wantsPrev && prev !== null) values.push(prev);
    }
  }
  return values;
}

const filtersOf = (watcher: Watcher): number =>
  (watcher.noPut ? 1 : 0) + (watcher.noDelete ? 2 : 0) + (watcher.prevKv ? 4 : 0);

/**
 * The changes that a watcher wants, in messages of about `watch_message_bytes` at most. The changes of one
 * revision are always in one message, however large it gets. Empty: the watcher wants none.
 */
function eventBatches(changes: readonly KeyChange[], watcher: Watcher, revision: number): EventBatch[] {
  const batches: EventBatch[] = [];
  let wanted: KeyChange[] = [];
  let bytes = 0;
  let previous = 0;
  for (const change of changes) {
    if (change.revision < watcher.next || !wants(watcher, change)) continue;
    const size = encodedBytes(change, watcher.prevKv);
    if (bytes + size > limits.watch_message_bytes && wanted.length > 0 && change.revision !== previous) {
      batches.push({ changes: wanted, revision: previous, bytes });
      wanted = [];
      bytes = 0;
    }
    wanted.push(change);
    bytes += size;
    previous = change.revision;
  }
  if (wanted.length > 0) batches.push({ changes: wanted, revision, bytes });
  return batches;
}

/** The approximate size of the events of these changes, with their previous values. */
export const bytesOfAll = (changes: readonly KeyChange[]): number =>
  changes.reduce((sum, change) => sum + encodedBytes(change, true), 0);

/** The approximate size of an encoded change. */
export const encodedBytes = ({ kv, prev }: KeyChange, prevKv: boolean): number =>
  64 +
  kv.key.length +
  valueLengthOf(kv) +
  (prevKv && prev !== null ? 64 + prev.key.length + valueLengthOf(prev) : 0);
