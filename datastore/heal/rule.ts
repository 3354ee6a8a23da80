/** What a rule of the heal is given, and what it may decide. healer.ts runs the rules. */
import type { DecodedObject } from '../merge/codec/codec.ts';
import type { Stamp } from '../replication/types.ts';
import type { Authorship } from './absences.ts';

/** A change of a peer, before any watcher has seen it. */
export interface Arrival {
  /** The key without the merge prefix, for example `pods/default/web-0`. */
  readonly path: string;
  readonly record: Authorship;
  /** What this replica shows so far; null if the object does not exist. */
  readonly shown: DecodedObject | null;
  /** What it would show next: the peer's version, merged with concurrent ones; null for a deletion. */
  readonly arrived: DecodedObject | null;
  /** Whether `shown` was written on this side, and the peer did not know it. */
  readonly wasUnseen: boolean;
  /** If the key has siblings: those that are objects, including the ones that lose. */
  readonly versions: () => readonly DecodedObject[];
  /** Set if the change is not being applied yet; see `HealRule.runsEarly`. */
  readonly early: EarlyRun | null;
}

/** It is kept for each of thousands of changes, so it must not refer to a decoded object. */
export type Assumption = (record: Authorship, path: string) => boolean;

export interface EarlyRun {
  /** Has all rules run again when the change is applied. */
  postpone(): null;
  /** The same, unless the assumption holds then. */
  assume(assumption: Assumption): void;
}

/** What this replica shows instead, and then writes for the others. */
export interface Amendment {
  readonly object: DecodedObject | null;
  /** For the list of conflicts: the decision that is undone, if a person might miss it. */
  readonly takenBack?: string;
  /**
   * Asked when all changes that came with this one are applied, because they come in no useful order. If the
   * answer is false, the peer's version stands after all. It is given the amended object.
   */
  readonly stillHolds?: (object: DecodedObject | null) => boolean;
  /** Asked after that: whether a person may have asked for what is taken back. No controller repeats that. */
  readonly byPerson?: (object: DecodedObject | null) => boolean;
}

export interface HealRule {
  /** The paths that it looks at begin with this, for example `pods/`. */
  readonly resource: string;
  /**
   * Which changes it is given. `absence`, the default: those of a peer that was out of reach a moment ago.
   * `conflict`: those that are merged with a concurrent write, however short the cut or slow the link.
   */
  readonly when?: 'absence' | 'conflict' | 'either';
  /**
   * Whether `amend` may get an update of a sync batch while clients still write. Both objects exist then, and
   * `wasUnseen` is not known. The rule must use `Arrival.early` before it notes anything, or reads anything but
   * the objects. A change that no rule postpones is not reviewed.
   */
  readonly runsEarly?: boolean;
  /** Must not write. @returns null to let the change pass */
  amend?(arrival: Arrival): Amendment | null;
  /** Called with the path of each such change, when all that came with it are applied. It may write. */
  review?(path: string): void;
  /** Called when a reconnection begins: forgets the last one. */
  reset?(): void;
}

/** About the write of a client. null: it passes. */
export type Verdict = null | 'wait' | { readonly refused: string };

/** Reports a running pod that ends because of the merge. */
export type PodEnded = (path: string, why: string) => void;

/** Calls a function that writes an object, as soon as that is allowed. */
export type WriteLater = (path: string, write: () => void) => void;

/** The Kubernetes objects of the store by path, including changes that are not visible yet. */
export interface Objects {
  /** @returns null if the key does not exist or cannot be decoded */
  get(path: string): DecodedObject | null;
  has(path: string): boolean;
  /** The paths that begin with a prefix. @param containing a text that their values must have somewhere */
  list(prefix: string, containing?: string): string[];
  /** At most `count` paths in their order, from this one on. */
  page(from: string, count: number): string[];
  /** The stored bytes as Latin-1, to search them without decoding; '' if there are none. */
  text(path: string): string;
  /** The mod revision; 0 if the key does not exist. */
  revisionOf(path: string): number;
  /** Of the newest write. */
  stampOf(path: string): Stamp | null;
  /** Whether it has concurrent writes. */
  hasConflict(path: string): boolean;
  /** Whether `writerOf` is this replica. */
  isWrittenHere(path: string): boolean;
  /** The slot at which the object was created; null if that is not known. */
  creatorOf(path: string): number | null;
  /** The slot at which the version that is shown was written; null if it is a merge, or there is none. */
  writerOf(path: string): number | null;
  /** Only for `review`. @param object null deletes it */
  write(path: string, object: DecodedObject | null): void;
}
