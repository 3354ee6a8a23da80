/** Counts what a call holds before its response is sent as memory of its client. */
import { errClientMemory, errTimeout } from '../../base/errors.ts';
import type { OnCollected } from '../../txn/types.ts';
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
