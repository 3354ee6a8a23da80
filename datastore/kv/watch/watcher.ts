import type { IdMap } from '../../base/id-map.ts';
import type { KeyChange, KeyRange } from '../keyspace/types.ts';
import type { Key } from '../../replication/types.ts';
import type { WatchOutput } from './types.ts';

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
  /** Number of watchers that are synced or behind. */
  active: number;
  /** Those that are behind, the one that has waited longest first. */
  readonly behind: Set<Watcher>;
  /** While the output is full: how many changes the hub had seen when it noticed. Otherwise null. */
  blockedAtChange: number | null;
  readonly closed: boolean;
  close(): void;
  /** Answers a progress request that waits, unless a watcher is still behind. */
  answerProgress(): void;
}

/**
 *     synced     it gets new changes as they become visible
 *     behind     it gets them from history
 *     compacted  it was canceled, because the changes it needs next are compacted. As in etcd, its id
 *                stays in use until the client cancels it
 *     inactive   it has not started yet, or was canceled, or its stream is closed
 */
export type WatcherState = 'synced' | 'behind' | 'compacted' | 'inactive';

export interface Watcher {
  readonly id: bigint;
  readonly stream: HubStream;
  readonly start: Key;
  /** null: all keys from `start` on. undefined: the single key `start`. */
  readonly end: Key | null | undefined;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  /** As requested by the client; 0: from now on. */
  readonly startRevision: number;
  /** The watcher needs nothing below this revision. It is not raised while the watcher is synced. */
  next: number;
  /** A client that reconnects resumes at this revision or later. */
  resumesAt: number;
  state: WatcherState;
  /** It has received events since the last periodic progress message. */
  hadEvents: boolean;
}

export const rangeBytes = ({ start, end }: KeyRange | Watcher): number => start.length + (end?.length ?? 0);

/** Whether a key is in the watcher's range. */
export const covers = ({ start, end }: Watcher, key: Key): boolean =>
  end === undefined ? key === start : key >= start && (end === null || key < end);

/** Whether a change passes the watcher's filters. */
export const wants = (watcher: Watcher, change: KeyChange): boolean =>
  change.type === 'put' ? !watcher.noPut : !watcher.noDelete;
