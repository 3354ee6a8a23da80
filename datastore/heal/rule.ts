/** What a rule of the heal is given, and what it may decide. healer.ts runs the rules. */
import type { DecodedObject } from '../merge/codec/codec.ts';
import type { Key, LogRecord } from '../replica/types.ts';

/** A change of a peer that was out of reach a moment ago, before any watcher has seen it. */
export interface Arrival {
  readonly key: Key;
  /** The key without the merge prefix, for example `pods/default/web-0`. */
  readonly path: string;
  readonly record: LogRecord;
  /** What this replica shows so far; null if the object does not exist. */
  readonly shown: DecodedObject | null;
  /** What it would show next: the peer's version, merged with concurrent ones; null for a deletion. */
  readonly arrived: DecodedObject | null;
  /** Whether `shown` was written on this side, and the peer did not know it. */
  readonly wasUnseen: boolean;
}

/** What this replica shows instead, and then writes for the others. */
export interface Amendment {
  readonly object: DecodedObject | null;
  /** For the list of conflicts: the decision that is undone, if a person might miss it. */
  readonly takenBack?: string;
  /**
   * Asked when all changes that came with this one are applied, because they come in no useful order. If the
   * answer is false, the peer's version stands after all.
   */
  readonly stillHolds?: () => boolean;
}

export interface HealRule {
  /** The paths that it looks at begin with this, for example `pods/`. */
  readonly resource: string;
  /** Must not write. @returns null to let the change pass */
  amend?(arrival: Arrival): Amendment | null;
  /** Called with each path that such a peer has changed, when all its changes are applied. It may write. */
  review?(path: string): void;
}

/** The Kubernetes objects of the store by path, including changes that are not visible yet. */
export interface Objects {
  /** @returns null if the key does not exist or cannot be decoded */
  get(path: string): DecodedObject | null;
  has(path: string): boolean;
  /** The paths that begin with a prefix. */
  list(prefix: string): string[];
  /** Only for `review`. @param object null deletes it */
  write(path: string, object: DecodedObject | null): void;
}
