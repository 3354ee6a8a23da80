/**
 * Requests and responses of the KV service, independent of protobuf: keys as `Key`, revisions as numbers, ids
 * as bigint.
 */
import type { EtcdError } from '../../base/errors.ts';
import type { TimeSlices } from '../../host/time-slices.ts';
import type { RevisionKind } from '../../replication/commit/revisions.ts';
import type { WriteQueue } from '../../replication/commit/write-queue.ts';
import type { Key, Write } from '../../replication/types.ts';
import type { KeyValue, KeyRange } from '../keyspace/types.ts';

export const SortTarget = { KEY: 0, VERSION: 1, CREATE: 2, MOD: 3, VALUE: 4 } as const;
export type SortTarget = (typeof SortTarget)[keyof typeof SortTarget];
export const SortOrder = { NONE: 0, ASCEND: 1, DESCEND: 2 } as const;
export type SortOrder = (typeof SortOrder)[keyof typeof SortOrder];

export interface RangeRequest {
  readonly range: KeyRange;
  readonly limit: number;
  readonly revision: number;
  readonly sortOrder: number;
  readonly sortTarget: number;
  readonly serializable: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}
export interface RangeResult {
  readonly type: 'range';
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
  readonly count: number;
  /** The encoder must leave out values and leases. */
  readonly keysOnly: boolean;
}

export interface PutRequest {
  readonly key: Key;
  readonly value: Uint8Array;
  readonly lease: bigint;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}
export interface PutResult {
  readonly type: 'put';
  readonly revision: number;
  readonly prevKv: KeyValue | null;
}

export interface DeleteRangeRequest {
  readonly range: KeyRange;
  readonly prevKv: boolean;
}
export interface DeleteRangeResult {
  readonly type: 'delete';
  readonly revision: number;
  readonly deleted: number;
  readonly prevKvs: readonly KeyValue[];
}

export type CompareTarget = 'version' | 'create' | 'mod' | 'value' | 'lease';
export interface Compare {
  readonly range: KeyRange;
  readonly result: 'equal' | 'greater' | 'less' | 'notEqual';
  readonly target: CompareTarget;
  readonly number: number;
  readonly lease: bigint;
  readonly value: Uint8Array;
}
export type RequestOp =
  | { readonly type: 'range'; readonly request: RangeRequest }
  | { readonly type: 'put'; readonly request: PutRequest }
  | { readonly type: 'delete'; readonly request: DeleteRangeRequest }
  | { readonly type: 'txn'; readonly request: TxnRequest }
  /** An operation without a request. As in etcd, validation refuses it in its turn. */
  | { readonly type: 'empty' };
export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}
export interface TxnResult {
  readonly type: 'txn';
  /** 0 in a nested transaction, since etcd leaves those headers empty. */
  readonly revision: number;
  readonly succeeded: boolean;
  readonly responses: readonly (RangeResult | PutResult | DeleteRangeResult | TxnResult)[];
}

/** Checks once more whether a client may do something, because it has waited. Throws if not. */
export type Recheck = () => void;

/** Told how many more keys a request has in memory, or how many fewer. Throws to end the request. */
export type OnCollected = (keys: number) => void;

/**
 * The KV service of one replica. All methods fail with `EtcdError`, and a failed request has changed nothing.
 * The promise of a write resolves when the write is on stable storage and visible.
 * @param recheck called before a request that has waited for other replicas is executed
 */
export interface Kv {
  /** Reads at the visible revision or the requested one. */
  range(request: RangeRequest): RangeResult;
  /** As `range`. What takes long is done in slices between other work, all at the same revision. */
  read(request: RangeRequest, recheck?: Recheck, collected?: OnCollected): RangeResult | Promise<RangeResult>;
  put(request: PutRequest, recheck?: Recheck): Promise<PutResult>;
  deleteRange(
    request: DeleteRangeRequest,
    recheck?: Recheck,
    collected?: OnCollected,
  ): Promise<DeleteRangeResult>;
  txn(request: TxnRequest, recheck?: Recheck, collected?: OnCollected): Promise<TxnResult>;
  /** @param physical wait until memory has been freed */
  compact(revision: number, physical: boolean): Promise<{ revision: number }>;
  /**
   * In a quorum group, a write resolves when it is durable here, and is visible only once a quorum holds it. The
   * group holds back the answers to clients. Other callers must wait for this before they act on an outcome.
   * @returns undefined if there is nothing to wait for
   */
  settled?(): Promise<void> | undefined;
}

/**
 * What transactions need from the replica. Calls take effect before they return; promises tell of durability.
 */
export interface Committer {
  /** The revision that the next write gets. */
  nextRevision(): number;
  /**
   * Applies writes as one revision; at least one must change a key. Resolves when they are durable and
   * visible.
   * @param local writes that are not replicated
   */
  write(writes: readonly Write[], local: readonly Write[]): Promise<void>;
  /** A request is evaluated and written in its turn, because a part of a change is no state to write on. */
  readonly queue: Pick<WriteQueue, 'enqueue' | 'evaluate'>;
  /** Resolves when everything applied so far is durable and visible. */
  flushed(): Promise<void>;
  /** With `--write-acks`: resolves when enough replicas hold all durable writes. @throws errTimeout */
  replicated?(): Promise<void> | undefined;
  /** Compacts up to a revision, which the caller has checked. Resolves when the compaction is durable. */
  compact(revision: number): Promise<void>;
  /**
   * Raises the current revision above a foreign one if it is not there yet. Resolves when that is durable and
   * visible.
   */
  advanceAbove(revision: number): Promise<void>;
  /** See `Kv.settled`. */
  settled?(): Promise<void> | undefined;
}

/** What a client's revision means at this replica: see `Revisions` in replication/. */
export interface RevisionPolicy {
  /** Whether revisions name the replica that issued them. */
  readonly striding: boolean;
  classify(revision: number): RevisionKind;
}

export interface KvOptions {
  readonly leaseExists: (id: bigint) => boolean;
  /** Keys that are never replicated. */
  readonly isLocal?: (key: Key) => boolean;
  /**
   * Throws if the replica refuses writes now (errNoSpace, errUnavailable).
   * @param bytes how much the request may add to the size of the store. With 0 it only deletes, which is
   *   still served when space is short
   */
  readonly checkWritable?: (bytes: number) => void;
  /** The error if there is no space for another replicated key, although there may be for updates. */
  readonly refusalOfNewKey?: () => EtcdError | null;
  /** The error if this put must wait for a reason of Kubernetes (heal/reconnection.ts). */
  readonly refusalOfPut?: (key: Key, value: Uint8Array) => EtcdError | null;
  /** The same for a transaction that deletes this key. */
  readonly refusalOfDelete?: (key: Key) => EtcdError | null;
  /** Runs reads of many keys; absent: everything is read at once. */
  readonly slices?: TimeSlices;
  /** A client's compaction is durable. */
  readonly onCompacted?: (revision: number) => void;
  /** --max-txn-ops. */
  readonly txnOps?: number;
  /** --max-request-bytes: a transaction can return two values of this size. */
  readonly requestBytes?: number | undefined;
  /** --max-key-bytes. */
  readonly keyBytes?: number | undefined;
}
