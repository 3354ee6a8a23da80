/** Options, identity and figures of a store. */
import type { DamagedError } from '../disk/journal/errors.ts';
import type { JournalSizes } from '../disk/journal/sizes.ts';
import type { ConflictListener } from '../kv/keyspace/conflict.ts';
import type { JournalObserver } from '../disk/journal/types.ts';
import type { MergerOptions } from '../merge/merger.ts';
import type { SavedMembership } from '../replication/membership/saved-membership.ts';
import type { LogLayout } from '../replication/log/segment.ts';
import type { LogId } from '../replication/types.ts';
import type { WatchOptions } from '../kv/watch/hub.ts';
import type { AutoCompactionOptions } from './auto-compaction.ts';
import type { Discard } from './tails.ts';
import type { MemberInfo } from './members.ts';

export interface StoreOptions {
  readonly dataDir: string;
  /**
   * Determines the identity of this replica from what its disk has: the membership, and the log that it
   * writes. Rejects if the replica cannot be a member.
   */
  readonly identify?: (saved: SavedMembership | null, recovered: LogId | null) => Promise<Identified>;
  /** Without `identify`: the cluster, this replica, and all initial members. */
  readonly clusterId?: bigint;
  readonly self?: MemberInfo;
  readonly members?: readonly MemberInfo[];
  /** The secret that a replica must present to join. */
  readonly token?: string;
  /** The id for a new member with these URLs. */
  readonly idOf?: (peerURLs: readonly string[]) => bigint;
  /** Count revisions up by one, as etcd does, until a second member joins. */
  readonly sequentialRevisions: boolean;
  /** Prefixes of further keys, besides `compact_rev_key`, that are never replicated. */
  readonly localKeys: readonly string[];
  /** --group. Absent or empty: the replica has a history of its own. */
  readonly group?: string;
  /** --without-quorum=stop: a new group then serves nothing before it has a quorum, and counts by 1. */
  readonly asksForQuorum?: boolean;
  /** What the last run has found it must discard. */
  readonly discard?: Discard | undefined;
  /** The flags that all members of the group must share, as on a command line. */
  readonly groupFlags?: string;
  /** Negative: no quota. */
  readonly quotaBytes: number;
  /** Memory for deletions that are kept for a missing member. Absent: no limit. */
  readonly deletionBytes?: number | undefined;
  readonly txnOps: number;
  /** --max-request-bytes. */
  readonly requestBytes?: number;
  /** The longest key that a client may put. Absent: the default of --max-key-bytes. */
  readonly keyBytes?: number;
  readonly watch: WatchOptions;
  readonly autoCompaction: AutoCompactionOptions;
  /** How long nothing has been heard of the replica with this slot. Absent: there are no other replicas. */
  readonly awayMs?: (slot: number) => number;
  /** See `LeasePorts.catchUpMs`. */
  readonly catchUpMs?: () => number;
  /**
   * Called with the clock of this replica's log when a write is durable here. Resolves when the write may be
   * acknowledged to the client.
   */
  readonly acknowledged?: (clock: number) => Promise<void>;
  readonly onConflict?: ConflictListener;
  /** How concurrent versions of objects merge. Null or absent: the write with the higher stamp wins. */
  readonly merging?: MergerOptions | null;
  /** --merge-prefix. Written bytes are counted by the resources under it, whether or not objects merge. */
  readonly mergePrefix?: string;
  readonly journalObserver?: JournalObserver;
  /** Sizes of journal files. Tests make them small. */
  readonly journalSizes?: Partial<JournalSizes>;
  /** The size of the cache of records. Tests make it small. */
  readonly cacheBytes?: number;
  /** Sizes of segments and their pieces. Tests make them small. */
  readonly logLayout?: LogLayout;
  /** Called when a record is first found damaged. The store goes on, and reads of that record fail. */
  readonly onDamage?: (error: DamagedError) => void;
  /** Called when the disk fails or an invariant is broken. The process must end. */
  readonly onFatal?: (error: unknown) => void;
}

/** The identity of a replica, and the membership that it starts with. */
export interface Identified {
  readonly self: MemberInfo;
  readonly membership: SavedMembership;
  /** The incarnation of the first log, if the disk has none yet. */
  readonly incarnation: number;
}

/** Figures for status and metrics. */
export interface StoreStats {
  /** Logical size of the store, which the quota limits. */
  readonly usedBytes: number;
  readonly diskBytes: number;
  readonly keys: number;
  readonly leases: number;
  readonly revision: number;
  readonly compactedRevision: number;
}
