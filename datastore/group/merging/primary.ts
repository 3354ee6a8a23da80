/** The primary of a merging group: one follower confirms each answer, and without any it answers alone. */
import type { Feed } from '../feed.ts';
import type { SessionMessage } from '../messages.ts';
import { Primary, PROOF_TIMEOUTS } from '../primary.ts';

export class MergingPrimary extends Primary {
  readonly confirmsFirst = false;
  #unsubscribe: (() => void) | null = null;
  /** What was durable when the last round began. */
  #roundPoint: unknown = null;
  /** When the newest round began that a follower has confirmed. */
  #provenMs = -Infinity;
  #waitingSinceMs = 0;
  #tickMs = 0;
  /** The first tick at which calls could be evaluated. */
  #openedMs: number | null = null;
  #isAlone = false;
  /** Whether a majority confirmed this primary at the last tick; if not, whether a client has used it since. */
  #support: 'majority' | 'none' | 'clients' = 'none';

  /** When the newest round began that a majority of the group has confirmed. Infinity in a group of one. */
  get majorityMs(): number {
    const needed = Math.ceil(this.parts.roster.fellows.length / 2);
    if (needed === 0) return Infinity;
    const proven = Array.from(this.feeds.values(), ({ provenMs }) => provenMs);
    return proven.sort((a, b) => (a > b ? -1 : 1))[needed - 1] ?? -Infinity;
  }

  /**
   * Group rule 11. The clients of a primary without a majority may all have moved to the other members, and
   * renew their leases there. So it ends no lease until a client has written or renewed here.
   */
  override noteCall(showsClient: (isNew: boolean) => boolean): void {
    if (this.#support !== 'none') return;
    const { clock, timeoutMs } = this.parts;
    const isNew = this.#openedMs === null || clock.monotonicMs() - this.#openedMs < timeoutMs;
    if (showsClient(isNew)) this.#support = 'clients';
  }

  position(): number {
    return this.#roundPoint === this.parts.store.disk.durable ? this.round : this.nextRound();
  }

  /** Group rule 5. */
  confirmation(): Promise<void> {
    return this.#isAlone && this.isConfirmed ? Promise.resolve() : this.confirmed.wait(this.nextRound());
  }

  override end(): void {
    this.parts.links.holdsFrames = false;
    this.#unsubscribe?.();
    super.end();
  }

  override tick(wasPaused: boolean): void {
    if (!this.isRunning) return;
    const { clock, roster, timeoutMs, needsSecond, log } = this.parts;
    const nowMs = (this.#tickMs = clock.monotonicMs());
    const { inReach, missing, fellows } = roster;
    if (wasPaused && inReach.length > 0) {
      this.#isAlone = false;
      this.#waitingSinceMs = nowMs;
    }
    if (needsSecond && fellows.length > 0) this.#isAlone = false;
    else if (
      !this.#isAlone &&
      (nowMs - this.#waitingSinceMs >= timeoutMs || inReach.length + missing.length === 0)
    ) {
      this.#isAlone = true;
      if (fellows.length > 0) log.warn('no follower confirms the answers of this primary; answering alone');
    }
    if (this.isOpen) this.#openedMs ??= nowMs;
    if (this.#hasMajority) this.#support = 'majority';
    else if (this.#support === 'majority') this.#support = 'none';
    super.tick(wasPaused);
  }

  override receive(from: number, message: SessionMessage): void {
    const feed = this.feeds.get(from);
    if (message.type === 'join') this.join(from, message);
    else if (message.type !== 'confirm') super.receive(from, message);
    else if (feed?.session === message.session) this.#confirm(feed, message.pieces);
  }

  beforeSend(): void {
    if (!this.isRunning) return;
    const { store, mesh } = this.parts;
    const point = store.disk.durable;
    if (this.wantsRound) {
      this.#roundPoint = point;
      this.beginRound();
      if (this.#isAlone && this.isConfirmed) this.#reach(this.round, store.history.visibleRevision);
    }
    const { term } = store.history.state!;
    for (const [slot, feed] of this.feeds)
      if (feed.isDue(this.round))
        this.unlessDamaged(slot, () => {
          const { piece, round } = feed.next(this.round);
          mesh.send(slot, { type: 'feed', session: feed.session, round, term, vector: point.vector, piece });
        });
  }

  /** The records go last, so that a follower has their versions already, and writes both in one flush. */
  override afterSend(): void {
    const { links } = this.parts;
    links.holdsFrames = this.feeds.size > 0;
    if (this.feeds.size > 0) links.flushFrames();
    super.afterSend();
  }

  /** After a pause, even a write that is never answered would do harm, because it is merged later. */
  protected get isConfirmed(): boolean {
    const { clock, timeoutMs, roster } = this.parts;
    if (!this.isRunning) return false;
    if (!this.#isAlone) return clock.monotonicMs() - this.#provenMs < PROOF_TIMEOUTS * timeoutMs;
    return clock.monotonicMs() - this.#tickMs < timeoutMs / 2 || roster.inReach.length === 0;
  }

  protected get isUsed(): boolean {
    return this.#support === 'clients' || this.#hasMajority;
  }

  protected prepare(): void {
    this.parts.watchGate.close();
    this.#unsubscribe = this.parts.store.source.onVisible(() => this.nextRound());
  }

  protected override tookOver(): void {
    const { roster, clock } = this.parts;
    this.#waitingSinceMs = roster.inReach.length === 0 ? -Infinity : clock.monotonicMs();
  }

  get #hasMajority(): boolean {
    const { clock, timeoutMs } = this.parts;
    return clock.monotonicMs() - this.majorityMs < PROOF_TIMEOUTS * timeoutMs;
  }

  #confirm(feed: Feed, pieces: number): void {
    const { clock, timeoutMs, mesh } = this.parts;
    const nowMs = clock.monotonicMs();
    const wasOpen = this.isOpen;
    feed.confirm(pieces, nowMs);
    this.#reach(feed.confirmedRound, feed.confirmedRevision);
    feed.provenMs = this.beganMs.get(feed.confirmedRound) ?? feed.provenMs;
    this.#provenMs = Math.max(this.#provenMs, feed.provenMs);
    // A follower that is far behind would hold up every answer.
    if (nowMs - this.#provenMs < timeoutMs / 2) {
      this.#isAlone = false;
      this.#waitingSinceMs = nowMs;
    }
    if (feed.isDue(this.round)) mesh.schedule();
    if (!wasOpen) this.parts.changed();
  }

  #reach(round: number, revision: number): void {
    this.parts.watchGate.openUpTo(revision);
    this.confirmed.reach(round);
  }
}
