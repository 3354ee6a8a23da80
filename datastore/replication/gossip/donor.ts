/**
 * The data sent to one peer: this replica's frames as they are written, and responses to its vectors.
 *
 *     silent ──vector──► responding ──last piece──► pushing ──too slow──► silent (then a nudge)
 *
 * A pushed frame is of use only to a peer that has all earlier ones. So pushing begins with the response to a
 * vector: frames written in the meantime are held back and follow it. For a peer that does not keep up, the
 * queue is dropped, so that this replica does not run out of memory; when the link has drained, a nudge makes
 * the peer send its vector again. A vector that arrives while frames are pushed is answered in between;
 * on a metered link, the response replaces the frames that are still queued.
 */
import type { Clock, Timer } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { DamagedError } from '../../disk/journal/errors.ts';
import { limits } from '../../base/limits.ts';
import { MalformedError } from '../../base/bytes.ts';
import type { PushBatch } from './push-batcher.ts';
import { closeReasons } from './close-codes.ts';
import type { Session } from './session.ts';
import type { ResponseSource, PeerStats, ReplicaPort } from './types.ts';
import { MADE_VERSION, PULSE_VERSION } from './versions.ts';
import { encodeMessage } from './wire.ts';
import type { Message } from './message.ts';

type VectorMessage = Extract<Message, { type: 'vector' }>;

const NOTHING = new Uint8Array(0);

interface PendingResponse {
  readonly request: number;
  /** The peer has a log with the same clock as here but other contents. */
  readonly mismatch: boolean;
  readonly source: ResponseSource;
}

export interface DonorEvents {
  /** Whether the peer may have this replica's data now. If not, its request is kept and tried again. */
  mayRespond(): boolean;
  /** The peer has a log with the same clock as here but another digest. */
  mismatch(): void;
  /** The peer runs an earlier version, which does not accept a message that it needs. */
  tooLarge(): void;
  /** Called just before a response begins. */
  beforeResponse(): void;
}

export class Donor {
  readonly #session: Session;
  readonly #replica: ReplicaPort;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #stats: PeerStats;
  readonly #events: DonorEvents;
  #pushing = false;
  #held: PushBatch[] = [];
  #heldBytes = 0;
  /** The messages with frames that were passed to a metered link. */
  readonly #pushed = new WeakSet<Uint8Array>();
  #overflowed = false;
  /** The response under way; a newer request replaces it. */
  #response: PendingResponse | null = null;
  #timer: Timer | null = null;
  #stopped = false;

  constructor(
    session: Session,
    replica: ReplicaPort,
    clock: Clock,
    log: Logger,
    stats: PeerStats,
    events: DonorEvents,
  ) {
    this.#session = session;
    this.#replica = replica;
    this.#clock = clock;
    this.#log = log;
    this.#stats = stats;
    this.#events = events;
  }

