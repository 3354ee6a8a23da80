import {
  EtcdError,
  errCompacted,
  errFutureRev,
  errKeyNotFound,
  errLeaseNotFound,
  errTooManyKeys,
} from '../../base/errors.ts';
import { runAtOnce, type TimeSlices } from '../../host/time-slices.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { KeyValue, RangeRead } from '../keyspace/types.ts';
import { limits } from '../../base/limits.ts';
import { Space, type Key, type Write } from '../../replication/types.ts';
import { Evaluation, type EvaluationPorts } from './evaluation.ts';
import { asksForPredecessor, assembleRange, readForSort, readLimit } from './range.ts';
import {
  SortTarget,
  type Committer,
  type DeleteRangeRequest,
  type DeleteRangeResult,
  type Kv,
  type KvOptions,
  type OnCollected,
  type PutRequest,
  type PutResult,
  type RangeRequest,
  type RangeResult,
  type Recheck,
  type RevisionPolicy,
  type TxnRequest,
  type TxnResult,
} from './types.ts';
import {
  addedBytes,
  isReadOnly,
  lowestRevision,
  putBytes,
  validateDelete,
  validatePut,
  validateRange,
  validateTxn,
  type RequestLimits,
} from './validate.ts';

const NONE: readonly Write[] = [];

/**
 * The client has named a revision that another replica issued. It gets ErrCompacted, on which clients list
 * again. When `answerAfter` resolves, the current revision is above the client's, so that the client never
 * sees revisions go back.
 */
export class ForeignRevisionError extends EtcdError {
  declare readonly answerAfter: Promise<void>;

  constructor(answerAfter: Promise<void>) {
    const compacted = errCompacted();
    super(compacted.code, compacted.message, answerAfter);
    answerAfter.catch(() => {}); // `answerWith` handles a rejection, but perhaps later
  }
}

/**
 * The KV service of one replica, with etcd's semantics. Requests that may write are evaluated one by one
 * against the applied state, and answered when everything they have read and written is durable. Requests
 * that only read use the visible state.
 *
 * A request that visits many keys is evaluated in time slices. Reads go on
 * meanwhile. If the request may write, other writes wait.
 */
export class LocalKv implements Kv {
  /** Keys that clients have put and deleted. */
  readonly stats = { puts: 0, deletes: 0 };
  readonly #keyspace: Keyspace;
  readonly #committer: Committer;
  readonly #policy: RevisionPolicy;
  readonly #leaseExists: (id: bigint) => boolean;
  readonly #isLocal: (key: Key) => boolean;
  readonly #checkWritable: (bytes: number) => void;
  readonly #refusalOfNewKey: () => EtcdError | null;
  readonly #refusalOfPut: (key: Key, value: Uint8Array) => EtcdError | null;
  readonly #requestLimits: RequestLimits;
  readonly #onCompacted: ((revision: number) => void) | undefined;
  readonly #slices: TimeSlices | undefined;
  readonly #evaluationPorts: EvaluationPorts;

