/** Frames that replicas have sent, kept so that they can arrive again: late, twice and out of order. */
import { decodeFrame } from '../../../replication/log/frame.ts';
import { StaleDiskError, type Replica } from '../../../replication/replica.ts';
import type { LogId } from '../../../replication/types.ts';
import type { SimRandom } from '../../sim-random.ts';

const KEPT = 200;

export class SentFrames {
  readonly #random: SimRandom;
  readonly #frames: Uint8Array[] = [];

  constructor(random: SimRandom) {
    this.#random = random;
  }

  /** Drops all frames with updates of these logs. */
  drop(logs: ReadonlySet<LogId>): void {
    const kept = this.#frames.filter((bytes) =>
      decodeFrame(bytes).updates.every(({ log }) => !logs.has(log)),
    );
    this.#frames.splice(0, this.#frames.length, ...kept);
  }

  /** Keeps the frames that this replica sends. */
  listen(replica: Replica): void {
    replica.outbox.onFrame(({ bytes }) => {
      if (this.#frames.length < KEPT) this.#frames.push(bytes);
      else this.#frames[this.#random.below(KEPT)] = bytes;
    });
  }

  /**
   * Passes some of the frames to a replica again.
   * @returns false if the replica finds that its disk is an old copy
   */
  replay(replica: Replica): boolean {
    if (this.#frames.length === 0) return true;
    try {
      for (let n = 1 + this.#random.below(6); n > 0; n--) {
        if (replica.sync.applyFrame(decodeFrame(this.#random.pick(this.#frames))) !== 'applied') continue;
        // The frame has bypassed gossip, which would tell the peers once it is durable.
        replica.flushed().then(
          () => replica.sync.reportChanged(),
          () => {},
        );
      }
    } catch (error) {
      if (!(error instanceof StaleDiskError)) throw error;
      return false;
    }
    return true;
  }
}
