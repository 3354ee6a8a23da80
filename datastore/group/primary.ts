/**
 * One period in which this replica is the primary: it feeds its followers, which confirm its answers. The two
 * kinds of group differ in what a round contains, and in whose confirmations count.
 */
import { assert, rethrowBug } from '../base/assert.ts';
import { MalformedError } from '../base/bytes.ts';
import { groupLimits } from '../base/group-limits.ts';
import { DamagedError } from '../disk/journal/errors.ts';
import { Feed } from './feed.ts';
import type { Body, SessionMessage } from './messages.ts';
import type { GroupParts } from './parts.ts';
import { Rounds } from './rounds.ts';

/** For this part of the election timeout, a confirmation proves that its follower elects nobody else. */
export const PROOF_TIMEOUTS = 0.75;

export abstract class Primary {
  /** The calls that have begun. They fail if the period ends. */
  readonly evaluations = new Set<{ readonly waitsInQueue: boolean; end(): void }>();
  /** No further call is begun. */
  isHandingOver = false;
  /** Whether a linearizable read must be confirmed before it is served, instead of afterwards. */
  abstract readonly confirmsFirst: boolean;
  protected readonly parts: GroupParts;
  protected readonly feeds = new Map<number, Feed>();
  protected readonly joins = new Map<number, Body<'join'>>();
  protected readonly confirmed = new Rounds();
  /** When each round began that may still prove this replica to be the primary. */
  protected readonly beganMs = new Map<number, number>();
  protected wantsRound = false;
  #round = 0;
  #state: 'elected' | 'taking over' | 'running' | 'ended' = 'elected';
  #isAdopting = false;

  constructor(parts: GroupParts) {
    this.parts = parts;
  }

  /** Whether no other member can have taken this one's place. */
  protected abstract get isConfirmed(): boolean;

  /** Whether leases may expire (group rule 11). */
  protected abstract get isUsed(): boolean;

  /** Called before the store begins to issue revisions. */
  protected abstract prepare(): void;

  /** Queues the next piece for each follower that is due for one. */
  abstract beforeSend(): void;

  /**
   * The round with which a follower may give an answer that is ready now.
   * @param since the value of `round` when the call began
   */
  abstract position(slot: number, since: number): number;

  /** Resolves when an answer that is ready now may be given here. @throws PrimaryChanged */
  abstract confirmation(since?: number): Promise<void>;

