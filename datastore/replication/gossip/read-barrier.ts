/**
 * Waits until this replica holds what its peers have acknowledged to their clients, so that a client that
 * writes to one replica and then reads from another sees its write.
 *
 * In a round, this replica asks the peers for the clocks of their logs, and ends when it durably holds these
 * logs up to there. Reads that come during a round share the next one: a peer may have acknowledged more
 * since it was asked.
 *
 * A peer that does not respond within `read_barrier_ms`, or whose writes do not arrive in that time, is out
 * of reach. No round waits for it before it has responded and its writes are here.
 */
import { limits } from '../../base/limits.ts';
import type { Clock, Timer } from '../../host/host.ts';
import { namesPresentLog } from './link-factory.ts';
import type { Session } from './session.ts';
import type { LinearizableReads, PeerStats, ReplicaPort } from './types.ts';
import { CLOCK_VERSION } from './versions.ts';

/**
 * A peer counts as far away once its responses, none of them fast, have taken this long together. A busy
 * machine delays many responses in a row by some milliseconds, so a fixed small number would not do.
 */
const TRIAL_MS = 1_000;
/** A single response counts for at most this time: the peer may have been stalled. */
const TRIAL_RESPONSE_MS = 200;

export interface ReadBarrierEnvironment {
  readonly clock: Clock;
  readonly replica: ReplicaPort;
  readonly waitFor: LinearizableReads;
  /** Sends the frames that wait to be sent together. */
  flush(): void;
}

interface BarrierPeer {
  readonly session: Session;
  readonly stats: PeerStats;
  /**
   * Not null while the peer has not responded, or its writes up to the clock of its response are not here.
   */
  asked: { clock: number | null } | null;
  /** When it was last asked; monotonic. */
  askedMs: number;
  /** How long its responses on this link have taken together, and the shortest time that one took. */
  triedMs: number;
  roundTripMs: number;
}

interface PositionRound {
  readonly waitingFor: Set<BarrierPeer>;
  readonly timer: Timer;
  readonly ended: PromiseWithResolvers<void>;
}

export class ReadBarrier {
  readonly #env: ReadBarrierEnvironment;
  readonly #peers = new Map<Session, BarrierPeer>();
  #round: PositionRound | null = null;
  /** For the reads that wait for the next round. */
  #next: PromiseWithResolvers<void> | null = null;

  constructor(env: ReadBarrierEnvironment) {
    this.#env = env;
  }

  /** Never rejects. @returns null: there is nothing to wait for */
  wait(): Promise<void> | null {
    if (this.#peers.size === 0) return null;
    if (this.#round !== null) return (this.#next ??= Promise.withResolvers<void>()).promise;
    const ended = Promise.withResolvers<void>();
    return this.#start(ended) ? ended.promise : null;
  }

  /** There is a link to a peer. */
  add(session: Session, stats: PeerStats): void {
    if (this.#env.waitFor === 'local' || session.hello!.versionMax < CLOCK_VERSION) return;
    this.#peers.set(session, {
      session,
      stats,
      asked: null,
      askedMs: -Infinity,
      triedMs: 0,
      roundTripMs: Infinity,
    });
  }

  remove(session: Session): void {
    const peer = this.#peers.get(session);
    if (peer === undefined) return;
    this.#peers.delete(session);
    this.#passed(peer);
  }

  /** A peer asks for the clock of this replica's log. */
  respond(session: Session): void {
    const { replica, flush } = this.#env;
    if (!namesPresentLog(session, replica)) return;
    flush();
    session.send({ type: 'clock', clock: replica.clock });
  }

  /** A peer has responded. */
  receive(session: Session, clock: number): void {
    const peer = this.#peers.get(session);
    if (peer === undefined || peer.asked === null) return;
    peer.asked.clock = clock;
    const tookMs = this.#env.clock.monotonicMs() - peer.askedMs;
    peer.triedMs += Math.min(tookMs, TRIAL_RESPONSE_MS);
    peer.roundTripMs = Math.min(peer.roundTripMs, tookMs);
    this.#check(peer);
  }

  /** This replica durably holds more than before. */
  advanced(): void {
    for (const peer of this.#peers.values()) this.#check(peer);
  }

  /** @returns whether the round has to wait for a peer */
  #start(ended: PromiseWithResolvers<void>): boolean {
    const { clock } = this.#env;
    const now = clock.monotonicMs();
    const waitingFor = new Set<BarrierPeer>();
    for (const peer of this.#peers.values()) {
      if (peer.session.metered !== null && this.#env.waitFor === 'nearby') continue;
      const near = this.#mayWaitFor(peer);
      // Peers that are too far away are asked now and then: a slow response may have been an exception.
      if (peer.asked !== null || (!near && now - peer.askedMs < limits.pulse_ms)) continue;
      peer.asked = { clock: null };
      peer.askedMs = now;
      peer.session.send({ type: 'clockRequest' });
      if (near) waitingFor.add(peer);
    }
    if (waitingFor.size === 0) return false;
    const timer = clock.after(limits.read_barrier_ms, () => this.#timedOut());
    this.#round = { waitingFor, timer, ended };
    return true;
  }

  #mayWaitFor({ triedMs, roundTripMs }: BarrierPeer): boolean {
    return this.#env.waitFor === 'reachable' || triedMs < TRIAL_MS || roundTripMs <= limits.nearby_ms;
  }

  #check(peer: BarrierPeer): void {
    const clock = peer.asked?.clock ?? null;
    if (clock === null || this.#env.replica.clockOf(peer.session.hello!.log) < clock) return;
    peer.asked = null;
    this.#passed(peer);
  }

  #passed(peer: BarrierPeer): void {
    if (this.#round?.waitingFor.delete(peer) === true && this.#round.waitingFor.size === 0) this.#end();
  }

  #timedOut(): void {
    for (const { stats } of this.#round!.waitingFor) stats.readTimeouts++;
    this.#end();
  }

  #end(): void {
    const { timer, ended } = this.#round!;
    const next = this.#next;
    timer.cancel();
    this.#round = null;
    this.#next = null;
    ended.resolve();
    if (next !== null && !this.#start(next)) next.resolve();
  }
}
