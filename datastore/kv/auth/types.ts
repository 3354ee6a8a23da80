/** Users, roles and permissions, as etcd has them (server/auth). */
import type { Stamp } from '../../base/stamp.ts';
import type { Enqueue } from '../../replication/commit/write-queue.ts';
import type { Key, Write } from '../../replication/types.ts';

export type PermissionType = 'READ' | 'WRITE' | 'READWRITE';

/**
 * A permission for a key, or for a range of keys if `end` is not empty. '\0' as `end`: all keys from `key`
 * on.
 */
export interface Permission {
  readonly type: PermissionType;
  readonly key: Key;
  readonly end: Key;
}

/** The user that sends a request. */
export interface Identity {
  readonly user: string;
  /** The auth revision in a JWT, which is outdated after the next change of users. null: not a JWT. */
  readonly revision: number | null;
}

/** The user with full access, and its role. Authentication cannot be enabled without them. */
export const ROOT = 'root';

/** A change of users or roles that lost to another one, or of which this replica learns late. */
export interface AuthConflict {
  readonly key: Key;
  /**
   * `delete`: a removal won over a concurrent change. `last-writer`: the later of two changes won.
   * `disconnected`: another replica made the change while it was not connected to this one. Nothing was lost.
   */
  readonly rule: 'delete' | 'last-writer' | 'disconnected';
  readonly winner: Stamp | null;
  readonly loser: Stamp;
  /** What was lost, or has arrived, without passwords. */
  readonly value: Uint8Array;
}

/** The part of the system space that users and roles need (kv/keyspace/system.ts). */
export interface FactSpace {
  entries(): Iterable<[Key, Uint8Array]>;
  /** Calls the listener for each change. A null value is a deletion. */
  onChange(listener: (key: Key, value: Uint8Array | null) => void): void;
  /** The write that a key has its value from; null: none. */
  stampOf(key: Key): Stamp | null;
  /** Whether no write can appear any more whose author did not know this one (protocol rule 9). */
  isKnownToAll(stamp: Stamp): boolean;
}

/** The leases that have keys. */
export interface LeaseKeys {
  ids(): Iterable<bigint>;
  /** Must include keys that are attached during the iteration, or their permissions are not checked. */
  keysOf(id: bigint): Iterable<Key>;
}

/** What users and roles need from the replica. */
export interface AuthPorts {
  readonly space: FactSpace;
  readonly leases: LeaseKeys;
  /** @param bytes that a change adds @throws errNoSpace */
  checkQuota(bytes: number): void;
  /** The revision of the keys, with the writes that are not durable yet. */
  appliedRevision(): number;
  /** Resolves when the writes are durable. They take effect together, before any other write. */
  commit(writes: readonly Write[]): Promise<void>;
  readonly enqueue: Enqueue;
  /** While a sync batch is applied in part: resolves at its end. */
  partlyApplied(): Promise<void> | null;
  /**
   * Resolves when all connected members hold everything that was committed, or after some time.
   * @throws errTimeout if fewer replicas hold it than `--write-acks` requires
   */
  replicated(): Promise<void>;
  /** The slot of this replica. */
  slot(): number;
  /** The slots of the members that are not connected. */
  unreachable(): readonly number[];
  /** Names of the connected members whose version does not check permissions. */
  membersWithoutAuth(): readonly string[];
  report(conflict: AuthConflict): void;
}
