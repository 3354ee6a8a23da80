import type { Clock, Timer } from '../../host/host.ts';
import { limits } from '../../base/limits.ts';
import { delayOfFrames } from './metered/heartbeats.ts';
import { pushDelayMs } from './pace.ts';
import { encodeMessage } from './wire.ts';

/** At most this is added to each small frame in a message. */
const FRAME_OVERHEAD_BYTES = 8;
/** Of batches that are delayed, one in this many has a `made` message. */
const BATCHES_PER_MADE = 16;

/** Frames that are sent together; encoded once for all peers. */
export interface PushBatch {
  readonly message: Uint8Array;
  readonly frames: readonly Uint8Array[];
  /** The clock of this replica's log after the last frame. */
  readonly clock: number;
  readonly ackWanted: boolean;
  /** A `made` message (wire.ts) with the time of the first frame; null most of the time. */
  readonly made: Uint8Array | null;
  /** How long it may wait on a metered link. The frames are decoded at the first call. */
  meteredDelayMs(): number;
}

/**
 * Batches this replica's frames for the peers. After a pause a frame is sent at once; frames that follow it
 * closely wait for each other, at most `push_batch_ms`. So a single write is not delayed, and many writes
 * need few messages: sending 10 KB to each of two peers costs nearly as much CPU as the rest of a write.
 *
 * In a large cluster frames wait longer (pace.ts), as long as their message is small enough to be packed. So
 * do those of a busy writer: each message costs a peer a read, a write to its disk and a report.
 */
export class PushBatcher {
  readonly #clock: Clock;
  readonly #members: () => number;
  readonly #send: (batch: PushBatch) => void;
  #frames: Uint8Array[] = [];
  /** Of the first frame in the batch. */
  #first: { clock: number; wallMs: number } | null = null;
  #lastClock = 0;
  #madeMs = -Infinity;
  #bytes = 0;
  #lastMs = -Infinity;
  #timer: Timer | null = null;
  /** Whether the batch waits longer than `push_batch_ms`. */
  #delayed = false;
  /** The interval in which the growth of the log is being measured, and the verdict of the one before. */
  #window = { sinceMs: -Infinity, clock: 0, isBusy: false };
  /** Clients wait for the peers' acknowledgements: frames are sent, and acknowledged, without delay. */
  ackWanted = false;
  /** Somebody is about to call `flush`, so no frame is sent at once. */
  isHeld = false;

  constructor(clock: Clock, members: () => number, send: (batch: PushBatch) => void) {
    this.#clock = clock;
    this.#members = members;
    this.#send = send;
  }

  /** @param clock the clock of this replica's log after the frame */
  add(frame: Uint8Array, clock: number): void {
    // The batch must fit into one message.
    if (this.#bytes + frame.length > limits.frame_bytes / 2) this.flush();
    const packable = (more: number): boolean =>
      this.#bytes + more + (this.#frames.length + 1) * FRAME_OVERHEAD_BYTES <= limits.packed_bytes;
    const dueInMs = (): number => this.#lastMs + limits.push_batch_ms - this.#clock.monotonicMs();
    const busyMs = this.#isBusy(clock) ? limits.push_busy_ms : 0;
    if (!packable(frame.length) && dueInMs() + busyMs <= 0) this.hurry();
    const delayMs = Math.max(busyMs, packable(frame.length) ? pushDelayMs(this.#members()) : 0);
    if (this.#delayed && delayMs === 0) this.#cancelTimer();
    this.#delayed = delayMs > 0;
    this.#first ??= { clock, wallMs: Math.max(0, Math.floor(this.#clock.wallMs())) };
    this.#frames.push(frame);
    this.#lastClock = clock;
    this.#bytes += frame.length;
    const wait = this.isHeld ? limits.push_batch_ms : this.ackWanted ? 0 : dueInMs() + delayMs;
    if (wait <= 0 || this.#bytes >= limits.push_batch_bytes) this.flush();
    else this.#timer ??= this.#clock.after(wait, () => this.flush());
  }

  /** Sends the frames that wait because the cluster is large or this replica is busy. */
  hurry(): void {
    if (this.#delayed) this.flush();
  }

  flush(): void {
    this.#cancelTimer();
    if (this.#frames.length === 0) return;
    const frames = this.#frames;
    this.#frames = [];
    this.#bytes = 0;
    this.#lastMs = this.#clock.monotonicMs();
    const first = this.#first;
    this.#first = null;
    const madeIntervalMs = Math.max(limits.made_ms, BATCHES_PER_MADE * pushDelayMs(this.#members()));
    const tell = first !== null && this.#lastMs - this.#madeMs >= madeIntervalMs;
    if (tell) this.#madeMs = this.#lastMs;
    let delayMs = this.ackWanted ? 0 : null;
    this.#send({
      message: encodeMessage({ type: 'frames', ackWanted: this.ackWanted, frames }),
      frames,
      clock: this.#lastClock,
      ackWanted: this.ackWanted,
      made: tell ? encodeMessage({ type: 'made', ...first }) : null,
      meteredDelayMs: () => (delayMs ??= delayOfFrames(frames)),
    });
  }

  stop(): void {
    this.#cancelTimer();
    this.#frames = [];
  }

  #isBusy(clock: number): boolean {
    const nowMs = this.#clock.monotonicMs();
    const windows = (nowMs - this.#window.sinceMs) / limits.push_busy_window_ms;
    if (windows >= 1)
      this.#window = {
        sinceMs: nowMs,
        clock,
        isBusy: clock - this.#window.clock >= windows * limits.push_busy_records,
      };
    return this.#window.isBusy;
  }

  #cancelTimer(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }
}
