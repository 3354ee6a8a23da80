/** Who else is in the group, and who is in reach (group rules 1 and 3). */
import type { Clock } from '../host/host.ts';
import type { GroupPort } from '../store/group-port.ts';
import { EARLIER_STANDING, type Message, type Standing } from './messages.ts';
import { isMajority } from './terms.ts';

export interface Fellow {
  /** Its member id, in hex. */
  readonly id: string;
  readonly slot: number;
  name: string;
  /** null if this replica has never met it. */
  isInGroup: boolean | null;
  isInReach: boolean;
  /** Whether it runs 0.8.0 or later. null until this process has had a link to it, or has heard that. */
  knowsQuorums: boolean | null;
  /** Whether its last link has shown that it runs 0.9.0 or later. */
  knowsWitnesses?: boolean;
  heardMs: number;
  /** The last that it has said. */
  standing: Standing | null;
}

export class Roster {
  readonly #clock: Clock;
  readonly #store: GroupPort;
  readonly #group: string;
  readonly #hasWitness: boolean;
  /** All other members of the store, by slot. */
  #others = new Map<number, Fellow>();

  constructor(clock: Clock, store: GroupPort, group: string, hasWitness: boolean) {
    this.#hasWitness = hasWitness;
    this.#group = group;
    this.#clock = clock;
    this.#store = store;
    this.followMembership();
  }

