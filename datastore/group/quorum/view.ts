/** What a member concludes about its quorum from its own entries and from what the others have said. */
import { compareEntries, type Voter } from '../../store/group-port.ts';
import type { Standing } from '../messages.ts';
import type { GroupParts } from '../parts.ts';
import type { Witness } from '../witness/witness.ts';
import { isQuorum, isVoter } from './voters.ts';

export class QuorumView {
  readonly #parts: GroupParts;
  readonly witness: Witness;

  constructor(parts: GroupParts, witness: Witness) {
    this.witness = witness;
    this.#parts = parts;
  }

  get self(): Voter {
    const { members, history } = this.#parts.store;
    return { slot: members.self.slot, disk: history.state?.disk ?? 0 };
  }

  get isVoter(): boolean {
    return isVoter(this.#parts.store.entries.lineage.voters, this.self);
  }

  /** What the members in reach have said, as far as they are in this generation. */
  get peers(): (Standing & Voter)[] {
    const { roster, store } = this.#parts;
    const own = store.history.state?.generation;
    return roster.heard.filter(({ generation, isQuorum: isSameKind }) => isSameKind && generation === own);
  }

  get reachesQuorum(): boolean {
    return this.witness.isAlone || isQuorum(this.electorate, [this.self, ...this.peers]);
  }

  /**
   * Who elects the next primary. Two voters cannot commit the demotion of one whose disk is gone. But then the
   * survivor holds every acknowledged write, unless a third member has been promoted without its knowledge, or a
   * witness has let the other voter go on alone.
   */
  get electorate(): readonly Voter[] {
    const { store, roster } = this.#parts;
    const { voters, witness = 0 } = store.entries.lineage;
    if (witness !== 0) return voters;
    const other =
      voters.length === 2 && this.isVoter ? voters.find(({ slot }) => slot !== this.self.slot) : null;
    if (other == null || roster.fellows.some(({ slot }) => slot !== other.slot)) return voters;
    const disk = roster.get(other.slot)?.standing?.disk ?? other.disk;
    return store.members.isListed(other.slot) && disk === other.disk ? voters : [this.self];
  }

  /** Why this replica must not override its quorum; null if it may. */
  get overrideRefusal(): string | null {
    const { store, roster } = this.#parts;
    const { generation = 0 } = store.history.state!;
    if (roster.inReach.some(({ standing }) => standing === null))
      return 'this replica has not heard all members since its start; try again in a few seconds';
    if (this.witness.isAlone || (store.entries.isUsed && isQuorum(this.electorate, this.#electors)))
      return 'this replica reaches a quorum, so the group goes on by itself';
    const newer = roster.heard.filter(
      (other) => (other.generation - generation || compareEntries(other.entry, store.entries.last)) > 0,
    );
    return newer.length === 0
      ? null
      : `${roster.namesOf(newer).join(', ')} has newer writes; run the command there`;
  }

  /**
   * What a salvage does with the unsettled entries of a quarantined directory (quorum rule 12).
   * @returns null if that is not known yet
   */
  fateOfTail(generation: number): 'discard' | 'merge' | null {
    const { heard, fellows, unmet } = this.#parts.roster;
    // That primary has all committed entries.
    if (heard.some((other) => other.generation === generation && other.role === 'primary')) return 'discard';
    if (heard.some((other) => other.generation > generation)) return 'merge';
    const isKnown = unmet.length === 0 && heard.length >= fellows.length;
    return isKnown && heard.every((other) => other.generation !== generation) ? 'merge' : null;
  }

  /** The members in reach, without those that wait for the outcome of a proposal whose author is away. */
  get #electors(): Voter[] {
    const { peers } = this;
    const promised = this.#parts.store.history.state?.promise?.id ?? 0;
    const isOpen = (id: number): boolean => id === 0 || peers.some(({ proposal }) => proposal?.id === id);
    return [{ ...this.self, promised }, ...peers].filter((member) => isOpen(member.promised));
  }
}
