import { errTimeout } from '../../base/errors.ts';
import type { TimeSlices } from '../../host/time-slices.ts';
import type { Kv } from '../../txn/types.ts';
import type { GrpcFrame } from '../codec/grpc-frame.ts';
import type { OpResult } from '../codec/kv-responses.ts';
import { exceedsBytes } from '../codec/large-txn.ts';
import type { RpcCall } from '../grpc/types.ts';
import { SMALL_BYTES } from '../open-calls.ts';
import { holdingResult, holdUntilEnd } from './held-memory.ts';
import { SerialJobs } from '../serial-jobs.ts';

/**
 * Encodes responses that are made in one step. Thousands of calls that have waited for the same flush or peer
 * are encoded before the first is sent. So each response counts at once, and when the memory is used up,
 * those of a host that holds too much are encoded in later turns.
 */
export class ResponseEncoder {
  readonly #kv: Kv;
  readonly #slices: TimeSlices;
  readonly #deferred = new SerialJobs();

  constructor(kv: Kv, slices: TimeSlices) {
    this.#kv = kv;
    this.#slices = slices;
  }

  encode(call: RpcCall, result: OpResult, encode: () => GrpcFrame): GrpcFrame | Promise<GrpcFrame> {
    if (call.ended) throw errTimeout();
    if (call.memory.hostFull && exceedsBytes(result, SMALL_BYTES))
      return this.#deferred.run(
        call,
        holdingResult(this.#kv, call, result, () => this.#slices.later(encode)),
      );
    const frame = encode();
    holdUntilEnd(call, frame.length);
    return frame;
  }
}