  /** Sends this replica's frames, or holds them back. */
  push(batch: PushBatch): void {
    if (this.#pushing && this.#held.length === 0) return this.#send(batch);
    // Without a response under way, the response to the peer's next vector covers these frames.
    if (!this.#pushing && (this.#response === null || this.#overflowed)) return;
    this.#held.push(batch);
    this.#heldBytes += batch.message.length;
    if (this.#heldBytes > limits.peer_buffer_bytes) this.#overflow();
  }

  /** Tells the peer when the frames were made, if the batch says so. */
  #announce({ made }: PushBatch): void {
    if (made !== null && (this.#session.hello?.versionMax ?? 0) >= MADE_VERSION)
      this.#session.sendEncoded(made);
  }

  /**
   * This replica has written something that is not pushed. Later frames would be of no use before the peer
   * has fetched it.
   */
  withhold(): void {
    if (this.#pushing || this.#response !== null) this.#dropQueue();
  }

  /** Responds to the peer's vector: the peer requests everything that it lacks. */
  receiveVector(request: VectorMessage): void {
    // The response covers everything that was dropped before.
    this.#timer?.cancel();
    if (!this.#events.mayRespond()) {
      // Meanwhile the peer may get the data from another member.
      this.#timer = this.#clock.after(limits.donor_unverified_retry_ms, () => this.receiveVector(request));
      return;
    }
    this.#overflowed = false;
    this.#stats.answers++;
    this.#events.beforeResponse();
    if (request.full) this.#stats.fullSyncs++;
    this.#abandon();
    if (this.#session.metered !== null && !request.full) {
      // The response contains them, too. With a long queue, each request would double it.
      this.#session.metered.drop((message) => this.#pushed.has(message));
      this.#stopPushing();
    }
    try {
      // From here on this replica's frames are held back, whether the response includes them or not.
      const mismatch = !request.full && this.#replica.contentsDiffer(request.vector, request.digest);
      if (mismatch) this.#events.mismatch();
      this.#response = {
        request: request.request,
        mismatch,
        // Later versions learn from pulses which reports a peer lacks.
        source: this.#replica.respondTo(
          request.full ? null : request.vector,
          (this.#session.hello?.versionMax ?? 0) < PULSE_VERSION,
        ),
      };
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      this.#log.warn('peer sent a malformed vector', { error });
      return this.#session.close(closeReasons.malformed);
    }
    this.#step();
  }

  /** Sends at once the frames that wait for a later time slice: the link is about to be closed. */
  flush(): void {
    this.#sendHeld(Infinity);
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#abandon();
    this.#held = [];
  }

  #abandon(): void {
    this.#response?.source.close();
    this.#response = null;
  }

  /** Sends one piece in each turn of the event loop, and no faster than the link takes them. */
  #step(): void {
    const response = this.#response;
    if (response === null || this.#stopped) return;
    if (this.#session.bufferedBytes > limits.answer_buffer_bytes) {
      this.#timer = this.#clock.after(limits.drain_poll_ms, () => this.#continue(response));
      return;
    }
    response.source.next().then(
      (piece) => {
        if (response !== this.#response || this.#stopped) return;
        if (piece === null) return this.#end(response.request, response.mismatch);
        if (!this.#session.carries(piece.length)) return this.#giveUp(piece.length);
        this.#session.send({ type: 'chunk', request: response.request, last: false, mismatch: false, piece });
        this.#clock.soon(() => this.#continue(response));
      },
      (error: unknown) => {
        // Otherwise the journal has failed, and the process ends.
        if (!(error instanceof DamagedError)) this.stop();
        // The peer asks another member, or this one again when the record may no longer be needed.
        else if (response === this.#response) this.#abandon();
      },
    );
  }

  /** The peer gets no further writes before it runs a later version. It repeats its request now and then. */
  #giveUp(bytes: number): void {
    this.#log.error('peer needs a newer version to take a large record', { bytes });
    this.#abandon();
    this.#events.tooLarge();
  }

  #end(request: number, mismatch: boolean): void {
    this.#response = null;
    this.#session.send({ type: 'chunk', request, last: true, mismatch, piece: NOTHING });
    this.#responded();
  }

  #continue(response: object): void {
    if (response === this.#response) this.#step();
  }

  #responded(): void {
    if (this.#overflowed) return this.#awaitDrain();
    if (this.#pushing) return;
    this.#pushing = true;
    this.#sendHeld();
  }

  /** In time slices: after a long response there may be `peer_buffer_bytes`, which the link has to copy. */
  #sendHeld(untilMs = this.#clock.monotonicMs() + limits.slice_ms): void {
    while (this.#pushing && this.#held.length > 0) {
      const batch = this.#held.shift()!;
      this.#heldBytes -= batch.message.length;
      this.#send(batch);
      if (this.#clock.monotonicMs() >= untilMs) return this.#clock.soon(() => this.#sendHeld());
    }
  }

  #send(batch: PushBatch): void {
    if (!this.#session.carries(batch.message.length)) return this.#dropQueue();
    if (this.#session.bufferedBytes + batch.message.length > limits.peer_buffer_bytes)
      return this.#overflow();
    this.#stats.framesSent += batch.frames.length;
    const delayMs = this.#session.metered === null ? 0 : batch.meteredDelayMs();
    if (delayMs === 0) this.#announce(batch);
    if (this.#session.metered !== null) this.#pushed.add(batch.message);
    this.#session.sendEncoded(batch.message, delayMs);
  }

  #overflow(): void {
    this.#stats.overflows++;
    this.#log.warn('peer does not keep up; dropped its queue');
    this.#dropQueue();
  }

  #stopPushing(): void {
    this.#pushing = false;
    this.#held = [];
    this.#heldBytes = 0;
  }

  /** Pushes nothing more until the peer has fetched what it lacks, which a nudge asks for. */
  #dropQueue(): void {
    this.#stopPushing();
    this.#overflowed = true;
    if (this.#response === null) this.#awaitDrain();
  }

  #awaitDrain(): void {
    if (this.#stopped) return;
    if (this.#session.bufferedBytes > limits.answer_buffer_bytes) {
      this.#timer = this.#clock.after(limits.drain_poll_ms, () => this.#awaitDrain());
      return;
    }
    this.#overflowed = false;
    this.#session.sendEncoded(NUDGE);
  }
}

const NUDGE = encodeMessage({ type: 'nudge' });