  constructor(keyspace: Keyspace, committer: Committer, policy: RevisionPolicy, options: KvOptions) {
    this.#keyspace = keyspace;
    this.#committer = committer;
    this.#policy = policy;
    this.#leaseExists = options.leaseExists;
    this.#isLocal = options.isLocal ?? (() => false);
    this.#checkWritable = options.checkWritable ?? (() => {});
    this.#refusalOfNewKey = options.refusalOfNewKey ?? (() => null);
    this.#refusalOfPut = options.refusalOfPut ?? (() => null);
    this.#requestLimits = {
      ops: options.txnOps ?? limits.txn_ops,
      keyBytes: options.keyBytes ?? limits.key_bytes,
    };
    this.#onCompacted = options.onCompacted;
    this.#slices = options.slices;
    this.#evaluationPorts = {
      keyspace,
      isLocal: this.#isLocal,
      requestBytes: options.requestBytes,
      get striding() {
        return policy.striding;
      },
      checkPut: (request) => this.#checkPut(request),
      checkDelete: options.refusalOfDelete,
      checkRevision: (revision, current) => this.#checkRevision(revision, current),
    };
  }

  /** @throws ForeignRevisionError, and etcd's errors */
  range(request: RangeRequest): RangeResult {
    const current = this.#keyspace.visibleRevision;
    const { kvs, count } = this.#readWithin(request, current, Infinity)!;
    return assembleRange(request, kvs, count, current);
  }

  /** @throws as `range` */
  read(
    request: RangeRequest,
    _recheck?: Recheck,
    collected?: OnCollected,
  ): RangeResult | Promise<RangeResult> {
    const slices = this.#slices;
    if (slices === undefined) return this.range(request);
    const current = this.#keyspace.visibleRevision;
    const read = this.#readWithin(request, current, limits.range_keys_at_once);
    // Even few values can take long to sort.
    if (read !== null && request.sortTarget !== SortTarget.VALUE)
      return assembleRange(request, read.kvs, read.count, current);
    const assembleLater = async ({ kvs, count }: RangeRead, added = 0): Promise<RangeResult> => {
      if (request.sortTarget === SortTarget.VALUE) await readForSort(kvs);
      return slices.later(() => {
        collected?.(added);
        return assembleRange(request, kvs, count, current);
      });
    };
    if (read !== null) return assembleLater(read, read.kvs.length);
    const { range, revision, countOnly } = request;
    const steps = this.#keyspace.rangeInSteps(
      { range, limit: readLimit(request), countOnly },
      revision > 0 ? revision : current,
      (_visited, added) => collected?.(added),
    );
    return slices.run(steps).then(assembleLater);
  }

  /** @returns null if more than `keysMax` keys would have to be visited */
  #readWithin(request: RangeRequest, current: number, keysMax: number): RangeRead | null {
    validateRange(request);
    const { range, revision, countOnly } = request;
    // etcd treats a negative revision as the current one, but only outside transactions.
    if (revision > 0) this.#checkRevision(revision, current);
    if (asksForPredecessor(request)) this.#checkPlaceInQueue(request.maxCreateRevision + 1);
    return this.#keyspace.rangeWithin(
      { range, limit: readLimit(request), countOnly },
      revision > 0 ? revision : current,
      { keysLeft: keysMax },
    );
  }

  put(request: PutRequest): Promise<PutResult> {
    validatePut(request, this.#requestLimits);
    return this.#committer.queue.enqueue(() => this.#put(request));
  }

  #put(request: PutRequest): Promise<PutResult> {
    this.#checkWritable(putBytes(request));
    const refused = this.#checkPut(request);
    if (refused !== null) return this.#refuse(refused);
    const { key } = request;
    let before: KeyValue | null = null;
    let { value, lease } = request;
    if (request.prevKv || request.ignoreValue || request.ignoreLease) {
      before = this.#keyspace.get(key, this.#keyspace.appliedRevision);
      if (request.ignoreValue) value = before!.value;
      if (request.ignoreLease) lease = before!.lease;
    }
    const revision = this.#committer.nextRevision();
    const writes: Write[] = [{ space: Space.client, key, value, lease }];
    const done = this.#isLocal(key)
      ? this.#committer.write(NONE, writes)
      : this.#committer.write(writes, NONE);
    this.stats.puts++;
    const result: PutResult = { type: 'put', revision, prevKv: request.prevKv ? before : null };
    return done.then(() => result);
  }

  async deleteRange(
    request: DeleteRangeRequest,
    _recheck?: Recheck,
    collected?: OnCollected,
  ): Promise<DeleteRangeResult> {
    validateDelete(request);
    return this.#committer.queue.enqueue(() => {
      this.#checkWritable(0);
      const evaluation = this.#evaluation(this.#keyspace.appliedRevision, Infinity, collected);
      return this.#commit(evaluation, evaluation.deleteRange(request));
    });
  }

  async txn(request: TxnRequest, _recheck?: Recheck, collected?: OnCollected): Promise<TxnResult> {
    validateTxn(request, this.#requestLimits);
    if (isReadOnly(request)) {
      // A follower may already have shown what is not visible here yet.
      const settled = this.settled();
      if (settled !== undefined) await settled;
      const evaluation = this.#evaluation(this.#keyspace.visibleRevision, limits.txn_keys, collected);
      return this.#readInSlices(evaluation.txn(request), request);
    }
    const keyspace = this.#keyspace;
    return this.#committer.queue.enqueue(() => {
      this.#checkWritable(
        addedBytes(request, (key) => keyspace.get(key, keyspace.appliedRevision)?.valueLength ?? 0),
      );
      const evaluation = this.#evaluation(this.#keyspace.appliedRevision, limits.txn_keys, collected);
      return this.#commit(evaluation, evaluation.txn(request));
    });
  }

  async compact(revision: number, physical: boolean): Promise<{ revision: number }> {
    const keyspace = this.#keyspace;
    const settled = this.settled();
    if (settled !== undefined) await settled;
    await this.#committer.queue.enqueue(() => {
      this.#checkWritable(0);
      if (revision > 0) this.#checkIssuer(revision, keyspace.visibleRevision);
      if (revision <= keyspace.compactedRevision) throw errCompacted();
      if (revision > keyspace.visibleRevision) throw errFutureRev();
      return this.#committer.compact(revision);
    });
    this.#onCompacted?.(revision);
    if (physical) await keyspace.compactor.whenFreed(revision);
    return { revision: keyspace.visibleRevision };
  }

  settled(): Promise<void> | undefined {
    return this.#committer.settled?.();
  }

  #evaluation(base: number, keysMax: number, collected?: OnCollected): Evaluation {
    return new Evaluation(this.#evaluationPorts, base, this.#committer.nextRevision(), keysMax, collected);
  }

  /** Evaluates a request that does not write. What it reads is kept until the end. */
  #readInSlices(steps: Iterator<undefined, TxnResult>, request: TxnRequest): TxnResult | Promise<TxnResult> {
    const { visibleRevision, compactedRevision, compactor } = this.#keyspace;
    const first = steps.next();
    if (first.done === true) return first.value;
    const slices = this.#slices;
    if (slices === undefined) return runAtOnce(steps);
    const release = compactor.hold(lowestRevision(request, compactedRevision, visibleRevision));
    return slices.run(steps).finally(release);
  }

  /** Evaluates a request, and commits its writes before anything else changes the state. */
  #commit<R>(evaluation: Evaluation, steps: Iterator<undefined, R>): Promise<R> {
    let first: IteratorResult<undefined, R>;
    try {
      first = steps.next();
    } catch (error) {
      return this.#refuse(error);
    }
    const finish = (result: R): Promise<R> => this.#finish(evaluation).then(() => result);
    if (first.done === true) return finish(first.value);
    return this.#committer.queue.evaluate(steps, finish, (error) => this.#refuse(error));
  }

  /** Commits the collected writes. Without any, waits until everything that was read is durable. */
  async #finish(evaluation: Evaluation): Promise<void> {
    this.stats.puts += evaluation.puts;
    this.stats.deletes += evaluation.writes.length + evaluation.local.length - evaluation.puts;
    if (evaluation.writes.length > 0 || evaluation.local.length > 0)
      await this.#committer.write(evaluation.writes, evaluation.local);
    else await this.#appliedDurable();
    // It may repeat a deletion that has timed out, and is still on this disk only.
    if (evaluation.deletedNothing && evaluation.writes.length === 0) await this.#committer.replicated?.();
  }

  /** Resolves when the applied state is durable; undefined if it is already. */
  #appliedDurable(): Promise<void> | undefined {
    return this.#keyspace.appliedRevision > this.#keyspace.visibleRevision
      ? this.#committer.flushed()
      : undefined;
  }

  /** An error depends on the state, too, so the client gets it only when that state is durable. */
  async #refuse(error: unknown): Promise<never> {
    await this.#appliedDurable();
    throw error;
  }

  #checkPut(request: PutRequest): EtcdError | null {
    if (request.lease !== 0n && !this.#leaseExists(request.lease)) return errLeaseNotFound();
    if (
      (request.ignoreValue || request.ignoreLease) &&
      this.#keyspace.get(request.key, this.#keyspace.appliedRevision) === null
    ) {
      return errKeyNotFound();
    }
    // A deleted key that is still kept is not new: deleting it again replaces its deletion.
    const isNew = this.#keyspace.state.keys.get(request.key) === undefined && !this.#isLocal(request.key);
    if (isNew && this.#keyspace.size >= limits.keys_max) return errTooManyKeys();
    return (isNew ? this.#refusalOfNewKey() : null) ?? this.#refusalOfPut(request.key, request.value);
  }

  #checkRevision(revision: number, current: number): void {
    if (revision > 0) this.#checkIssuer(revision, current);
    this.#keyspace.checkReadable(revision, current);
  }

  /**
   * Keys have other create revisions here than at the replica where the client has joined the queue. It might
   * find nobody before it, and take a lock that another client holds.
   */
  #checkPlaceInQueue(createRevision: number): void {
    const kind = this.#policy.classify(createRevision);
    if (kind === 'foreign' || kind === 'compacted') throw errCompacted();
  }

  #checkIssuer(revision: number, current: number): void {
    switch (this.#policy.classify(revision)) {
      case 'own':
        return;
      case 'future':
        throw errFutureRev();
      case 'compacted':
      case 'foreign':
        // A compacted revision may also be above the visible one, while the first revision of a new
        // incarnation is not durable yet.
        if (revision <= current) throw errCompacted();
        throw new ForeignRevisionError(this.#committer.advanceAbove(revision));
    }
  }
}
