/**
 * Moves a member from one generation of its group to the next (quorum rules 10 and 11). To change the group's
 * kind, its primary waits until all hold its history, and proposes a generation. Each member durably promises to
 * take part in no election until it knows the outcome. If all have promised, the primary begins the generation.
 */
import { rethrowBug } from '../base/assert.ts';
import { groupLimits } from '../base/group-limits.ts';
import { limits } from '../base/limits.ts';
import type { Generation, Proposal } from '../store/group-port.ts';
import type { Standing } from './messages.ts';
import type { GroupParts } from './parts.ts';
import { slotOfTerm, termAbove } from './terms.ts';

export interface KindChangeEvents {
  /** The replica must give up its role now. */
  resign(): void;
  /** It is durably in a new generation. */
  entered(): void;
  /** Random, above 0. */
  drawId(): number;
}

type Heard = Standing & { readonly slot: number };

export class KindChange {
  readonly #parts: GroupParts;
  readonly #events: KindChangeEvents;
  #proposal: { readonly generation: Proposal; readonly untilMs: number } | null = null;
  #retryMs = -Infinity;
  #isWriting = false;

  constructor(parts: GroupParts, events: KindChangeEvents) {
    this.#parts = parts;
    this.#events = events;
  }

  get generation(): number {
    return this.#parts.store.history.state?.generation ?? 0;
  }

  get proposal(): Proposal | null {
    return this.#proposal?.generation ?? null;
  }

  /** While a promise or a generation is not durable, the replica must not speak of it. */
  get isWriting(): boolean {
    return this.#isWriting;
  }

  /** Whether the replica takes part in no election. */
  get isUndecided(): boolean {
    return this.#isWriting || this.#proposal !== null || this.#promise !== null;
  }

