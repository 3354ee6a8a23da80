/**
 * The requesting side of anti-entropy with one peer. There is one request at a time. Its response is one sync
 * batch, so that logs that depend on each other arrive together: the pieces are collected and applied as a
 * whole.
 */
import type { Clock, Timer } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { limits } from '../../base/limits.ts';
import { MalformedError } from '../../base/bytes.ts';
import type { LogId } from '../types.ts';
import { closeReasons } from './close-codes.ts';
import { ResponsePieces, type UnfinishedResponse } from './response-pieces.ts';
import type { Session } from './session.ts';
import type { FrameOutcome, PeerStats, ReplicaPort } from './types.ts';
import type { Message } from './message.ts';

type Chunk = Extract<Message, { type: 'chunk' }>;

/** Decides which pull runs next: see `anti-entropy.ts`. */
export interface PullQueue {
  /** Calls `pull.start()` when it is this pull's turn. */
  enqueue(pull: Pull): void;
  /** The pull has ended, or will never run. */
  finished(pull: Pull): void;
}

export interface PullEvents {
  /** A response has been applied: this replica has everything that the peer had when it responded. */
  caughtUp(): void;
  /** Applies a response. @returns null if the session was closed because of it, or the replica has failed */
  apply(response: ResponsePieces): Promise<FrameOutcome['result'] | null>;
  /**
   * Whether the peer has the cluster's data. One that is still catching up may respond with next to nothing.
   */
  isPeerReady(): boolean;
  /** See `GossipOptions.holdsPulls`. */
  isHeld(): boolean;
  /** The response fits neither on the disk nor into memory. */
  tooLarge(): void;
  mismatch(): void;
}

export class Pull {
  readonly #session: Session;
  readonly #replica: ReplicaPort;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #stats: PeerStats;
  readonly #turns: PullQueue;
  readonly #events: PullEvents;
  readonly #unfinished: UnfinishedResponse;
  readonly #bytesMax: number;
  #state: 'idle' | 'waiting' | 'asking' = 'idle';
  /** Waits for its turn, or for the end of the request under way. `isFull`: it asks for everything. */
  #next: { readonly isFull: boolean } | null = null;
  /** Whether the request under way is for everything. */
  #isFull = false;
  #request = 0;
  /** The response so far. */
  #response = new ResponsePieces();
  /** Whether the peer was ready when the request was sent. */
  #peerReady = false;
  #startedMs = -Infinity;
  #progressMs = 0;
  /** How many frames the peer had pushed when the request was sent. */
  #framesBefore = 0;
  #applying = false;
  #timer: Timer | null = null;
  #fruitless = 0;
  /** The next request is not sent earlier; monotonic. */
  #notBeforeMs = -Infinity;
  /** See `isResting`; monotonic. */
  #restUntilMs = -Infinity;
  /** Whether the next request, or the one under way, had to wait for slow handshakes. */
  #wasHeld = false;
  #stopped = false;

  constructor(
    session: Session,
    replica: ReplicaPort,
    clock: Clock,
    log: Logger,
    stats: PeerStats,
    turns: PullQueue,
    events: PullEvents,
    unfinished: UnfinishedResponse,
    bytesMax: number,
  ) {
    this.#unfinished = unfinished;
    this.#bytesMax = bytesMax;
    this.#session = session;
    this.#replica = replica;
    this.#clock = clock;
    this.#log = log;
    this.#stats = stats;
    this.#turns = turns;
    this.#events = events;
  }

