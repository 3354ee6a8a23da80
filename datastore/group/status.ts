/** What a replica says about its group in `GET /admin/status`. */

/**
 * - `forming`: the replica is starting: it verifies its disk, or fetches the store's data.
 * - `electing`: there is no primary in reach. Calls wait.
 * - `copying`: it has a primary, but not that primary's history yet.
 * - `relaying`: it reaches the primary only through a follower.
 */
export type GroupRole = 'forming' | 'electing' | 'copying' | 'relaying' | 'follower' | 'primary';

export interface GroupMemberStatus {
  readonly name: string;
  /** Whether it has been heard within the election timeout. */
  readonly inReach: boolean;
  /** null unless it is in reach. */
  readonly role: GroupRole | null;
}

export type GroupKind = 'merging' | 'quorum';

export interface GroupStatus {
  readonly name: string;
  readonly role: GroupRole;
  /** The name of the primary; null while there is none. */
  readonly primary: string | null;
  /** Grows with every election. */
  readonly term: number;
  /** This replica included. */
  readonly members: readonly GroupMemberStatus[];
  /** Whether a member has fallen silent without saying that it stops, and so may be serving by itself. */
  readonly split: boolean;
  /** Whether the members in reach are a majority of the group. Missing from 0.6.0. */
  readonly hasMajority?: boolean;
  /** Missing up to 0.7.0, where every group merges. */
  readonly kind?: GroupKind;
  /** The names of the members that vote. Only in a quorum group, where `hasMajority` counts these. */
  readonly voters?: readonly string[];
  /** Only at a member with `--witness`, or in a group that still has one. Not at a third member. */
  readonly witness?: WitnessStatus;
}

export interface WitnessStatus {
  /** The store and the key. */
  readonly description: string;
  /** Whether this member's last call of the witness has succeeded. */
  readonly inReach: boolean;
  /** The names of the members that may go on alone, as this member has last read them. */
  readonly inSync: readonly string[];
  /** Why the next fault would stop the group, as a sentence; null if either voter may fail. */
  readonly problem: string | null;
}

/** A period in which a member was the primary without a majority. Times are ISO 8601, by that member's clock. */
export interface SplitStatus {
  readonly group: string;
  readonly member: string;
  readonly from: string;
  readonly to: string;
  /** False while the period lasts, or if a crash has ended it. Then it has lasted at least until `to`. */
  readonly ended: boolean;
  /** The members that may have served at the same time. Empty if all absent members had stopped in order. */
  readonly missing: readonly string[];
}
