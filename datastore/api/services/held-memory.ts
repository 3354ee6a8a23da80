/** Counts what a call holds before its response is sent as memory of its client. */
import { errClientMemory, errTimeout } from '../../base/errors.ts';
import type { Kv, OnCollected, RangeRequest } from '../../txn/types.ts';
import type { OpResult } from '../codec/kv-responses.ts';
import { keyValuesOf } from '../codec/large-txn.ts';
import type { RpcCall } from '../grpc/types.ts';
import { SMALL_BYTES } from '../open-calls.ts';

/** A key in a list that grows, and in the two copies of a sort. */
const KEY_BYTES = 24;

/**
 * Counts the keys that `work` collects, until it is done. If they are more than a few, ends it with an error
 * when the client holds too much memory, or has left.
 */
export function countingKeys<R>(call: RpcCall, work: (collected: OnCollected) => R): R {
  let bytes = 0;
  let counted = 0;
  const release = (): void => {
    if (counted > 0) call.memory.add(-counted);
    counted = 0;
  };
  let result: R | undefined;
  try {
    result = work((keys) => {
      bytes += keys * KEY_BYTES;
      if (bytes <= SMALL_BYTES) return;
      if (call.ended || call.memory.full) {
        // At once, or the other calls in this time slice would be refused, too.
        release();
        throw call.ended ? errTimeout() : errClientMemory();
      }
      call.memory.add(bytes - counted);
      counted = bytes;
    });
    return result;
  } finally {
    if (result instanceof Promise) result.then(release, release);
    else release();
  }
}

/** Counts bytes until the call ends. A response that is sent counts by itself from then on. */
export function holdUntilEnd(call: RpcCall, bytes: number): void {
  if (bytes <= SMALL_BYTES) return;
  call.memory.add(bytes);
  call.onEnded(() => call.memory.add(-bytes));
}

/** The revision at which a range was read. @param current the revision in the header of the response */
export const readRevision = ({ revision }: RangeRequest, current: number): number =>
  revision > 0 ? revision : current;

/**
 * Wraps a job that encodes a result and may wait for long behind others. While it waits, compacted values of
 * the result count for the client. Nothing counts after the call has ended, so the wrapper then drops the job
 * and with it the result.
 * @returns the job to queue
 */
export function holdingResult<T>(
  kv: Kv,
  call: RpcCall,
  result: OpResult,
  job: () => Promise<T>,
): () => Promise<T> {
  const kvs = { [Symbol.iterator]: keyValuesOf.bind(null, result) };
  // Revision 0: a transaction may have read at any revision, so some values may be compacted already.
  call.onEnded(kv.holdResult(kvs, (bytes) => call.memory.add(bytes), 0));
  // A closure in this function that used `result` or `kvs` would keep them in memory nevertheless.
  call.onEnded(() => (job = () => Promise.reject(errTimeout())));
  return () => job();
}
