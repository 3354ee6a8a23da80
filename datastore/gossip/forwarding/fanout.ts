/**
 * Gets this replica's batches to all peers. Normally each peer gets them directly. In a large cluster that
 * multiplies the traffic of a steady writer by the number of members, so it sends a batch to one peer only,
 * which forwards it to the others (forwarder.ts). The peers take turns.
 *
 * Forwarding only saves traffic. If a peer does not forward a batch, a second one is asked, because sending
 * it directly costs as much as dozens of forwarded batches. What is still missing then is sent directly after
 * all, or fetched by anti-entropy.
 */
import { limits } from '../../base/limits.ts';
import type { Clock, Random, Timer } from '../../host/host.ts';
import { writesIn } from '../frame-writes.ts';
import { pushDelayMs } from '../pace.ts';
import type { ActiveLink, Peer } from '../peer.ts';
import type { Peers } from '../peers.ts';
import type { PushBatch } from '../push-batcher.ts';

interface ForwardedBatch {
  readonly request: number;
  readonly batch: PushBatch;
  /** The links on which it has not been sent directly. */
  readonly targets: Map<ActiveLink, Peer>;
  /** Whether another peer was asked to forward it before. */
  readonly isRetry: boolean;
}

const slotOf = ({ session }: ActiveLink): number => session.hello!.slot;

/** Whether that is more than one peer forwards at a time. */
const isHeavy = ({ batches, bytes }: { batches: number; bytes: number }): boolean =>
  batches > limits.forward_batches || bytes > limits.forward_bytes;

/** If a failed forwarder delayed such a batch, the former keeper could end a lease that is being renewed. */
const changesKeeper = ({ frames }: PushBatch): boolean =>
  [...writesIn(frames)].some(({ lease }) => lease === 'newKeeper');

export class Fanout {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #peers: Peers;
  #lastMs = -Infinity;
  #pingedMs = -Infinity;
  /** Batches are sent directly until then; monotonic. */
  #directUntilMs = -Infinity;
  /** The batches that have followed each other closely. Through different peers they could change order. */
  #burst = { batches: 0, bytes: 0 };
  #forwarder: { readonly peer: Peer; readonly link: ActiveLink } | null = null;
  #requests = 0;
  #unconfirmed: ForwardedBatch[] = [];
  /** The last batch that has been forwarded. It may still be on its way. */
  #confirmed: ForwardedBatch | null = null;
  /** Runs while a batch is unconfirmed, and after the last one. */
  #timer: Timer | null = null;
  /** When each peer last took too long to forward; monotonic. */
  #failedMs = new WeakMap<Peer, number>();

  constructor(clock: Clock, random: Random, peers: Peers) {
    this.#clock = clock;
    this.#random = random;
    this.#peers = peers;
  }