  /**
   * When the request was sent or some of the response last arrived; monotonic. While it is applied: now.
   */
  get progressMs(): number {
    if (this.#applying) return this.#clock.monotonicMs();
    // While the peer pushes, an incomplete message may be a frame, and the response far behind it.
    const isPushing = this.#stats.framesReceived > this.#framesBefore;
    return Math.max(this.#progressMs, this.#session.partMs, isPushing ? -Infinity : this.#session.partialMs);
  }

  /** Whether the response has made no progress for so long that other pulls should not wait for it. */
  get isStalled(): boolean {
    const { progressMs } = this;
    // Once it has begun, a pause is most likely TCP repeating packets that a full link has lost.
    const isSlow = this.isMetered || this.#wasHeld || progressMs > this.#startedMs || this.#mayBeQueued;
    return (
      this.#clock.monotonicMs() - progressMs >= (isSlow ? limits.pull_stall_slow_ms : limits.pull_stall_ms)
    );
  }

  /**
   * Whether the response may wait in the queue of a full line. A second peer would then send the same, and
   * make that queue longer for the third.
   */
  get #mayBeQueued(): boolean {
    return this.#session.answeredMs === -Infinity || this.#stats.rttMs >= limits.slow_link_ms;
  }

  /** When the last request was sent; monotonic. */
  get startedMs(): number {
    return this.#startedMs;
  }

  get isMetered(): boolean {
    return this.#session.metered !== null;
  }

  /** A peer announces that a new link is metered before it answers the first ping. */
  get mayBeMetered(): boolean {
    return this.isMetered || this.#session.answeredMs === -Infinity;
  }

  /** Whether a request is under way, or the pause after the last response lasts (`pull_rest_factor`). */
  get isResting(): boolean {
    return !this.isMetered && (this.#state === 'asking' || this.#clock.monotonicMs() < this.#restUntilMs);
  }

  /** Whether the peer has reported something that is missing here, apart from writes of these logs. */
  hasMoreThan(logs: readonly LogId[]): boolean {
    return this.#replica.lacksReported(this.#session.hello!.log, new Set(logs));
  }

  /**
   * Whether a request in the background is worth its bytes.
   * @param linked the logs of all members that have a link; they push their writes themselves
   * @param hasDeferred frames of this peer have arrived and wait for others
   */
  isDue(linked: readonly LogId[], hasDeferred: boolean): boolean {
    if (!this.isMetered) return true;
    if (this.#clock.monotonicMs() - this.#startedMs >= limits.anti_entropy_metered_ms) return true;
    const { log } = this.#session.hello!;
    return this.hasMoreThan(linked.filter((other) => hasDeferred || other !== log));
  }

  /**
   * Requests what is missing here, now or soon; not while the disk is full, since requests are repeated in
   * the background. `full`: request everything.
   */
  request(full = false): void {
    if (this.#stopped || !this.#replica.writable) return;
    this.#next = { isFull: full || this.#next?.isFull === true };
    if (this.#state !== 'idle') return;
    this.#state = 'waiting';
    // After responses that did not help, the next request waits longer.
    const interval = limits.pull_interval_ms * 2 ** Math.min(this.#fruitless, 6);
    const wait = Math.max(this.#startedMs + interval, this.#notBeforeMs) - this.#clock.monotonicMs();
    if (wait <= 0) return this.#enqueue();
    this.#timer = this.#clock.after(wait, () => this.#enqueue());
  }

  #enqueue(): void {
    if (!this.#events.isHeld()) return this.#turns.enqueue(this);
    this.#wasHeld = true;
    this.#timer = this.#clock.after(limits.pull_interval_ms, () => this.#enqueue());
  }

  /** Sends the request: it is this pull's turn. */
  start(): void {
    if (this.#stopped || this.#state !== 'waiting') return this.#turns.finished(this);
    const full = this.#next!.isFull;
    this.#next = null;
    this.#state = 'asking';
    this.#request++;
    this.#peerReady = this.#events.isPeerReady();
    this.#startedMs = this.#progressMs = this.#clock.monotonicMs();
    this.#stats.pulls++;
    this.#framesBefore = this.#stats.framesReceived;
    this.#isFull = full;
    this.#response = this.#unfinished.take(full);
    const { clocks } = this.#response;
    this.#session.send({
      type: 'vector',
      request: this.#request,
      full,
      vector: this.#replica.vector(clocks),
      digest: this.#replica.digest(clocks),
    });
  }

  receiveChunk(chunk: Chunk): void {
    if (this.#state !== 'asking' || this.#applying || chunk.request !== this.#request)
      return this.#session.close(closeReasons.unexpected);
    this.#progressMs = this.#clock.monotonicMs();
    if (chunk.mismatch) this.#events.mismatch();
    if (chunk.piece.length > 0 && !this.#add(chunk.piece)) return;
    if (!chunk.last) return;
    const restMs = (this.#progressMs - this.#startedMs) * limits.pull_rest_factor;
    this.#restUntilMs = this.#progressMs + Math.min(restMs, limits.pull_rest_max_ms);
    const response = this.#response;
    this.#response = new ResponsePieces();
    if (response.pieces.length === 0) return this.#finish('known', chunk.mismatch);
    this.#applying = true;
    response.end();
    void this.#events.apply(response).then((result) => {
      response.discard();
      this.#applying = false;
      if (result !== null && !this.#stopped) this.#finish(result, chunk.mismatch);
    });
  }

  /** @returns false if the session was closed because of the piece */
  #add(piece: Uint8Array): boolean {
    try {
      this.#response.add(piece, this.#replica.clocksIn(piece, this.#session.hello!.log));
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      this.#log.warn('peer sent a malformed frame', { error });
      this.#session.close(closeReasons.malformed);
      return false;
    }
    const { backlog, memoryBytes } = this.#response;
    if (backlog !== null) this.#session.input.holdUntil(backlog);
    if (memoryBytes <= this.#bytesMax) return true;
    this.#log.error('peer holds more than fits on the disk or into the memory of this replica', {
      bytesMax: this.#bytesMax,
    });
    this.#events.tooLarge();
    this.#response.discard();
    this.#response = new ResponsePieces();
    this.#session.close(closeReasons.responseTooLarge);
    return false;
  }

  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#timer?.cancel();
    if (this.#isFull) this.#response.discard();
    else this.#unfinished.keep(this.#response);
    this.#response = new ResponsePieces();
    if (this.#state !== 'idle') this.#turns.finished(this);
  }

  #finish(result: FrameOutcome['result'], mismatch: boolean): void {
    this.#state = 'idle';
    this.#wasHeld = false;
    this.#turns.finished(this);
    if (result === 'applied' || result === 'known') {
      this.#stats.pullsDone++;
      this.#fruitless = result === 'applied' || this.#next === null ? 0 : this.#fruitless + 1;
      if (!mismatch && this.#peerReady) this.#events.caughtUp();
      if (this.#next !== null) this.request();
      return;
    }
    if (result === 'ahead') {
      this.#notBeforeMs = this.#clock.monotonicMs() + limits.counter_ahead_retry_ms;
    } else if (result !== 'full') {
      this.#fruitless++;
      this.#log.warn('anti-entropy response is incomplete; requesting it again', { result });
    }
    if (result !== 'full' || this.#next !== null) this.request();
  }
}
