import type { IdMap } from '../base/id-map.ts';
import type { LargeSet } from '../base/large-set.ts';
import type { KeyChange, KeyRange } from '../keyspace/types.ts';
import type { Key } from '../replica/types.ts';
import type { WatchOutput } from './types.ts';

/** All watchers of the same range. The changes of a batch are grouped once for all of them. */
export interface WatchedRange {
  start: Key;
  end: Key | null;
  /** The range is the single key `start`. */
  readonly singleKey: boolean;
  readonly watchers: LargeSet<Watcher>;
  /** The range's changes in the batch that is being delivered; null: no batch is. */
  changes: KeyChange[] | null;
}

/** The changes of one `events` message: all changes of one or more revisions. */
export interface EventBatch {
  readonly changes: readonly KeyChange[];
  /** The watcher has received everything up to this revision when it has received the message. */
  readonly revision: number;
  /** The approximate size of the message. */
  readonly bytes: number;
}

/** A watch stream as the hub sees it. What is not `readonly` is maintained by the hub. */
export interface HubStream {
  readonly output: WatchOutput;
  readonly watchers: IdMap<Watcher>;
  /** Number of watchers that have started and are not canceled; */
  active: number;
  /** … and of those that are not synced. */
  lagging: number;
  /** The output is full: nothing is sent until it has drained. */
  blocked: boolean;
  /** Watchers in state `blocked`. */
  readonly held: LargeSet<Watcher>;
  /** The number of changes that the hub had seen when the stream was blocked; for the metric. */
  blockedAtChange: number;
  readonly closed: boolean;
  close(): void;
  /** Called by the hub when the watchers may have received everything visible. */
  caughtUp(): void;
  sendEvents(watcher: Watcher, batches: readonly EventBatch[]): void;
}

/**
 * How a watcher gets its events:
 *
 *     synced     it gets new changes as they become visible, in the pass of its stream
 *     waiting    it is behind, and waits for the next pass over history
 *     catching   it is behind, and gets the changes that the current pass over history reads
 *     blocked    it gets nothing, because its stream's output is full
 *     compacted  it was canceled, because the changes it needs next are compacted. As in etcd, its id
 *                stays in use until the client cancels it
 *     inactive   it has not started yet, or was canceled, or its stream is closed
 *
 * A new watcher is synced if it starts at the present, and waits if it starts in the past.
 */
export type WatcherState = 'synced' | 'waiting' | 'catching' | 'blocked' | 'compacted' | 'inactive';

export interface Watcher {
  readonly id: bigint;
  readonly stream: HubStream;
  start: Key;
  /** null: all keys from `start` on. undefined: the single key `start`. */
  end: Key | null | undefined;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  /** As requested by the client; 0: from now on. */
  readonly startRevision: number;
  /**
   * The watcher has received everything below this revision. While it is in a pass it may have received more:
   * then the position of the pass counts, too.
   */
  next: number;
  state: WatcherState;
  /** Its entry in a `WatcherIndex`, while it is in one. */
  watchedRange: WatchedRange | null;
  /** It has received events since the last periodic progress message. */
  hadEvents: boolean;
}

export const rangeBytes = ({ start, end }: KeyRange | Watcher): number => start.length + (end?.length ?? 0);

/**
 * Frees the keys of a removed watcher or range, because they no longer count for the client. The object
 * itself may stay in memory: a stalled pass may refer to the range, and a pending start to the watcher.
 */
export function releaseKeys(removed: Watcher | WatchedRange): void {
  removed.start = removed.end = '';
}

/** Whether a key is in the watcher's range. */
export function covers(watcher: Watcher, key: Key): boolean {
  if (watcher.end === undefined) return key === watcher.start;
  return key >= watcher.start && (watcher.end === null || key < watcher.end);
}

/** Whether a key is in a watched range. */
export const contains = ({ start, end, singleKey }: WatchedRange, key: Key): boolean =>
  singleKey ? key === start : key >= start && (end === null || key < end);

/** Whether a change passes the watcher's filters. */
export const wants = (watcher: Watcher, change: KeyChange): boolean =>
  change.type === 'put' ? !watcher.noPut : !watcher.noDelete;
