import type { KeyChange } from '../keyspace/types.ts';
import { valueLengthOf } from '../keyspace/version.ts';
import { wants } from './watcher.ts';
import type { EventBatch, WatchedRange, Watcher } from './watcher.ts';

/** How `deliver` reaches the watchers. */
export interface Recipients {
  /** Whether the watcher can be sent to now. If not, it gets the changes later, from history. */
  admit(watcher: Watcher): boolean;
  send(watcher: Watcher, batches: readonly EventBatch[]): void;
}

/** A step sends small messages to this many watchers, … */
const WATCHERS_PER_STEP = 16;
/** … of at most this many changes and bytes. A larger message is a step by itself. */
const SMALL_CHANGES = 16;
const SMALL_BYTES = 65_536;
/** One revision may have millions of changes. */
const CHANGES_MEASURED_PER_STEP = 4_096;

/**
 * Sends the changes of a range to its watchers, in steps. Watchers may come and go between them. Those with
 * the same filters get the same arrays, so that the api can encode an event once for all of them.
 * @param revision the last revision that the changes cover
 * @param messageBytes maximum size of a message, as `eventBatches` has it
 * @param visited counts the watchers of all ranges that contain these changes
 */
export function* deliver(
  range: WatchedRange,
  changes: readonly KeyChange[],
  revision: number,
  messageBytes: number,
  recipients: Recipients,
  visited: { watchers: number },
): Generator<undefined, void> {
  const byFilters: (readonly EventBatch[] | undefined)[] = [];
  const first = changes[0];
  if (first === undefined) throw new Error('watched range has an empty list of changes');
  const isSmall = changes.length <= SMALL_CHANGES && bytesOfAll(changes) <= SMALL_BYTES;
  for (const watcher of range.watchers) {
    // It has joined since the changes were read.
    if (watcher.next > revision) continue;
    const startsWithin = watcher.next > first.revision;
    let batches = startsWithin ? undefined : byFilters[filtersOf(watcher)];
    if (batches === undefined) {
      batches = yield* eventBatches(changes, watcher, revision, messageBytes);
      if (!startsWithin) byFilters[filtersOf(watcher)] = batches;
      // It may have left meanwhile, and may even be back with these changes.
      if (!range.watchers.has(watcher) || watcher.next > revision) continue;
    }
    const receives = batches.length > 0 && recipients.admit(watcher);
    if (receives) {
      watcher.next = revision + 1;
      recipients.send(watcher, batches);
    }
    // Watchers that receive nothing count too: their changes may have been filtered one by one.
    if (++visited.watchers % WATCHERS_PER_STEP === 0 || (!isSmall && (receives || startsWithin))) yield;
  }
}

const filtersOf = (watcher: Watcher): number =>
  (watcher.noPut ? 1 : 0) + (watcher.noDelete ? 2 : 0) + (watcher.prevKv ? 4 : 0);

/**
 * The changes that a watcher wants, in messages of about `messageBytes` at most. The changes of one revision
 * are always in one message, however large it gets. Empty: the watcher wants none.
 */
export function* eventBatches(
  changes: readonly KeyChange[],
  watcher: Watcher,
  revision: number,
  messageBytes: number,
): Generator<undefined, readonly EventBatch[]> {
  const { next } = watcher;
  let wanted = changes;
  if (watcher.noPut || watcher.noDelete || next > (changes[0]?.revision ?? 0)) {
    const passed: KeyChange[] = [];
    for (let at = 0; at < changes.length; at += CHANGES_MEASURED_PER_STEP) {
      if (at > 0) yield;
      const part = changes.slice(at, at + CHANGES_MEASURED_PER_STEP);
      passed.push(...part.filter((change) => change.revision >= next && wants(watcher, change)));
    }
    wanted = passed;
  }
  if (wanted.length === 0) return [];

  const batches: EventBatch[] = [];
  let from = 0;
  let bytes = 0;
  let previous = 0;
  for (let i = 0; i < wanted.length; i++) {
    const change = wanted[i] as KeyChange;
    const size = encodedBytes(change, watcher.prevKv);
    if (bytes + size > messageBytes && i > from && change.revision !== previous) {
      batches.push({ changes: wanted.slice(from, i), revision: previous, bytes });
      from = i;
      bytes = 0;
    }
    bytes += size;
    previous = change.revision;
    if ((i + 1) % CHANGES_MEASURED_PER_STEP === 0) yield;
  }
  batches.push({ changes: from === 0 ? wanted : wanted.slice(from), revision, bytes });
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
