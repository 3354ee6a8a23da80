/** What the API needs of a replica. Every method throws or rejects with `EtcdError`. */
import type { Auth } from '../kv/auth/auth.ts';
import type { EtcdError } from '../base/errors.ts';
import type { Backup } from '../kv/backup/backup.ts';
import type { Leases } from '../kv/lease/types.ts';
import type { Alarm } from '../store/alarms.ts';
import type { ListedMember } from '../store/members.ts';
import type { Kv } from '../kv/txn/types.ts';
import type { WatchHub } from '../kv/watch/types.ts';

export interface Backend {
  readonly kv: Kv;
  /** --max-txn-ops, with which the bounds for decoding a transaction grow. Absent: the default. */
  readonly txnOps?: number;
  readonly watch: WatchHub;
  readonly leases: Leases;
  /**
   * Resolves when this replica holds what other replicas have acknowledged; null: there is nothing to wait
   * for. `kv` does so by itself. Absent: there are no other replicas.
   */
  readonly readBarrier?: () => Promise<void> | null;
  /** Reads leases or alarms, and resolves when what was read is durable. */
  readonly readDurable: <T>(read: () => T | Promise<T>) => Promise<T>;
  readonly auth: Auth;
  readonly cluster: ClusterOperations;
  readonly maintenance: MaintenanceOperations;
  readonly serving: Serving;
  /** Whether /readyz is to fail although the replica serves. Absent: never. */
  readonly isWithdrawn?: () => boolean;
  /** Absent or null: the replica is in no group, and is its own leader. */
  readonly group?: GroupOperations | null;
  /** Absent: the store cannot be a witness. */
  readonly reportHistory?: () => Promise<HistoryReport>;
}

/** What a group must know of the store that is its witness: why it merges writes, or which history it has. */
export type HistoryReport =
  | { readonly merges: string }
  | {
      /** It changes whenever acknowledged writes may have been lost. */
      readonly id: string;
      /** It changes when the data directory of a single replica is copied; '' if there are several members. */
      readonly directory: string;
    };

export interface GroupOperations {
  /** The member id of the primary; 0 if there is none. */
  readonly leader: bigint;
  readonly term: number;
  /** Raft's index; null in a merging group. */
  readonly index: number | null;
  readonly isLearner: boolean;
  /** Why linearizable reads are not served; null if they are. */
  readonly readProblem: string | null;
  /** Set while this replica reaches no majority of its group. It may serve all the same. */
  readonly majorityProblem: string | null;
  /** Resolves with why no quorum answers now, or with null. A merging group returns null. */
  askQuorum(): Promise<string | null> | null;
  moveLeader(id: bigint): Promise<void>;
}

/** The members. Listing them does not wait for other replicas; changes need the consent of a majority. */
export interface ClusterOperations {
  readonly clusterId: bigint;
  /** The id of this replica. */
  readonly memberId: bigint;
  /** @param linearizable the client asks for the newest configuration; a replica returns the one it has */
  members(linearizable: boolean): readonly ListedMember[] | Promise<readonly ListedMember[]>;
  add(
    peerURLs: readonly string[],
    isLearner: boolean,
  ): Promise<{ member: ListedMember; members: readonly ListedMember[] }>;
  remove(id: bigint): Promise<readonly ListedMember[]>;
  update(id: bigint, peerURLs: readonly string[]): Promise<readonly ListedMember[]>;
  promote(id: bigint): Promise<readonly ListedMember[]>;
}

export interface MaintenanceOperations {
  /** The visible revision, for the headers of responses that have none of their own. */
  revision(): number;
  /** That of the leases and alarms. It is ahead of the visible one while writes wait for the disk. */
  appliedRevision(): number;
  alarms(): readonly Alarm[];
  /** Why the disk takes no writes that add data; null if it does. */
  diskProblem(): string | null;
  /** Returns the alarm, even if it was active before. */
  activate(alarm: Alarm): Promise<Alarm | null>;
  /** Returns the alarm; null if it was not active. */
  deactivate(alarm: Alarm): Promise<Alarm | null>;
  /** Bytes on disk, the part of them in use, and the quota. */
  status(): { readonly dbSize: number; readonly dbSizeInUse: number; readonly dbSizeQuota: number };
  /** Returns free space to the file system. @returns how many files could not be rewritten */
  defragment(): Promise<number>;
  hash(): Promise<{ hash: number; revision: number }>;
  /** @param revision 0: the current one. `compactRevision` is -1 if there was no compaction */
  hashKv(revision: number): Promise<{ hash: number; compactRevision: number; hashRevision: number }>;
  /**
   * All keys and leases in the format of etcd's snapshots, but for the hash at the end.
   * @param onStalled called if the next chunk is not asked for in time
   */
  snapshot(onStalled?: () => void): Promise<Backup>;
}

/**
 * Whether the replica serves. While it does not, every call except health and reflection gets the refusal.
 */
export interface Serving {
  refusal(): EtcdError | null;
  /** Calls `fn` after each change. Returns a function that removes the listener. */
  onChange(fn: () => void): () => void;
}
