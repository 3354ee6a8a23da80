/**
 * Decides whether a response that one peer began and another finished is complete (protocol rule 5).
 *
 * A piece shows a range of a log as its sender held it: without the records that later transactions
 * had dropped, or moved to its end. So the batch must include these transactions. It is not enough that it
 * includes the range.
 */
import type { Frame } from '../log/frame.ts';
import type { Logs } from '../log/logs.ts';
import type { LogId } from '../types.ts';

interface ReceivedRange {
  readonly log: LogId;
  readonly toClock: number;
  /**
   * How much of the log the sender held. Earlier releases do not say, and then no clock is enough: even the
   * same peer may hold less after a crash.
   */
  readonly senderClock: number;
}

export class ResponseCoverage {
  readonly #logs: Logs;
  readonly #ranges: ReceivedRange[] = [];

  constructor(logs: Logs) {
    this.#logs = logs;
  }

  /** Passes the pieces on, and notes what the first `earlier` of them require. */
  *observe(pieces: Iterable<Frame>, earlier: number): Iterable<Frame> {
    let count = 0;
    for (const piece of pieces) {
      if (count++ < earlier)
        for (const { log, toClock } of piece.updates)
          this.#ranges.push({ log, toClock, senderClock: piece.dependencies.get(log)?.clock ?? Infinity });
      yield piece;
    }
  }

  /** @param last the last piece, which has the vector of its sender */
  isComplete(last: Frame): boolean {
    const logs = this.#logs;
    return this.#ranges.every(({ log, toClock, senderClock }) => {
      // These ranges are not applied.
      if (toClock <= logs.clock(log) || last.retired.has(log) || logs.retired.has(log)) return true;
      return (last.dependencies.get(log)?.clock ?? 0) >= senderClock;
    });
  }
}