  /** Group rule 8. Resolves when this replica issues revisions, or the period has ended. */
  async takeOver(): Promise<void> {
    assert(this.#state === 'elected', 'a primary takes over once');
    this.#state = 'taking over';
    this.prepare();
    await this.parts.store.source.lead(() => !this.hasEnded && !this.isHandingOver, {
      isConfirmed: () => this.isConfirmed,
      isUsed: () => this.isUsed,
    });
    if (this.hasEnded) return;
    this.#state = 'running';
    this.tookOver();
    this.tick(false);
    this.parts.changed();
  }

  /** Whether calls may be evaluated. */
  get isOpen(): boolean {
    return !this.isHandingOver && this.isConfirmed;
  }

  get hasEnded(): boolean {
    return this.#state === 'ended';
  }

  get followers(): Iterable<number> {
    return this.feeds.keys();
  }

  /** The last round that has begun. */
  get round(): number {
    return this.#round;
  }

  /** Called with each call that begins. @param showsClient whether it is a client's write or renewal */
  noteCall(_showsClient: (isNew: boolean) => boolean): void {}

  /** Resolves when an answer that depends on what is applied now is covered by the next `position`. */
  whenCovered(): Promise<void> | undefined {
    return undefined;
  }

  /** The last round that a follower holds; 0: none. */
  roundOf(slot: number): number {
    return this.feeds.get(slot)?.confirmedRound ?? 0;
  }

  /** When the last round that a follower holds began. */
  provenMsOf(slot: number): number {
    return this.feeds.get(slot)?.provenMs ?? -Infinity;
  }

  /** Begins a round soon. @returns its number */
  nextRound(): number {
    this.wantsRound = true;
    this.parts.mesh.schedule();
    return this.#round + 1;
  }

  end(): void {
    this.#state = 'ended';
    this.parts.store.history.follow();
    for (const slot of [...this.feeds.keys(), ...this.joins.keys()]) this.dismiss(slot);
    this.confirmed.end();
    for (const evaluation of this.evaluations) evaluation.end();
  }

  tick(_wasPaused: boolean): void {
    if (!this.isRunning) return;
    const { clock, timeoutMs, links, mesh } = this.parts;
    const nowMs = clock.monotonicMs();
    for (const [round, atMs] of this.beganMs) if (nowMs - atMs > timeoutMs) this.beganMs.delete(round);
    for (const [slot, { confirmedMs }] of this.feeds)
      if (nowMs - confirmedMs > groupLimits.stalled_follower_ms) this.dismiss(slot);
    this.admitJoiners();
    for (const slot of this.joins.keys()) links.pull(mesh.via(slot));
    this.#adoptLeases();
    this.nextRound();
  }

  /** @throws MalformedError */
  receive(from: number, message: SessionMessage): void {
    if (this.feeds.get(from)?.session !== message.session) return;
    if (message.type === 'ask') this.#tell(from, message);
    else if (message.type === 'wantValues') this.unlessDamaged(from, () => this.#sendValues(from, message));
  }

  /** The follower must join again. */
  dismiss(slot: number): void {
    const session = (this.feeds.get(slot) ?? this.joins.get(slot))?.session;
    if (session !== undefined) this.parts.mesh.send(slot, { type: 'dismissed', session });
    this.feeds.get(slot)?.close();
    this.feeds.delete(slot);
    this.joins.delete(slot);
  }

  afterSend(): void {
    for (const feed of this.feeds.values()) if (feed.isDue(this.#round)) this.parts.mesh.schedule();
  }

  admitJoiners(): void {
    if (this.joins.size === 0 || !this.isRunning || this.isHandingOver) return;
    const { store, mesh, clock } = this.parts;
    for (const [slot, join] of this.joins) {
      const admission = store.source.admit(join, () => this.admitJoiners());
      if (admission === null) continue;
      const { session } = join;
      this.joins.delete(slot);
      this.feeds.set(slot, new Feed(store.source.read(admission), session, clock.monotonicMs()));
      mesh.send(slot, { type: 'joined', session, ...admission });
      this.nextRound();
    }
  }

  protected get isRunning(): boolean {
    return this.#state === 'running';
  }

  /** Called when the store issues revisions. */
  protected tookOver(): void {}

  protected join(from: number, join: Body<'join'>): void {
    this.dismiss(from);
    this.joins.set(from, join);
    this.admitJoiners();
  }

  /** @returns its number */
  protected beginRound(): number {
    this.wantsRound = false;
    this.beganMs.set(++this.#round, this.parts.clock.monotonicMs());
    return this.#round;
  }

  /** The store reports the damage. The follower tries again until the value is repaired or compacted. */
  protected unlessDamaged(slot: number, send: () => void): void {
    try {
      send();
    } catch (error) {
      if (!(error instanceof DamagedError)) throw error;
      this.dismiss(slot);
    }
  }

  /** Group rule 7. A client with a foreign revision must find a higher one when it lists again. */
  #tell(to: number, { session, id, revision }: Body<'ask'>): void {
    const { history, source } = this.parts.store;
    const tell = (): void =>
      this.parts.mesh.send(to, { type: 'told', session, id, round: this.position(to, this.#round) });
    if (revision <= history.visibleRevision + 1) return tell();
    // The follower asks the successor.
    if (this.isHandingOver) return;
    void source.advanceAbove(revision).catch(rethrowBug).then(tell);
  }

  #sendValues(to: number, { session, versions }: Body<'wantValues'>): void {
    let bytes = 0;
    const values = versions.map(({ key, modRevision }) => {
      const version = this.parts.store.source.version(key, modRevision);
      if (version === null || bytes > groupLimits.piece_bytes)
        throw new MalformedError('request for values that were in no piece');
      bytes += version.valueLength;
      return { lease: version.lease, value: version.value };
    });
    this.parts.mesh.send(to, { type: 'values', session, values });
  }

  /** The members whose leases this replica may take. A former primary that is cut off may still renew its own. */
  protected formerKeepers(): number[] {
    const stopped = this.parts.roster.fellows.filter(({ standing }) => standing?.role === 'stopped');
    return [...this.feeds.keys(), ...stopped.map(({ slot }) => slot)];
  }

  /** Group rule 11. */
  #adoptLeases(): void {
    if (this.#isAdopting || !this.isOpen) return;
    this.#isAdopting = true;
    // If this replica cannot write now, the next tick tries again.
    void this.parts.store.source
      .adoptLeases(this.formerKeepers())
      .catch(rethrowBug)
      .then(() => (this.#isAdopting = false));
  }
}
