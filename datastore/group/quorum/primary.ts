/** The primary of a quorum group: it sends its entries, counts who holds them, and changes the voters. */
import { stopIfInvariantBroken } from '../../base/assert.ts';
import { MalformedError } from '../../base/bytes.ts';
import {
  lastCommonIndex,
  type Entry,
  type HistorySource,
  type Lineage,
  type Voter,
} from '../../store/group-port.ts';
import type { Feed } from '../feed.ts';
import type { Body, SessionMessage } from '../messages.ts';
import type { GroupParts } from '../parts.ts';
import { Primary, PROOF_TIMEOUTS } from '../primary.ts';
import type { Witness } from '../witness/witness.ts';
import { Backlog, type Round } from './backlog.ts';
import { committedRound, type Holder } from './commit.ts';
import { isQuorum, nextVoters, type Seat } from './voters.ts';

/** What the primary keeps of one session, besides its feed. */
interface Session extends Holder {
  first: number;
  last: number;
  /** The last round whose records have been sent, and the last lineage. */
  framedRound: number;
  lineage: Lineage | null;
  /** The last round that the follower knows to be committed. */
  toldRound: number;
  toldShort: boolean;
  fetch: ReturnType<HistorySource['respondTo']> | null;
}

export class QuorumPrimary extends Primary {
  /** A follower may have shown an entry that is not settled here yet. */
  readonly confirmsFirst = true;
  readonly #term: number;
  readonly #firstVoters: readonly Voter[];
  readonly #witness: Witness;
  readonly #backlog = new Backlog();
  readonly #sessions = new Map<number, Session>();
  /** With this round, the fence and all of the takeover are committed. */
  #openingRound = Infinity;
  /** When the newest committed round began. */
  #provenMs = -Infinity;
  /** The last round without writes in this tick. The next waits for its commit, so that more reads share it. */
  #emptyRound = 0;

  /** @param voters those that have elected it */
  constructor(parts: GroupParts, term: number, voters: readonly Voter[], witness: Witness) {
    super(parts);
    this.#witness = witness;
    this.#term = term;
    this.#firstVoters = voters;
  }

  /** Raft's ReadIndex. A follower that makes a quorum with the primary needs no further round to prove that. */
  position(slot: number, since: number): number {
    return this.round > since || this.#isQuorumWith(slot) ? this.round : this.nextRound();
  }