  /** The other members of the group. */
  get fellows(): Fellow[] {
    return [...this.#others.values()].filter(({ isInGroup }) => isInGroup === true);
  }

  /** Those that are or may be in the group. A replica that starts counts all as just heard. */
  get inReach(): Fellow[] {
    return [...this.#others.values()].filter(({ isInGroup, isInReach }) => isInReach && isInGroup !== false);
  }

  /** What the members in reach have last said. */
  get heard(): (Standing & { readonly slot: number })[] {
    return this.inReach.flatMap(({ slot, standing }) => (standing === null ? [] : { ...standing, slot }));
  }

  /** The members of the store that may be in the group, for all that this replica knows. */
  get unmet(): Fellow[] {
    const { members } = this.#store;
    return [...this.#others.values()].filter(
      ({ slot, isInGroup }) => isInGroup === null && members.hasStarted(slot) && !this.#isElsewhere(slot),
    );
  }

  /** Whether this replica knows all members of its group, and hears them. */
  get haveAllMet(): boolean {
    return (
      this.unmet.length === 0 &&
      this.fellows.every(({ isInReach, standing }) => isInReach && standing !== null)
    );
  }

  /**
   * The names of the evicted voters, if they are a quorum; otherwise none. They may not know of their eviction, and
   * go on acknowledging writes. So the group must not be founded again before some of them have returned.
   * With a witness, each voter can be a quorum.
   */
  get evictedQuorum(): string[] {
    const { members, publishedVoters } = this.#store;
    const voters = publishedVoters.of(this.#group);
    const evicted = members.evicted().filter(({ slot }) => voters.includes(slot));
    const isQuorum = this.#hasWitness || isMajority(evicted.length, voters.length);
    return isQuorum ? evicted.map(({ name }) => name) : [];
  }

  /** Whether the store knows the group as a quorum group, even if this replica has none of its entries. */
  get hasPublishedVoters(): boolean {
    return this.#store.publishedVoters.of(this.#group).length > 0;
  }

  /** Whether the store has a member that is not in the group. */
  get hasOutsider(): boolean {
    return [...this.#others.values()].some(({ slot, isInGroup }) => !(isInGroup ?? !this.#isElsewhere(slot)));
  }

  /**
   * Those that may be running without this replica: they have fallen silent without saying that they
   * stop.
   */
  get missing(): Fellow[] {
    return this.fellows.filter(({ isInReach, standing }) => !isInReach && standing?.role !== 'stopped');
  }

  /** Whether this replica and the members in reach are a majority of the group. */
  get hasMajority(): boolean {
    const { fellows } = this;
    return isMajority(fellows.filter(({ isInReach }) => isInReach).length + 1, fellows.length + 1);
  }

  /** The members that went on when this replica stopped, and that it has not heard since (group rule 14). */
  get absentSurvivors(): Fellow[] {
    const outlivedBy = this.#store.history.state?.outlivedBy ?? [];
    if (outlivedBy.length === 0) return [];
    return this.fellows.filter(
      ({ id, isInReach, standing }) => outlivedBy.includes(id) && (!isInReach || standing === null),
    );
  }

  /** The slots of those that are or may be in the group. */
  get slots(): number[] {
    return [...this.#others.values()].flatMap(({ slot, isInGroup }) => (isInGroup === false ? [] : slot));
  }

  get(slot: number): Fellow | undefined {
    return this.#others.get(slot);
  }

  namesOf(members: readonly { readonly slot: number }[]): string[] {
    const { self } = this.#store.members;
    return members.map(({ slot }) => (slot === self.slot ? self : this.get(slot))?.name ?? `slot ${slot}`);
  }

  #isElsewhere(slot: number): boolean {
    const group = this.#store.members.publishedGroup(slot);
    return group !== null && group !== this.#group;
  }

  followMembership(): void {
    const { members, history } = this.#store;
    const before = this.#others;
    this.#others = new Map();
    for (const { id: memberId, slot, name } of members.others()) {
      const id = memberId.toString(16);
      const isInGroup = history.state?.met.find((member) => member.id === id)?.isInGroup ?? null;
      const known = before.get(slot);
      const heardMs = this.#clock.monotonicMs();
      const fellow =
        known?.id === id
          ? known
          : { id, slot, name, isInGroup, isInReach: true, knowsQuorums: null, heardMs, standing: null };
      fellow.name = name;
      this.#others.set(slot, fellow);
    }
  }

  /** A member has said whether it is in the group. */
  met(slot: number, isInGroup: boolean): void {
    const fellow = this.#others.get(slot);
    if (fellow === undefined || fellow.isInGroup === isInGroup) return;
    fellow.isInGroup = isInGroup;
    fellow.standing = null;
    this.save();
  }

  hear(slot: number, message: Extract<Message, { type: 'standing' | 'fullStanding' }>): void {
    const fellow = this.#others.get(slot);
    if (fellow === undefined) return;
    this.met(slot, true);
    if (message.type === 'fullStanding') fellow.knowsQuorums = true;
    // A later release speaks like an earlier one until it knows this one's. Nothing must be concluded from that.
    const unsaid = fellow.knowsQuorums === false ? {} : { isFounding: true, isStriding: false };
    const standing = message.type === 'standing' ? { ...message, ...EARLIER_STANDING, ...unsaid } : message;
    fellow.standing = standing;
    fellow.heardMs = this.#clock.monotonicMs();
    fellow.isInReach = standing.role !== 'stopped';
  }

  alive(slot: number): void {
    const fellow = this.#others.get(slot);
    if (fellow !== undefined) fellow.heardMs = this.#clock.monotonicMs();
  }

  /** The time so far does not count as silence, because this replica could not listen. */
  forgive(): void {
    for (const fellow of this.inReach) fellow.heardMs = this.#clock.monotonicMs();
  }

  /** @returns those that are out of reach from now on */
  expire(timeoutMs: number, isLinked: (slot: number) => boolean): Fellow[] {
    const { inReach } = this;
    const nowMs = this.#clock.monotonicMs();
    // If a link has closed, and a third member passes on nothing either, the process has most likely ended.
    const hasThird = inReach.some(({ slot, heardMs }) => isLinked(slot) && nowMs - heardMs < timeoutMs / 4);
    const lost = inReach.filter(({ slot, heardMs, standing }) => {
      const hasEnded = hasThird && standing !== null && !isLinked(slot);
      return nowMs - heardMs >= (hasEnded ? timeoutMs / 2 : timeoutMs);
    });
    for (const fellow of lost) fellow.isInReach = false;
    return lost;
  }

  /** This replica stops. Keeps for the next start which members go on, and so may get newer writes. */
  saveSurvivors(): void {
    const { history } = this.#store;
    const running = this.fellows.filter(({ isInReach, standing }) => isInReach && standing !== null);
    if (history.state === null || running.length === 0) return;
    history.save({ outlivedBy: [...running, ...this.absentSurvivors].map(({ id }) => id) });
  }

  /** This replica has the group's history again. */
  forgetSurvivors(): void {
    const { history } = this.#store;
    if ((history.state?.outlivedBy?.length ?? 0) > 0) history.save({ outlivedBy: [] });
  }

  /** Keeps who is in the group for the next start. */
  save(): void {
    const { history } = this.#store;
    const met = [...this.#others.values()].flatMap(({ id, slot, isInGroup }) =>
      isInGroup === null ? [] : { id, slot, isInGroup },
    );
    if (history.state !== null && JSON.stringify(met) !== JSON.stringify(history.state.met))
      history.save({ met });
  }
}
