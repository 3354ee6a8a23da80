/** Runs the election of the group's present kind: tells it what the replica knows, and carries out its effects. */
import { rethrowBug } from '../base/assert.ts';
import { Election } from './merging/election.ts';
import { MergingPrimary } from './merging/primary.ts';
import type { Standing } from './messages.ts';
import type { GroupParts } from './parts.ts';
import type { Primary } from './primary.ts';
import { QuorumElection, type QuorumEffects } from './quorum/election.ts';
import type { QuorumView } from './quorum/view.ts';
import type { Elector } from './terms.ts';

export interface OwnSituation {
  readonly standing: Standing;
  readonly primary: Primary | null;
  /** Members that went on when this replica stopped may still return (group rule 14). */
  readonly awaitsSurvivors: boolean;
}

export class Elections {
  readonly #parts: GroupParts;
  readonly #view: QuorumView;
  #election: Election | QuorumElection;

  constructor(parts: GroupParts, view: QuorumView) {
    this.#parts = parts;
    this.#view = view;
    this.#election = this.#create();
  }

  get current(): Elector {
    return this.#election;
  }

  /** Call it when the replica has entered a generation. */
  renew(): void {
    this.#election = this.#create();
  }

  lostMember(nowMs: number): void {
    if (this.#election instanceof Election) this.#election.lostMember(nowMs);
  }

  /** @returns whether the group can elect only this replica, which may not stand */
  step(own: OwnSituation): boolean {
    const { store } = this.#parts;
    const election = this.#election;
    const { term, isNeeded } =
      election instanceof Election ? this.#stepMerging(election, own) : this.#stepQuorum(election, own);
    if (term === null) return isNeeded;
    const isPrimary = election.primary === store.members.self.slot;
    store.history.save(isPrimary ? { term, historyTerm: term } : { term });
    store.disk.flushed().then(() => {
      election.voted(term);
      this.#parts.changed();
    }, rethrowBug);
    return isNeeded;
  }

  #create(): Election | QuorumElection {
    const { store, timeoutMs, needsSecond } = this.#parts;
    const [{ slot }, term] = [store.members.self, store.history.state?.term ?? 0];
    if (store.entries.isUsed) return new QuorumElection(slot, timeoutMs, term);
    return new Election({ slot, timeoutMs, needsSecond }, term);
  }

  #stepMerging(election: Election, { standing, primary, awaitsSurvivors }: OwnSituation): QuorumEffects {
    const { store, roster, clock, links, mesh, wishes } = this.#parts;
    // While a member of a quorum group is in reach, this replica waits until one of the two has changed its kind.
    const others = roster.heard.filter(({ isQuorum }) => !isQuorum);
    const lacksFounders = wishes.isFounding && (!roster.haveAllMet || roster.evictedQuorum.length > 0);
    const { term, pull, needsRound } = election.step({
      nowMs: clock.monotonicMs(),
      own: standing,
      others,
      members: roster.fellows.length + 1,
      mayStand: others.length === roster.inReach.length && !lacksFounders && !awaitsSurvivors,
      majorityMs: primary instanceof MergingPrimary ? primary.majorityMs : -Infinity,
      isDiskWritable: store.disk.isWritable,
      holds: (vector) => store.disk.holds(vector),
    });
    for (const slot of pull) links.pull(mesh.via(slot));
    if (needsRound) primary?.nextRound();
    return { term, isNeeded: false };
  }

  #stepQuorum(election: QuorumElection, { standing, primary }: OwnSituation): QuorumEffects {
    const { store, clock } = this.#parts;
    const voters = primary === null ? this.#view.electorate : store.entries.lineage.voters;
    return election.step({
      nowMs: clock.monotonicMs(),
      own: { ...standing, slot: store.members.self.slot },
      others: this.#view.peers,
      voters: this.#view.witness.isAlone ? [this.#view.self] : voters,
    });
  }
}