  confirmation(since = this.round): Promise<void> {
    if (this.round > since) return this.confirmed.wait(this.round);
    return this.confirmed.wait(isQuorum(this.#deciders, [this.#self]) ? this.round : this.nextRound());
  }

  override whenCovered(): Promise<void> | undefined {
    const { disk } = this.parts.store;
    return disk.isBlocked ? undefined : disk.flushed();
  }

  override roundOf(slot: number): number {
    return this.#sessions.get(slot)?.last ?? 0;
  }

  override end(): void {
    this.parts.links.isFeeding = this.parts.store.entries.isShortOfSpace = false;
    super.end();
  }

  override tick(wasPaused: boolean): void {
    this.#emptyRound = 0;
    super.tick(wasPaused);
    this.review();
  }

  /** Looks at what the members have said: whether a quorum has room for writes, and who should vote. */
  review(): void {
    const { store, roster } = this.parts;
    const { heard } = roster;
    const roomy = [this.#self, ...heard.filter(({ isFull }) => !isFull)];
    store.entries.isShortOfSpace =
      !store.disk.isWritable || (roomy.length <= heard.length && !isQuorum(this.#deciders, roomy));
    if (this.#witness.isAlone) this.#count();
    if (this.isOpen && store.entries.isSteady) this.#changeVoters();
  }

  override receive(from: number, message: SessionMessage): void {
    if (message.type === 'joinQuorum') return this.#join(from, message);
    const feed = this.feeds.get(from);
    if (feed?.session !== message.session) return;
    if (message.type === 'confirmEntries') this.#confirm(feed, this.#sessions.get(from)!, message);
    else if (message.type === 'wantRecords') this.#sendRecords(from, message);
    else super.receive(from, message);
  }

  override dismiss(slot: number): void {
    this.#sessions.get(slot)?.fetch?.response.close();
    this.#sessions.delete(slot);
    super.dismiss(slot);
  }

  beforeSend(): void {
    const { last } = this.#backlog;
    if (!this.isRunning || last === undefined) return;
    if (this.wantsRound && (this.confirmed.reached >= this.#emptyRound || !this.isOpen)) {
      this.#add(last.entry, null);
      this.#emptyRound = this.round;
    }
    let sent = this.confirmed.reached;
    for (const [slot, feed] of this.feeds) {
      const session = this.#sessions.get(slot)!;
      if (feed.isDue(this.round)) this.unlessDamaged(slot, () => this.#sendPiece(feed, session));
      else this.#tellCommit(feed, session);
      sent = Math.min(sent, feed.sentRound);
    }
    this.#backlog.dropUpTo(sent);
  }

  protected get isConfirmed(): boolean {
    const { clock, timeoutMs } = this.parts;
    if (!this.isRunning || this.confirmed.reached < this.#openingRound) return false;
    return clock.monotonicMs() - this.#provenMs < PROOF_TIMEOUTS * timeoutMs;
  }

  protected get isUsed(): boolean {
    return true;
  }

  protected prepare(): void {
    const { store, links, watchGate } = this.parts;
    links.isFeeding = true;
    watchGate.openUpTo(Infinity);
    store.entries.lead(this.#term, this.#firstVoters, (entry, frame) => {
      if (!this.hasEnded) this.#add(entry, this.feeds.size > 0 ? frame() : null);
    });
  }

  protected override tookOver(): void {
    this.#openingRound = this.nextRound();
  }

  /** No other member of the group can renew or end a lease, whether it is in reach or not. */
  protected override formerKeepers(): number[] {
    return this.parts.roster.fellows.map(({ slot }) => slot);
  }

  get #voters(): readonly Voter[] {
    return this.parts.store.entries.lineage.voters;
  }

  /** The voters whose quorum commits. */
  get #deciders(): readonly Voter[] {
    return this.#witness.isAlone ? [this.#self] : this.#voters;
  }

  get #self(): Voter {
    const { members, history } = this.parts.store;
    return { slot: members.self.slot, disk: history.state!.disk! };
  }

  #isQuorumWith(slot: number): boolean {
    const session = this.#sessions.get(slot);
    return session !== undefined && isQuorum(this.#voters, [this.#self, session]);
  }

  #join(from: number, join: Body<'joinQuorum'>): void {
    const { store, mesh } = this.parts;
    const { session, term, disk, entry, settledIndex, openTerm } = join;
    if (term !== this.#term) return mesh.send(from, { type: 'dismissed', session });
    const ends = store.entries.termEnds;
    const hasTail = Math.max(settledIndex, lastCommonIndex([entry], ends)) < entry.index;
    if (hasTail || (openTerm ?? term) !== term) return mesh.send(from, { type: 'diverged', session, ends });
    this.dismiss(from);
    const nothing = {
      first: 0,
      last: 0,
      framedRound: 0,
      toldRound: 0,
      toldShort: false,
      lineage: null,
      fetch: null,
    };
    this.#sessions.set(from, { slot: from, disk, ...nothing });
    // A member that has entries has no acknowledged write that the primary lacks.
    this.joins.set(from, entry.index === 0 && openTerm === null ? join : { ...join, vector: new Map() });
    this.admitJoiners();
  }

  #add(entry: Entry, frame: Uint8Array | null): void {
    this.#backlog.add({ number: this.beginRound(), entry, frame });
    this.parts.mesh.schedule();
    this.#count();
  }

  #sendPiece(feed: Feed, session: Session): void {
    const { store, mesh } = this.parts;
    const next: Round | undefined = feed.sentRound === 0 ? undefined : this.#backlog.get(feed.sentRound + 1);
    const { number, entry, frame } = next ?? this.#backlog.last!;
    const { piece, round } = feed.next(number, entry);
    mesh.send(session.slot, {
      type: 'entry',
      session: feed.session,
      round,
      index: entry.index,
      vector: entry.vector,
      piece,
      frame: session.framedRound < number ? frame : null,
      lineage: session.lineage === entry.lineage ? null : entry.lineage,
      committed: this.#committed,
      isShort: store.entries.isShortOfSpace,
    });
    Object.assign(session, { framedRound: number, lineage: entry.lineage });
    Object.assign(session, { toldRound: this.confirmed.reached, toldShort: store.entries.isShortOfSpace });
  }

  get #committed(): Body<'committed'>['committed'] {
    const { settledIndex, settledRevision } = this.parts.store.entries;
    return { round: this.confirmed.reached, index: settledIndex, revision: settledRevision };
  }

  /** A follower that makes a quorum with the primary knows it by itself. */
  #tellCommit(feed: Feed, session: Session): void {
    const { store, mesh } = this.parts;
    // During a change, the follower may judge by other voters.
    const knows = store.entries.isSteady && this.#isQuorumWith(session.slot);
    const isShort = store.entries.isShortOfSpace;
    if ((session.toldRound === this.confirmed.reached || knows) && session.toldShort === isShort) return;
    Object.assign(session, { toldRound: this.confirmed.reached, toldShort: isShort });
    mesh.send(session.slot, {
      type: 'committed',
      session: feed.session,
      committed: this.#committed,
      isShort,
    });
  }

  #confirm(feed: Feed, session: Session, { pieces, first, last }: Body<'confirmEntries'>): void {
    const { clock, mesh } = this.parts;
    feed.confirm(pieces, clock.monotonicMs());
    if (last > feed.confirmedRound) throw new MalformedError('confirmation of an unsent round');
    Object.assign(session, { first, last });
    feed.provenMs = this.beganMs.get(last) ?? feed.provenMs;
    if (feed.isDue(this.round)) mesh.schedule();
    this.#count();
  }

