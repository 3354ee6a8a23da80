import { limits } from '../../base/limits.ts';
import type { Acknowledgements } from './acknowledgements.ts';
import type { AntiEntropy } from './anti-entropy.ts';
import type { Bootstrap } from './bootstrap.ts';
import { DeferredFrames } from './deferred-frames.ts';
import { Donor } from './donor.ts';
import type { Intake } from './intake.ts';
import type { GossipOptions } from './options.ts';
import type { ActiveLink, Peer } from './peer.ts';
import { Pull, type PullEvents } from './pull.ts';
import { ReportStream } from './report-stream.ts';
import { UnfinishedResponse } from './response-pieces.ts';
import type { Session } from './session.ts';
import type { ReplicaPort } from './types.ts';
import { MADE_VERSION } from './versions.ts';

/**
 * Whether the hello sent on this link names the log that this replica writes now. If not, the link is about
 * to be replaced and must not carry anything of the new log.
 */
export const namesPresentLog = (session: Session, replica: ReplicaPort): boolean =>
  session.mine.log === replica.log;

/** A request for everything, because digests differed. */
interface RepairRequest {
  /** Monotonic. */
  readonly atMs: number;
  readonly pull: Pull;
  readonly isRepeated: boolean;
}

/**
 * Sets up what runs on a link once the peer is admitted: pushing and responding to it, and pulling from it.
 */
export class LinkFactory {
  readonly #options: GossipOptions;
  readonly #acks: Acknowledgements;
  readonly #intake: Intake;
  readonly #antiEntropy: AntiEntropy;
  readonly #bootstrap: Bootstrap;
  /** By the name of the peer. */
  readonly #lastRepairs = new Map<string, RepairRequest>();
  readonly #unfinished = new UnfinishedResponse(() => this.#options.createSpool?.());

  constructor(
    options: GossipOptions,
    acks: Acknowledgements,
    intake: Intake,
    antiEntropy: AntiEntropy,
    bootstrap: Bootstrap,
  ) {
    this.#options = options;
    this.#acks = acks;
    this.#intake = intake;
    this.#antiEntropy = antiEntropy;
    this.#bootstrap = bootstrap;
  }

  /** Call it after all links have ended. */
  stop(): void {
    this.#unfinished.discard();
  }

  /** @param allLinked whether every peer has a link, on which it pushes its frames */
  create(session: Session, peer: Peer, allLinked: () => boolean): ActiveLink {
    const { clock, replica } = this.#options;
    const log = this.#options.log.with({ peer: peer.name });
    const mismatch = (): void => this.#digestsDiffer(peer);
    const donor = new Donor(session, replica, clock, log, peer.stats, {
      mayRespond: () => namesPresentLog(session, replica) && this.#mayRespond(peer),
      mismatch,
      tooLarge: () => this.#options.alarm?.({ type: 'messageTooLarge', peer: peer.name }),
      beforeResponse: () => this.#sendOldestUnacked(peer, session),
    });
    const events: PullEvents = {
      apply: (response) => this.#intake.receiveResponse(peer, session, response),
      isPeerReady: () => peer.stats.state === 'ready',
      isHeld: () => this.#options.holdsPulls?.() === true,
      caughtUp: () => this.#caughtUp(peer),
      tooLarge: () => this.#options.alarm?.({ type: 'responseTooLarge', peer: peer.name }),
      mismatch,
    };
    const pull: Pull = new Pull(
      session,
      replica,
      clock,
      log,
      peer.stats,
      this.#antiEntropy,
      events,
      this.#unfinished,
      this.#options.responseBytesMax ?? Infinity,
    );
    const deferred = new DeferredFrames(
      clock,
      (frame) => this.#retry(peer, session, frame),
      () => pull.request(),
      () => (session.metered !== null && allLinked() ? limits.frame_wait_metered_ms : limits.frame_wait_ms),
      () => pull.isResting && this.#antiEntropy.wouldRepeat(pull, this.#intake.isAwaitingAcks(session)),
    );
    return { session, donor, pull, reports: new ReportStream(session), deferred };
  }

  /** Deferred frames are applied outside the session's handling of errors. @returns whether it is done */
  #retry(peer: Peer, session: Session, frame: Uint8Array): boolean {
    try {
      return this.#intake.receivePushedFrame(peer, session, frame) !== 'waiting';
    } catch (error) {
      session.fail(error);
      return false;
    }
  }

  /**
   * An unverified data directory may be an old copy: a peer without data would take keys from it that the
   * cluster has deleted. After a while the peer gets them all the same: if there is no other member to ask,
   * both would wait for ever.
   */
  #mayRespond(peer: Peer): boolean {
    if (peer.stats.state === 'ready' || this.#options.membership?.diskUnverified !== true) return true;
    const now = this.#options.clock.monotonicMs();
    peer.askedMs ??= now;
    return now - peer.askedMs >= limits.donor_unverified_wait_ms;
  }

  /** Before a peer gets what it lacks, it is told when the oldest of that was written. */
  #sendOldestUnacked(peer: Peer, session: Session): void {
    if (session.hello!.versionMax < MADE_VERSION) return;
    const oldest = this.#acks.oldestUnacked(peer);
    if (oldest !== null) session.send({ type: 'made', ...oldest });
  }

  #caughtUp(peer: Peer): void {
    peer.catchUpSinceMs = null;
    if (this.#bootstrap.state === 'ready') return;
    this.#options.replica.flushed().then(
      () => this.#bootstrap.caughtUp(peer.name),
      () => {},
    );
  }

  /**
   * Equal vectors with different contents: a bug, or damage that no checksum has found. Each side requests
   * everything from the other, but only once in `full_sync_interval_ms`, and once more on a new link: the
   * request may have been lost with the old one. That is common after a restart, when both sides dial.
   */
  #digestsDiffer(peer: Peer): void {
    const { clock, log, alarm } = this.#options;
    peer.stats.digestMismatches++;
    log.error('peer holds the same logs with different contents', { peer: peer.name });
    alarm?.({ type: 'digestMismatch', peer: peer.name });
    const pull = peer.link?.pull;
    const atMs = clock.monotonicMs();
    const last = this.#lastRepairs.get(peer.name);
    const isRepeated = last !== undefined && atMs - last.atMs < limits.full_sync_interval_ms;
    if (pull === undefined || (isRepeated && (last.isRepeated || last.pull === pull))) return;
    this.#lastRepairs.set(peer.name, { atMs, pull, isRepeated });
    pull.request(true);
  }
}
