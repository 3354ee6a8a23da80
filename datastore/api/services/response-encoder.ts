import { errTimeout } from '../../base/errors.ts';
import type { TimeSlices } from '../../host/time-slices.ts';
import type { GrpcFrame } from '../codec/grpc-frame.ts';
import type { RpcCall } from '../grpc/types.ts';
import { SMALL_BYTES } from '../open-calls.ts';
import { holdUntilEnd } from './held-memory.ts';
import { SerialJobs } from '../serial-jobs.ts';

/**
 * Encodes responses that are made in one step. Thousands of calls that have waited for the same flush or peer
 * are encoded before the first is sent. So each response counts at once, and when the memory is used up,
 * those of a host that holds too much are encoded in later turns.
 */
export class ResponseEncoder {
  readonly #slices: TimeSlices;
  readonly #deferred = new SerialJobs();

  constructor(slices: TimeSlices) {
    this.#slices = slices;
  }

  /** @param exceeds whether the response has more bytes than that */
  encode(
    call: RpcCall,
    exceeds: (bytes: number) => boolean,
    encode: () => GrpcFrame,
  ): GrpcFrame | Promise<GrpcFrame> {
    if (call.ended) throw errTimeout();
    if (call.memory.hostFull && exceeds(SMALL_BYTES))
      return this.#deferred.run(call, () => this.#slices.later(encode));
    const frame = encode();
    holdUntilEnd(call, frame.length);
    return frame;
  }
}
