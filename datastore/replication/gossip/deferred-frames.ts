import type { Clock, Timer } from '../../host/host.ts';
import { limits } from '../../base/limits.ts';

/** Memory that a frame takes besides its bytes. */
const FRAME_BYTES = 128;
/** After this many frames of one peer, those of the other peers get their turn. */
const FRAMES_PER_RETRY = 64;

/**
 * Frames of a peer that depend on frames of a third member which have not arrived. Members batch and deliver
 * independently, so a frame often arrives a few milliseconds before another that it depends on. Waiting costs
 * less than requesting what is missing each time. Time and size are bounded; after that anti-entropy fetches
 * what is missing. Frames also wait here when a turn of the event loop has no time left for them.
 */
export class DeferredFrames {
  readonly #clock: Clock;
  /** Tries a frame again. Returns whether it is done: applied, or of no use. */
  readonly #retry: (frame: Uint8Array) => boolean;
  readonly #giveUp: () => void;
  readonly #waitMs: () => number;
  readonly #mayWaitLonger: () => boolean;
  #frames: Uint8Array[] = [];
  #bytes = 0;
  /** Since when the first frame has been the first; monotonic. */
  #sinceMs = 0;
  #timer: Timer | null = null;

  /**
   * @param giveUp called when frames have waited for too long or are too many: request what is missing
   * @param mayWaitLonger asked after each `waitMs`: whether what is missing seems to be on its way
   */
  constructor(
    clock: Clock,
    retry: (frame: Uint8Array) => boolean,
    giveUp: () => void,
    waitMs: () => number,
    mayWaitLonger: () => boolean,
  ) {
    this.#clock = clock;
    this.#retry = retry;
    this.#giveUp = giveUp;
    this.#waitMs = waitMs;
    this.#mayWaitLonger = mayWaitLonger;
  }

  /** True if frames are waiting. Later frames of the same peer must wait behind them. */
  get occupied(): boolean {
    return this.#frames.length > 0;
  }

  /** True if the first frame has waited so long that it must lack another frame, not just its turn. */
  get isStuck(): boolean {
    return this.occupied && this.#clock.monotonicMs() - this.#sinceMs >= limits.pull_stall_ms;
  }

  add(frame: Uint8Array): void {
    if (!this.occupied) this.#sinceMs = this.#clock.monotonicMs();
    this.#frames.push(frame);
    this.#bytes += FRAME_BYTES + frame.length;
    if (this.#bytes > limits.frame_wait_bytes) {
      this.clear();
      return this.#giveUp();
    }
    this.#wait();
  }

  /** Tries the first frames again after others have been applied. @returns whether one of them is done */
  retry(): boolean {
    let left = 0;
    while (left < Math.min(this.#frames.length, FRAMES_PER_RETRY) && this.#retry(this.#frames[left]!)) left++;
    if (left === 0) return false;
    this.#sinceMs = this.#clock.monotonicMs();
    for (const frame of this.#frames.splice(0, left)) this.#bytes -= FRAME_BYTES + frame.length;
    this.#timer?.cancel();
    this.#timer = null;
    if (this.#frames.length > 0) this.#wait();
    return true;
  }

  clear(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#frames = [];
    this.#bytes = 0;
  }

  #wait(): void {
    this.#timer ??= this.#clock.after(this.#waitMs(), () => {
      this.#timer = null;
      if (this.#mayWaitLonger()) this.#wait();
      else this.#giveUp();
    });
  }
}
