/** What one of two voters knows of the other. Only `holdsAll` bears on safety; the rest is timing. */
import type { Voter } from '../../store/group-port.ts';
import type { GroupParts } from '../parts.ts';
import { PROOF_TIMEOUTS, type Primary } from '../primary.ts';
import type { Roles } from '../router.ts';

export class Partner {
  /** The group does not get on with the other voter. Between this and `keepsUp`, both are false. */
  isMissed = false;
  keepsUp = false;
  /** The other voter has every write that this replica has acknowledged alone. */
  holdsAll = false;
  /** When this replica last became, or ceased to be, the primary. */
  roleSinceMs = 0;
  readonly #parts: GroupParts;
  #primary: Primary | null = null;
  /** When the two last worked together, or this replica began to wait for that. */
  #togetherMs = 0;
  #lookedMs = -Infinity;
  /** A round that began after this primary's last answer alone. */
  #jointRound = Infinity;

  constructor(parts: GroupParts) {
    this.#parts = parts;
  }

  /** undefined unless the group has two voters, and this replica is one. */
  get voter(): Voter | undefined {
    const { entries, history } = this.#parts.store;
    const { voters } = entries.lineage;
    const others = voters.filter(({ disk }) => disk !== history.state?.disk);
    return voters.length === 2 && others.length === 1 ? others[0] : undefined;
  }

  /** @param isAlone whether this replica has answered alone since the last call */
  look({ primary, follower }: Roles, isAlone: boolean): void {
    const { clock, roster, store, timeoutMs } = this.#parts;
    const [nowMs, { voter }] = [clock.monotonicMs(), this];
    if (primary !== this.#primary || isAlone || voter === undefined) this.#jointRound = Infinity;
    if (primary !== this.#primary) this.roleSinceMs = this.#togetherMs = nowMs;
    this.#primary = primary;
    // A replica that has stalled must not take that for the other voter's silence: it may be about to die.
    const hasStalled = nowMs - this.#lookedMs > timeoutMs / 3;
    this.#lookedMs = nowMs;
    if (voter === undefined || follower !== null || hasStalled) this.#togetherMs = nowMs;
    this.isMissed = this.keepsUp = this.holdsAll = false;
    if (voter === undefined) return;

    const { isInReach = false, standing = null } = roster.get(voter.slot) ?? {};
    const isAway = !isInReach || (standing ?? voter).disk !== voter.disk;
    if (isAway || (primary !== null && standing?.isFull === true && store.disk.isWritable)) {
      this.isMissed = true;
    } else if (primary === null) {
      this.keepsUp = this.holdsAll = follower?.isOpen === true && follower.primary === voter.slot;
      // A voter that is heard may still be unable to vote: its disk hangs, or the link works only one way.
      this.isMissed = nowMs - this.#togetherMs > 2 * timeoutMs;
    } else {
      const provenMs = primary.provenMsOf(voter.slot);
      this.#togetherMs = Math.max(this.#togetherMs, provenMs);
      // That is sooner than a follower misses its primary, so a cut cable usually costs no election.
      this.isMissed = nowMs - this.#togetherMs > PROOF_TIMEOUTS * timeoutMs;
      this.keepsUp = nowMs - provenMs < timeoutMs / 2;
      if (!isAlone && this.#jointRound === Infinity) this.#jointRound = primary.nextRound();
      this.holdsAll = primary.roundOf(voter.slot) >= this.#jointRound;
    }
  }
}
