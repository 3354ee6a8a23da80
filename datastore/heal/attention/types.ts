/**
 * A *suspicion* is raised when a reconnection may have done harm. It is replicated, and says only what
 * happened. Whether a person is needed is a question about the present objects, which each replica answers
 * again and again: the answer is a *finding*. So the alarm ends by itself when its cause is gone.
 */
import type { Clock } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import type { Keyspace } from '../../kv/keyspace/keyspace.ts';
import type { Key, LogId, Stamp, Write } from '../../replication/types.ts';

export interface ReportPorts {
  /** Its timers fire between the changes of the keyspace. */
  readonly clock: Clock;
  readonly log: Logger;
  readonly keyspace: Keyspace;
  readonly slot: number;
  ownLog(): LogId;
  /** Whether another member is in this replica's group, whose primary finishes what any of them began. */
  isInGroup?(slot: number): boolean;
  mayWrite(): boolean;
  commit(writes: readonly Write[]): void;
  /** Whether all members hold a write. Then everything that they wrote before is here. */
  isStable(stamp: Stamp): boolean;
  /** Lists an object that ends with its namespace as a lost write. */
  keepEnded(key: Key, value: Uint8Array, written: Stamp): void;
}

/** As JSON, it is the value of a system key. Replicas ignore types that they do not know. */
export interface Suspicion<Details = unknown> {
  readonly type: string;
  readonly key: Key;
  /** Tells apart the suspicions of one type and key. Replicas that see the same event give the same. */
  readonly cause: string;
  readonly details: Details;
  /** When it was raised, in ms since the epoch. */
  readonly timeMs: number;
  readonly dismissed?: true;
}

export type NewSuspicion<Details = unknown> = Omit<Suspicion<Details>, 'timeMs' | 'dismissed'>;

export interface Advice {
  /** The object that needs a person, if it is not that of the suspicion. */
  readonly key?: Key;
  readonly what: string;
  /** Lines that begin with "$ " are commands. */
  readonly cure: readonly string[];
}

export interface Finding extends Required<Advice> {
  readonly id: string;
  readonly type: string;
  readonly timeMs: number;
}
