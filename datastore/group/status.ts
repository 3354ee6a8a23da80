/** What a replica says about its group in `GET /admin/status`. */

/**
 * - `forming`: not all members of the store support groups yet, so this replica still has its own history.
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

export interface GroupStatus {
  readonly name: string;
  readonly role: GroupRole;
  /** The name of the primary; null while there is none. */
  readonly primary: string | null;
  /** Grows with every election. */
  readonly term: number;
  /** This replica included. */
  readonly members: readonly GroupMemberStatus[];
  /** Whether another part of the group has a primary of its own, or may have one and outnumber this part. */
  readonly split: boolean;
}