  send(batch: PushBatch): void {
    const targets = this.#isSteady(batch) && !changesKeeper(batch) ? this.#targets() : null;
    if (targets !== null && this.#chooseForwarder(targets)) return this.#forward(batch, targets);
    this.#repeatForAll();
    for (const peer of this.#peers.values()) peer.link?.donor.push(batch);
  }

  /** Somebody waits until all peers hold this replica's writes. */
  pause(): void {
    this.#directUntilMs = this.#clock.monotonicMs() + limits.forward_pause_ms;
    this.#repeatForAll();
  }

  /** Sends directly what may not have reached this peer yet. Later frames are of no use without it. */
  repeatFor(link: ActiveLink): void {
    for (const forwarded of [this.#confirmed, ...this.#unconfirmed]) this.#repeat(forwarded, link);
  }

  /** A peer has answered a request. @param missed the slots of the members that it has not sent the batch */
  receiveConfirmation(from: ActiveLink, request: number, missed: readonly number[]): void {
    const [first] = this.#unconfirmed;
    if (from !== this.#forwarder?.link || request !== first?.request) return;
    const isRefused = [...first.targets.keys()].every((link) => missed.includes(slotOf(link)));
    if (isRefused && this.#retry()) return;
    this.#unconfirmed.shift();
    // If the last batch is lost after all, no later one shows the gap.
    if (this.#unconfirmed.length === 0) this.#setTimer(limits.forward_repeat_ms, () => this.#repeatForAll());
    for (const link of first.targets.keys()) {
      if (!missed.includes(slotOf(link))) continue;
      this.#repeat(this.#confirmed, link);
      this.#repeat(first, link);
    }
    this.#confirmed = first;
  }

  /** Whether this replica has been writing small batches for a while, neither rarely nor very often. */
  #isSteady({ message, ackWanted }: PushBatch): boolean {
    if (ackWanted || this.#peers.size < limits.forward_peers) return false;
    const now = this.#clock.monotonicMs();
    const gapMs = now - this.#lastMs;
    this.#lastMs = now;
    if (gapMs >= this.#intervalMs / 2) this.#burst = { batches: 0, bytes: 0 };
    this.#burst.batches++;
    this.#burst.bytes += message.length;
    // After such a gap the last batch has been sent to all peers, so forwarding it has saved nothing.
    if (isHeavy(this.#burst) || gapMs > limits.forward_repeat_ms) this.pause();
    return now >= this.#directUntilMs;
  }

  /** Between two batches of small frames. */
  get #intervalMs(): number {
    return limits.push_batch_ms + pushDelayMs(this.#peers.size + 1);
  }

  /** @returns null if they are too few to be worth it */
  #targets(): Map<ActiveLink, Peer> | null {
    const peers = this.#peers.linked.filter(
      ({ link, stats }) => stats.state === 'ready' && link!.donor.takesForwarded,
    );
    return 2 * peers.length > limits.forward_peers ? new Map(peers.map((peer) => [peer.link!, peer])) : null;
  }

  /** @returns whether there is one */
  #chooseForwarder(targets: ReadonlyMap<ActiveLink, Peer>): boolean {
    const last = this.#forwarder;
    if (last !== null && (this.#unconfirmed.length > 0 || this.#burst.batches > 1))
      return targets.has(last.link);
    if (this.#chooseNextForwarder([...targets.values()])) return true;
    // If so many peers have failed, they have a common cause, such as busy disks. It may have ended already.
    this.#failedMs = new WeakMap();
    return false;
  }

  /** @returns whether there is one */
  #chooseNextForwarder(peers: readonly Peer[]): boolean {
    const last = this.#forwarder;
    const sinceMs = this.#clock.monotonicMs() - limits.forwarder_rest_ms;
    const able = this.#nearby(peers).filter((peer) => (this.#failedMs.get(peer) ?? -Infinity) < sinceMs);
    // Otherwise a few peers would send what this replica saves.
    if (able.length === 0 || 2 * able.length < peers.length) return false;
    able.sort((a, b) => slotOf(a.link!) - slotOf(b.link!));
    const peer =
      last === null
        ? able[Math.floor(this.#random.float() * able.length)]!
        : (able.find(({ link }) => slotOf(link!) > slotOf(last.link)) ?? able[0]!);
    this.#forwarder = { peer, link: peer.link! };
    return true;
  }

  /** The others are pinged now and then: a link's last ping may be minutes old, and from a busy start. */
  #nearby(peers: readonly Peer[]): Peer[] {
    const isNear = ({ stats }: Peer): boolean => stats.rttMs < this.#intervalMs / 2;
    const now = this.#clock.monotonicMs();
    if (now - this.#pingedMs >= limits.forward_pause_ms) {
      this.#pingedMs = now;
      for (const peer of peers) if (!isNear(peer)) peer.link!.session.ping();
    }
    return peers.filter(isNear);
  }

  #forward(batch: PushBatch, targets: Map<ActiveLink, Peer>): void {
    for (const link of this.#peers.links) {
      if (targets.has(link)) {
        link.donor.announce(batch);
        continue;
      }
      this.repeatFor(link);
      link.donor.push(batch);
    }
    this.#request({ ...batch, made: null }, targets, false);
  }

  #request(batch: PushBatch, targets: Map<ActiveLink, Peer>, isRetry: boolean): void {
    const forwarder = this.#forwarder!;
    targets.delete(forwarder.link);
    const request = ++this.#requests;
    // Later batches do not extend the time: a slow forwarder would keep its turn for ever.
    if (this.#unconfirmed.length === 0)
      this.#setTimer(limits.forward_wait_ms, () => this.#fail(forwarder.peer));
    this.#unconfirmed.push({ request, batch, targets, isRetry });
    forwarder.peer.stats.framesSent += batch.frames.length;
    const slots = [...targets.keys()].map(slotOf);
    forwarder.link.session.send({ type: 'forward', request, slots, frames: batch.frames });
  }

  /** Gives all unconfirmed batches to the next peer, which keeps their order. @returns whether it has */
  #retry(): boolean {
    const batches = this.#unconfirmed;
    const first = batches[0]!;
    const bytes = batches.reduce((sum, { batch }) => sum + batch.message.length, 0);
    if (first.isRetry || isHeavy({ batches: batches.length, bytes })) return false;
    const lacking = [...(this.#targets() ?? [])].filter(([link]) => first.targets.has(link));
    if (!this.#chooseNextForwarder(lacking.map(([, peer]) => peer))) return false;
    this.#unconfirmed = [];
    for (const { batch, targets } of batches) this.#request(batch, targets, true);
    return true;
  }

  #fail(forwarder: Peer): void {
    this.#failedMs.set(forwarder, this.#clock.monotonicMs());
    if (this.#retry()) return;
    this.#forwarder = null;
    this.pause();
  }

  #repeatForAll(): void {
    if (this.#confirmed === null && this.#unconfirmed.length === 0) return;
    for (const link of this.#peers.links) this.repeatFor(link);
    this.#confirmed = null;
    this.#unconfirmed = [];
    this.#timer?.cancel();
  }

  #repeat(forwarded: ForwardedBatch | null, link: ActiveLink): void {
    const peer = forwarded?.targets.get(link);
    if (forwarded === null || peer?.link !== link) return;
    forwarded.targets.delete(link);
    if (peer.ackedClock < forwarded.batch.clock) link.donor.push(forwarded.batch);
  }

  #setTimer(ms: number, fn: () => void): void {
    this.#timer?.cancel();
    this.#timer = this.#clock.after(ms, fn);
  }
}
