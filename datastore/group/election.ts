/**
 * Decides who is the primary (group rules 2, 3 and 10). A term is a counter × 256 + the slot of the member
 * that began it, so no two members stand in the same term.
 */
import { limits } from '../base/limits.ts';
import type { Vector } from '../replication/log/vector.ts';
import type { Standing } from './messages.ts';
import { ignore, type GroupParts } from './parts.ts';

export const termCounter = (term: number): number => Math.floor(term / limits.slots);

type Voter = Standing & { readonly slot: number };

/** Positive if `a` has the newer history. */
const compareHistories = (a: Standing, b: Standing): number =>
  a.historyTerm - b.historyTerm || a.revision - b.revision;

interface Candidacy {
  readonly sinceMs: number;
  /** What each voter held when it voted. */
  readonly votes: Map<number, Vector>;
}

export class Election {
  /** The slot of the primary, which may be this replica. */
  primary: number | null = null;
  /** The member to which this replica has handed over, until there is a primary again. */
  successor: number | null = null;
  /** The highest term that is durable here. */
  vote: number;
  readonly #parts: GroupParts;
  readonly #slot: number;
  #candidacy: Candidacy | null = null;

  constructor(parts: GroupParts) {
    this.#parts = parts;
    this.#slot = parts.store.self.slot;
    this.vote = this.term;
  }

  get term(): number {
    return this.#parts.store.history.state?.term ?? 0;
  }

  get isCandidate(): boolean {
    return this.#candidacy !== null;
  }

  /** Takes the next step, from what this replica and those in reach last said. */
  decide(own: Standing): void {
    const { inReach } = this.#parts.roster;
    const others = inReach.flatMap(({ slot, standing }) => (standing === null ? [] : { ...standing, slot }));
    if (this.primary === this.#slot && others.every(({ term }) => term <= this.term)) return;

    const [best] = others
      .filter(({ role, term }) => role === 'primary' && term >= this.term)
      .sort((a, b) => b.term - a.term);
    const hadPrimary = this.primary !== null;
    this.primary = best?.slot ?? null;
    if (best !== undefined) {
      this.#candidacy = this.successor = null;
      return this.#take(best.term);
    }
    // Its history may grow until it has given up its role.
    if (hadPrimary) return;

    for (const other of others)
      if (other.role === 'candidate' && other.term > this.term && compareHistories(other, own) >= 0) {
        this.#candidacy = null;
        this.#take(other.term);
      }
    // One that has not spoken yet may be the primary.
    if (own.role === 'forming' || others.length < inReach.length) return;
    if (!this.#isFavourite({ ...own, slot: this.#slot }, others)) this.#candidacy = null;
    else if (this.#candidacy === null || others.some(({ term }) => term > this.term)) this.#stand();
    else this.#count(this.#candidacy, others);
  }

  /** The primary has lost a member. If that goes on alone, it must be the one that yields later. */
  outrankLoner(): void {
    const { roster, clock, timeoutMs } = this.#parts;
    const loyal = roster.inReach.filter(
      ({ heardMs, standing }) =>
        standing?.role === 'follower' && clock.monotonicMs() - heardMs < timeoutMs / 2,
    );
    if (2 * (loyal.length + 1) > roster.fellows.length + 1) this.#take(this.#nextTerm(2));
  }

  resign(successor: number): void {
    this.primary = null;
    this.successor = successor;
  }

  /** Whether nobody in reach has a primary, or a better claim than this replica. */
  #isFavourite(own: Voter, others: readonly Voter[]): boolean {
    const { needsSecond, roster } = this.#parts;
    if (needsSecond && others.length === 0 && roster.fellows.length > 0) return false;
    const successor = [own, ...others].find((voter) => voter.successor !== null)?.successor;
    const willingness = ({ role, isReluctant, slot }: Voter): number =>
      role === 'forming' || isReluctant ? 0 : slot === successor ? 2 : 1;
    return others.every(
      (other) =>
        (other.role === 'forming' ||
          other.role === 'electing' ||
          (other.role === 'candidate' && other.term !== this.term)) &&
        (compareHistories(own, other) || willingness(own) - willingness(other) || other.slot - own.slot) > 0,
    );
  }

  #stand(): void {
    this.#candidacy = { sinceMs: this.#parts.clock.monotonicMs(), votes: new Map() };
    this.#take(this.#nextTerm(1));
  }

  #count({ sinceMs, votes }: Candidacy, others: readonly Voter[]): void {
    const { store, links, mesh, clock, timeoutMs } = this.#parts;
    const waitedMs = clock.monotonicMs() - sinceMs;
    let hasWon = this.vote === this.term;
    for (const { slot, role, term, vote, vector, revision } of others) {
      // It has never been in the group, so it has confirmed nothing.
      if (role === 'forming' && revision === 0) continue;
      if (vote === this.term && !votes.has(slot)) votes.set(slot, vector);
      const held = votes.get(slot);
      if (held !== undefined && store.replica.durable.covers(held)) continue;
      // A voter may have confirmed a record without a revision, such as the grant of a lease.
      if (held !== undefined) links.pull(mesh.via(slot));
      // A full disk, there or here, must not leave the group without a primary.
      const isStuck = held === undefined ? term === this.term : !store.replica.writable;
      if (waitedMs < (isStuck ? 2 : 10) * timeoutMs) hasWon = false;
    }
    if (!hasWon) return;
    this.primary = this.#slot;
    this.#candidacy = this.successor = null;
  }

  #nextTerm(step: number): number {
    const terms = this.#parts.roster.inReach.map(({ standing }) => standing?.term ?? 0);
    return (termCounter(Math.max(this.term, ...terms)) + step) * limits.slots + this.#slot;
  }

  #take(term: number): void {
    if (term === this.term) return;
    const { history, replica } = this.#parts.store;
    history.update(this.primary === this.#slot ? { term, historyTerm: term } : { term });
    replica.flushed().then(() => {
      this.vote = term;
      this.#parts.changed();
    }, ignore);
  }
}