  #count(): void {
    const { store, mesh, timeoutMs } = this.parts;
    const own = { ...this.#self, first: 1, last: this.round };
    const round = this.#backlog.get(committedRound(this.#deciders, [own, ...this.#sessions.values()]));
    if (round === undefined || round.number <= this.confirmed.reached) return;
    const wasOpen = this.isOpen;
    const provenMs = this.beganMs.get(round.number) ?? this.#provenMs;
    // A voter that starts or copies keeps its primary in office, but clients cannot renew their leases meanwhile.
    if (provenMs - this.#provenMs > timeoutMs) store.source.renewLeases();
    this.#provenMs = provenMs;
    store.entries.commit(round.entry.index, round.entry.revision);
    this.confirmed.reach(round.number);
    mesh.schedule();
    // Not at once: this may run within a group commit, or while messages are sent.
    if (!wasOpen && this.isOpen) queueMicrotask(() => this.parts.changed());
  }

  #sendRecords(to: number, { session: id, vector }: Body<'wantRecords'>): void {
    const { store, mesh } = this.parts;
    const session = this.#sessions.get(to)!;
    if ((vector === null) === (session.fetch === null)) throw new MalformedError('request for records');
    const { response, log } = (session.fetch ??= store.source.respondTo(vector!));
    response.next().then(
      (piece) => {
        if (piece === null || this.#sessions.get(to) !== session) return;
        if (response.hasEnded) session.fetch = null;
        mesh.send(to, {
          type: 'records',
          session: id,
          log,
          piece,
          round: response.hasEnded ? this.round : 0,
        });
      },
      (error: unknown) => {
        // The store reports damage. The follower tries again until the record is repaired or collected.
        stopIfInvariantBroken(error);
        if (this.#sessions.get(to) === session) this.dismiss(to);
      },
    );
  }

  #changeVoters(): void {
    const { store, roster, clock, timeoutMs, log, wishes } = this.parts;
    const { voters, votersMax } = store.entries.lineage;
    const { fellows } = roster;
    const isAgreed = fellows.every(({ standing }) => standing?.votersMax === wishes.votersMax);
    if (isAgreed && votersMax !== wishes.votersMax)
      return store.entries.amend({ votersMax: wishes.votersMax });
    const sinceMs = clock.monotonicMs() - timeoutMs / 2;
    const seats = fellows.map(({ slot, standing }): Seat => ({
      slot,
      disk: standing?.disk ?? null,
      isDraining: standing?.isDraining === true,
      awaitsPromotion: store.members.awaitsPromotion(slot),
      isCaughtUp: this.provenMsOf(slot) >= sinceMs,
    }));
    const own = { ...this.#self, isDraining: wishes.isDraining, isCaughtUp: true };
    const next = nextVoters({ voters, votersMax, seats: [own, ...seats], primary: own.slot });
    const change = this.#witness.amendment(next);
    if (change?.voters)
      log.info('changing the voters of the group', { voters: roster.namesOf(change.voters) });
    if (change !== null) store.entries.amend(change);
  }
}