  /** Whether all members are here, and ask for the other kind. Only the primary asks. */
  get isDue(): boolean {
    const { store, roster, wishes, clock } = this.#parts;
    const other = store.entries.isUsed ? 'continue' : 'stop';
    if (wishes.withoutQuorum !== other || clock.monotonicMs() < this.#retryMs) return false;
    if (wishes.isFounding && roster.evictedQuorum.length > 0) return false;
    const isReady = (standing: Standing | null): boolean =>
      standing?.role === 'follower' &&
      standing.withoutQuorum === other &&
      standing.generation === this.generation;
    return roster.unmet.length === 0 && roster.fellows.every((one) => one.isInReach && isReady(one.standing));
  }

  /** For a primary that has resigned, and whose followers all hold everything. */
  propose(): void {
    const { store, roster, wishes, clock, timeoutMs } = this.#parts;
    const isQuorum = !store.entries.isUsed;
    const own = { slot: store.members.self.slot, disk: store.history.state!.disk! };
    const members = [own, ...roster.fellows.map(({ slot, standing }) => ({ slot, disk: standing!.disk }))];
    const voters = isQuorum ? members.sort((a, b) => a.slot - b.slot).slice(0, wishes.votersMax) : [];
    const generation = { number: this.#nextNumber(), isQuorum, voters, votersMax: wishes.votersMax };
    const untilMs = clock.monotonicMs() + 2 * timeoutMs;
    this.#proposal = { generation: { ...generation, id: this.#events.drawId() }, untilMs };
  }

  postpone(): void {
    const { clock, timeoutMs } = this.#parts;
    this.#proposal = null;
    this.#retryMs = clock.monotonicMs() + groupLimits.kind_retry_timeouts * timeoutMs;
  }

  /** Begins a generation in which this replica is the only voter. Resolves when that is durable. */
  async override(): Promise<void> {
    const { store, wishes } = this.#parts;
    const voters = [{ slot: store.members.self.slot, disk: store.history.state!.disk! }];
    const generation = { number: this.#nextNumber(), isQuorum: true, voters, votersMax: wishes.votersMax };
    await this.#enter(() => store.overrideQuorum(generation));
  }

  /** @param term this replica's */
  step(term: number): void {
    if (this.#isWriting) return;
    const { heard } = this.#parts.roster;
    this.#endFounding(heard);
    const next = this.#laterGeneration(heard) ?? this.#decide(heard);
    if (next !== null) void this.#enter(() => this.#parts.store.enterGeneration(next)).catch(rethrowBug);
    else if (this.#proposal === null) this.#answer(heard, term);
  }

  get #promise(): Proposal | null {
    return this.#parts.store.history.state?.promise ?? null;
  }

  /** A new member takes the kind of the group that it finds. */
  #endFounding(heard: readonly Heard[]): void {
    const { wishes, roster, store } = this.#parts;
    if (!wishes.isFounding || heard.some(({ isQuorum }) => isQuorum)) return;
    const haveAllMet = roster.haveAllMet;
    // A member that still copies the store's data does not know yet which kind its group had.
    const isMerging = ({ isFounding, historyTerm, role }: Heard): boolean =>
      !isFounding && (historyTerm > 0 || (haveAllMet && role !== 'forming'));
    if (heard.some(isMerging)) store.history.save({ isFounding: false });
  }

  #nextNumber(): number {
    const { roster, store, clock } = this.#parts;
    const known = roster.fellows.map(({ standing }) => standing?.generation ?? 0);
    // A group whose directories were all quarantined must not take the number that those have.
    const byClock = Math.floor(clock.wallMs() / 1_000) * limits.slots;
    return termAbove(
      [this.generation, this.#promise?.number ?? 0, byClock, ...known],
      store.members.self.slot,
    );
  }

  #laterGeneration(heard: readonly Heard[]): Generation | null {
    const promise = this.#promise;
    const later = heard.filter(({ generation }) => generation > this.generation);
    if (
      later.some(
        ({ generation, isQuorum }) => generation === promise?.number && isQuorum === promise.isQuorum,
      )
    )
      return promise;
    const [newest] = later
      .filter(({ isQuorum, role }) => !isQuorum || role === 'primary')
      .sort((a, b) => b.generation - a.generation);
    if (newest === undefined) return null;
    return { number: newest.generation, isQuorum: newest.isQuorum, voters: [], votersMax: 0 };
  }

  /** At the member that has proposed. A restart cancels, because the proposal is not durable. */
  #decide(heard: readonly Heard[]): Generation | null {
    if (this.#proposal === null) return null;
    const { roster, clock } = this.#parts;
    const { generation, untilMs } = this.#proposal;
    const promised = heard.filter(({ promised: id }) => id === generation.id);
    if (promised.length === roster.fellows.length) return generation;
    if (clock.monotonicMs() >= untilMs) this.postpone();
    return null;
  }

  #answer(heard: readonly Heard[], term: number): void {
    const { history } = this.#parts.store;
    const promise = this.#promise;
    if (promise === null) {
      const proposer = heard.find(
        (other) => other.proposal !== null && other.generation === this.generation && other.term === term,
      );
      if (proposer !== undefined) this.#save(() => history.save({ promise: proposer.proposal }));
      return;
    }
    const proposer = heard.find(({ slot }) => slot === slotOfTerm(promise.number));
    const isWithdrawn =
      proposer !== undefined && proposer.proposal?.id !== promise.id && proposer.generation < promise.number;
    // Members that have voted in a later term never promise, so the proposal cannot succeed any more.
    const isOutvoted = heard.some(
      (other) =>
        other.isQuorum &&
        other.role === 'primary' &&
        other.generation === this.generation &&
        other.term > term,
    );
    if (isWithdrawn || isOutvoted) this.#save(() => history.save({ promise: null }));
  }

  #save(write: () => void): void {
    const { store } = this.#parts;
    this.#write(() => {
      write();
      return store.disk.flushed();
    }).then(() => this.#parts.changed(), rethrowBug);
  }

  async #enter(write: () => Promise<void>): Promise<void> {
    await this.#write(write, () => {
      this.#proposal = null;
      this.#events.entered();
    });
    this.#parts.changed();
  }

  async #write(write: () => Promise<void>, written?: () => void): Promise<void> {
    const { disk, entries } = this.#parts.store;
    this.#isWriting = true;
    this.#events.resign();
    // A primary's last entry is made by the next group commit.
    while (entries.isLeading) await disk.flushed();
    await write();
    written?.();
    this.#isWriting = false;
  }
}
