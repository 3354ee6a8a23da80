import type {
  DeleteRangeRequest,
  DeleteRangeResult,
  Kv,
  OnCollected,
  PutRequest,
  PutResult,
  RangeRequest,
  RangeResult,
  Recheck,
  RequestOp,
  TxnRequest,
  TxnResult,
} from './types.ts';
import { isReadOnly } from './validate.ts';

export interface LinearizableKvOptions {
  /**
   * Resolves when this replica holds what other replicas have acknowledged, and never rejects; null: there is
   * nothing to wait for.
   */
  readonly barrier: () => Promise<void> | null;
  readonly leaseExists: (id: bigint) => boolean;
  /** Writes wait, too: `--ordered-writes`. */
  readonly orderedWrites: boolean;
}

/**
 * The KV service of a replica whose clients also use other replicas: what these have acknowledged is visible
 * to linearizable reads.
 */
export class LinearizableKv implements Kv {
  readonly #kv: Kv;
  readonly #barrier: () => Promise<void> | null;
  readonly #leaseExists: (id: bigint) => boolean;
  readonly #orderedWrites: boolean;

  constructor(kv: Kv, { barrier, leaseExists, orderedWrites }: LinearizableKvOptions) {
    this.#kv = kv;
    this.#barrier = barrier;
    this.#leaseExists = leaseExists;
    this.#orderedWrites = orderedWrites;
  }

  range(request: RangeRequest): RangeResult {
    return this.#kv.range(request);
  }

  read(
    request: RangeRequest,
    recheck?: Recheck,
    collected?: OnCollected,
  ): RangeResult | Promise<RangeResult> {
    // Only this replica issues its revisions, so a read of an earlier one has nothing to wait for.
    const barrier = request.serializable || request.revision > 0 ? null : this.#barrier();
    return barrier === null
      ? this.#kv.read(request, undefined, collected)
      : barrier.then(recheck).then(() => this.#kv.read(request, undefined, collected));
  }

  put(request: PutRequest, recheck?: Recheck): Promise<PutResult> {
    const waits = this.#orderedWrites || this.#lacksLease(request);
    return after(waits ? this.#barrier() : null, recheck, () => this.#kv.put(request));
  }

  deleteRange(
    request: DeleteRangeRequest,
    recheck?: Recheck,
    collected?: OnCollected,
  ): Promise<DeleteRangeResult> {
    return after(this.#orderedWrites ? this.#barrier() : null, recheck, () =>
      this.#kv.deleteRange(request, undefined, collected),
    );
  }

  txn(request: TxnRequest, recheck?: Recheck, collected?: OnCollected): Promise<TxnResult> {
    const waits = isReadOnly(request)
      ? !isSerializable(request)
      : this.#orderedWrites || this.#txnLacksLease(request);
    return after(waits ? this.#barrier() : null, recheck, () => this.#kv.txn(request, undefined, collected));
  }

  compact(revision: number, physical: boolean): Promise<{ revision: number }> {
    return this.#kv.compact(revision, physical);
  }

  settled(): Promise<void> | undefined {
    return this.#kv.settled?.();
  }

  /** The client may have got the lease from another replica just before. */
  #lacksLease({ lease }: PutRequest): boolean {
    return lease !== 0n && !this.#leaseExists(lease);
  }

  #txnLacksLease({ success, failure }: TxnRequest): boolean {
    const lacksLease = (op: RequestOp): boolean =>
      op.type === 'put' ? this.#lacksLease(op.request) : op.type === 'txn' && this.#txnLacksLease(op.request);
    return success.some(lacksLease) || failure.some(lacksLease);
  }
}

/** Whether a transaction that only reads may read old data. As in etcd, its compares do not count. */
const isSerializable = ({ success, failure }: TxnRequest): boolean =>
  [...success, ...failure].every((op) => op.type === 'range' && op.request.serializable);

const after = <T>(
  barrier: Promise<void> | null,
  recheck: Recheck | undefined,
  act: () => Promise<T>,
): Promise<T> => (barrier === null ? act() : barrier.then(recheck).then(act));
