/** What this member asks of its group, by its flags. The group follows when all members ask for the same. */
import { groupLimits } from '../base/group-limits.ts';
import type { WitnessKey } from '../base/witness-key.ts';
import type { HistoryPort } from '../store/group-port.ts';
import type { Standing } from './messages.ts';
import type { Roster } from './roster.ts';
import { isMajority } from './terms.ts';

export interface WishSettings {
  readonly writeAcks: number;
  /** '' if the flag is not given. */
  readonly withoutQuorum: 'stop' | 'continue' | '';
  /** 0 if the flag is not given. */
  readonly groupVoters: number;
  readonly witness: WitnessKey | null;
}

export class Wishes {
  /** The member is about to be removed, so it should not vote. */
  isDraining = false;
  readonly votersMax: number;
  readonly #settings: WishSettings;
  readonly #history: HistoryPort;
  readonly #roster: Roster;

  constructor(settings: WishSettings, history: HistoryPort, roster: Roster) {
    this.#settings = settings;
    this.#history = history;
    this.#roster = roster;
    const { witness, groupVoters, writeAcks } = settings;
    this.votersMax = witness === null ? groupVoters || Math.max(groupLimits.voters, 2 * writeAcks - 1) : 2;
  }

  /** `--write-acks` asks for a quorum in a new group, and in any group where that costs no availability. */
  get withoutQuorum(): Standing['withoutQuorum'] {
    const { withoutQuorum, writeAcks } = this.#settings;
    if (withoutQuorum !== '') return withoutQuorum;
    if (this.isFounding) return 'stop';
    const isNew = this.#history.state?.hasBegunWithAcks === true;
    return writeAcks > 1 && (isNew || isMajority(writeAcks, this.#roster.fellows.length + 1))
      ? 'stop'
      : 'as it is';
  }

  /**
   * Whether the member serves nothing before its group has a quorum, because it has never been in a group. Without
   * the flag, an evicted group keeps its kind in this way.
   */
  get isFounding(): boolean {
    const { state } = this.#history;
    if (state !== null && state.isFounding !== true) return false;
    const { withoutQuorum } = this.#settings;
    return withoutQuorum === '' ? this.#roster.hasPublishedVoters : withoutQuorum === 'stop';
  }
}
