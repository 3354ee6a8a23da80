/**
 * Forwards a peer's batch to other members (fanout.ts). It is sent in this replica's name, and so only after
 * this replica has checked, applied and stored it: a response to anti-entropy could contain the same.
 */
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import type { Intake } from '../intake.ts';
import { namesPresentLog } from '../link-factory.ts';
import type { ActiveLink, Peer } from '../peer.ts';
import type { Peers } from '../peers.ts';
import type { ReplicaPort } from '../types.ts';
import { encodeMessage } from '../wire.ts';
import type { Message } from '../message.ts';

export type ForwardRequest = Extract<Message, { type: 'forward' }>;

/** What a peer has asked for since `sinceMs`, which is monotonic. */
interface Usage {
  readonly sinceMs: number;
  batches: number;
  bytes: number;
}

export class Forwarder {
  readonly #clock: Clock;
  readonly #replica: ReplicaPort;
  readonly #peers: Peers;
  readonly #intake: Intake;
  readonly #usage = new WeakMap<Peer, Usage>();

  constructor(clock: Clock, replica: ReplicaPort, peers: Peers, intake: Intake) {
    this.#clock = clock;
    this.#replica = replica;
    this.#peers = peers;
    this.#intake = intake;
  }

  receive(author: Peer, { session }: ActiveLink, { request, slots, frames }: ForwardRequest): void {
    const replica = this.#replica;
    const { log } = replica;
    // On a full disk, the flush may never end.
    const isAllowed = replica.writable && this.#count(author, frames);
    const own = isAllowed ? replica.framesToForward(frames, session.hello!.log) : null;
    const isApplied = this.#intake.receiveToForward(author, session, frames);
    const confirm = (missed: readonly number[]): void => session.send({ type: 'forwarded', request, missed });
    // Without an answer the author sends its frames directly. Waiting for each of them would take memory.
    if (!isAllowed) return;
    // A refusal waits, too, so that the answers keep their order. And on a slow line, the answer waits behind
    // the frames, which tells the author to choose other peers.
    replica.flushed().then(
      () => confirm(own !== null && isApplied && replica.log === log ? this.#send(own, slots) : slots),
      // The journal has failed: the process ends.
      () => {},
    );
  }

  /** One message of a peer causes one to each member. @returns whether the peer is within its limits */
  #count(author: Peer, frames: readonly Uint8Array[]): boolean {
    const now = this.#clock.monotonicMs();
    let usage = this.#usage.get(author);
    if (usage === undefined || now - usage.sinceMs >= limits.forward_window_ms)
      this.#usage.set(author, (usage = { sinceMs: now, batches: 0, bytes: 0 }));
    usage.batches++;
    for (const frame of frames) usage.bytes += frame.length;
    return usage.batches <= limits.forward_batches && usage.bytes <= limits.forward_bytes;
  }

  /** @returns the slots of the members that it has not sent the frames */
  #send(frames: readonly Uint8Array[], slots: readonly number[]): number[] {
    const message = encodeMessage({ type: 'frames', ackWanted: false, frames });
    const missed = new Set(slots);
    for (const { link, stats } of this.#peers.linked) {
      const { session, donor } = link!;
      if (!donor.takesForwarded || !namesPresentLog(session, this.#replica)) continue;
      if (!missed.delete(session.hello!.slot)) continue;
      stats.framesSent += frames.length;
      stats.framesForwarded += frames.length;
      session.sendEncoded(message);
    }
    return [...missed];
  }
}
