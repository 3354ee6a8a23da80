/** Lets one of two voters go on alone, by a key in another store (quorum rules 14 to 18). */
import { groupLimits } from '../../base/group-limits.ts';
import type { WitnessKey } from '../../base/witness-key.ts';
import type { Lineage, Voter } from '../../store/group-port.ts';
import type { Body } from '../messages.ts';
import type { GroupParts } from '../parts.ts';
import type { Roles } from '../router.ts';
import type { WitnessStatus } from '../status.ts';
import { Contact } from './contact.ts';
import { Partner } from './partner.ts';
import { witnessStatus } from './status.ts';
import { judge, namesOnly, type Verdict, type WitnessValue } from './value.ts';

/** It is only in memory, so a voter that has restarted must claim again. */
interface Claim {
  readonly id: number;
  readonly epoch: number;
  isGranted: boolean;
}

export class Witness {
  readonly #parts: GroupParts;
  /** null without `--witness`. The group may still have one. */
  readonly #contact: Contact | null;
  readonly #partner: Partner;
  readonly #drawId: () => number;
  #claim: Claim | null = null;
  #needsClaim = false;
  /** The newest valid value that this process has read. */
  #newest: WitnessValue | null = null;
  /** The id for which this primary creates the key, once the entry with that id is committed. */
  #newId: number | null = null;
  /** What the other voter has last said about the key. */
  #told: Body<'witnessed'> | null = null;

  /** @param drawId returns a random number above 0 */
  constructor(parts: GroupParts, key: WitnessKey | null, drawId: () => number) {
    this.#parts = parts;
    this.#contact = key && new Contact(parts, key, () => this.#onReading());
    this.#partner = new Partner(parts);
    this.#drawId = drawId;
  }

  /** Whether the key names only this replica, and nothing can change that without its knowledge. */
  get hasClaim(): boolean {
    return this.#claim?.isGranted === true && this.#claim.id === this.#id;
  }

  /** Whether this replica elects and commits without the other voter. */
  get isAlone(): boolean {
    return this.#needsClaim && this.hasClaim;
  }

  /** Whether the key will name the other voter in a moment. A voter that stops must wait for that. */
  get isAdding(): boolean {
    const value = this.#verdict?.value;
    return value !== undefined && namesOnly(value, this.#disk) && this.#partner.keepsUp;
  }

  get status(): WitnessStatus | null {
    if (this.#contact === null && this.#id === 0) return null;
    // A learner does not hear what the voters have read.
    const { voters } = this.#parts.store.entries.lineage;
    if (voters.length === 2 && this.#partner.voter === undefined) return null;
    const [contact, verdict, partner] = [this.#contact, this.#verdict, this.#partner];
    const [told, isAlone, isClaiming] = [this.#told, this.isAlone, this.#isClaiming];
    return witnessStatus(this.#parts, { contact, verdict, partner, told, isAlone, isClaiming });
  }

  stop(): void {
    this.#contact?.close();
  }

  /** Tells the other voter what this one has read, so that each knows whether the other could go on. */
  tell(): void {
    const { roster, mesh } = this.#parts;
    const slot = this.#id === 0 ? undefined : this.#partner.voter?.slot;
    if (slot === undefined || roster.get(slot)?.knowsWitnesses !== true) return;
    // A claim may have outdated the last reading.
    const { id = 0, epoch = 0 } = (this.#isClaiming ? null : this.#verdict?.value) ?? {};
    mesh.send(slot, { type: 'witnessed', id, epoch });
  }

  hear(from: number, told: Body<'witnessed'>): void {
    if (from === this.#partner.voter?.slot) this.#told = told;
  }

  /** @param isFit false if this replica is leaving, or its disk is full or stuck */
  update(roles: Roles, isFit: boolean): void {
    if (this.#contact === null && this.#id === 0) return;
    const { roster } = this.#parts;
    const [partner, wasAlone] = [this.#partner, this.isAlone];
    if (this.#claim?.id !== this.#id) this.#claim = null;
    if (roles.primary === null) this.#newId = null;
    partner.look(roles, wasAlone);
    this.#needsClaim = partner.isMissed || (wasAlone && partner.voter !== undefined && !partner.keepsUp);
    const isOverridden = roster.heard.some(({ generation }) => generation > this.#generation);
    if (this.#contact?.isBusy === false) this.#call(this.#contact, { isFit, isOverridden });
  }

  /**
   * For a primary whose last change is committed (quorum rules 17 and 18).
   * @param voters the change of the voters that is due, if any
   * @returns what the primary must write now; null: nothing
   */
  amendment(voters: readonly Voter[] | null): Partial<Lineage> | null {
    const { lineage } = this.#parts.store.entries;
    const isSoleVoter = lineage.voters.length === 1 && lineage.voters[0]!.disk === this.#disk;
    if (voters !== null && (this.#id === 0 || isSoleVoter || (this.hasClaim && voters.length === 1)))
      return { voters };
    const isWhole = isSoleVoter || this.#partner.keepsUp;
    const contact = this.#contact;
    if (voters !== null || contact === null || lineage.votersMax !== 2)
      return this.#id !== 0 && isWhole ? { witness: 0 } : null;

    // A reading from before this term may precede the last primary's creation of the key.
    const isCurrent = this.#mayWrite(contact) && contact.askedMs > this.#partner.roleSinceMs;
    if (!isCurrent || this.#newId !== null || this.#verdict?.kind !== 'void') return null;
    if (!isWhole && !this.isAlone) return null;
    const id = (this.#newId = this.#drawId());
    this.#claim = this.hasClaim ? { id, epoch: 1, isGranted: true } : null;
    return { witness: id };
  }

  /** Whether a claim has been sent, and may still take effect. */
  get #isClaiming(): boolean {
    return this.#claim?.isGranted === false;
  }

  get #id(): number {
    return this.#parts.store.entries.lineage.witness ?? 0;
  }

  get #disk(): number {
    return this.#parts.store.history.state?.disk ?? 0;
  }

  get #generation(): number {
    return this.#parts.store.history.state?.generation ?? 0;
  }

  /** What a value of this group has, whomever it names. */
  get #own(): Omit<WitnessValue, 'inSync'> {
    const voters = this.#parts.store.entries.lineage.voters.map(({ disk }) => disk);
    const epoch = this.#newest?.id === this.#id ? this.#newest.epoch : 0;
    return { generation: this.#generation, id: this.#id, epoch, voters };
  }

  /** null while there is no reading. */
  get #verdict(): Verdict | null {
    const contact = this.#contact;
    if (contact?.reading == null) return null;
    return judge(contact.reading, { ...this.#own, isExclusive: contact.key.isExclusive });
  }

  /** After a failure, the next write waits, so that a witness which refuses writes is not flooded. */
  #mayWrite({ isBusy, reading, failure, endedMs }: Contact): boolean {
    const { clock, timeoutMs } = this.#parts;
    return !isBusy && reading !== null && (failure === null || clock.monotonicMs() - endedMs > timeoutMs / 2);
  }

  #call(contact: Contact, { isFit, isOverridden }: { isFit: boolean; isOverridden: boolean }): void {
    const { store, clock, timeoutMs } = this.#parts;
    const [disk, partner, value] = [this.#disk, this.#partner, this.#verdict?.value];
    if (this.#newId !== null) {
      if (!store.entries.isSteady) return;
      if (this.#newId === this.#id) contact.swap({ ...this.#own, epoch: 1, inSync: [disk] });
      this.#newId = null;
      return;
    }
    const idleTimeouts = (clock.monotonicMs() - contact.endedMs) / timeoutMs;
    if (value?.inSync.includes(disk) === true && this.#mayWrite(contact)) {
      const next = { ...this.#own, epoch: value.epoch + 1 };
      // An unfit voter leaves the key to the other, if that one can claim at all.
      const mayClaim = !isOverridden && (isFit || namesOnly(value, disk));
      if (this.#needsClaim && !this.hasClaim && mayClaim) {
        this.#claim = { id: next.id, epoch: next.epoch, isGranted: false };
        return contact.swap({ ...next, inSync: [disk] });
      }
      // A claim that arrived late would shut the other voter out unnoticed. The next epoch defeats it.
      if (this.#isClaiming && !this.#needsClaim && !namesOnly(value, disk))
        return contact.swap({ ...next, inSync: value.inSync });
      if (namesOnly(value, disk) && partner.holdsAll && !this.#needsClaim) {
        // A claim that is given up while the witness is down would be missed at the next fault.
        if (idleTimeouts > 1) return contact.read();
        this.#claim = null;
        return contact.swap({ ...next, inSync: next.voters });
      }
    }
    if (idleTimeouts >= this.#pauseTimeouts(contact, value)) contact.read();
  }

  /** How long to wait between two readings, in election timeouts. */
  #pauseTimeouts(contact: Contact, value: WitnessValue | undefined): number {
    const isBehind = this.#told?.id === this.#id && this.#told.epoch > (value?.epoch ?? 0);
    const hasNews = isBehind || contact.askedMs <= this.#partner.roleSinceMs;
    if (hasNews && contact.failure === null) return 0.25;
    const isStopped = this.#needsClaim && !this.hasClaim;
    if (isStopped && contact.reading === null) return 0.25;
    return isStopped || contact.failure !== null ? 1 : groupLimits.witness_read_timeouts;
  }

  #onReading(): void {
    const [verdict, claim] = [this.#verdict, this.#claim];
    const value = verdict?.value;
    this.#newest = value ?? this.#newest;
    if (verdict?.kind === 'overridden') this.#claim = null;
    else if (claim !== null && value?.id === claim.id && value.epoch >= claim.epoch) {
      if (value.epoch !== claim.epoch || !namesOnly(value, this.#disk)) this.#claim = null;
      else if (!claim.isGranted) {
        claim.isGranted = true;
        this.#parts.log.warn('the witness lets this replica go on without the other voter', {
          epoch: claim.epoch,
        });
      }
    }
    this.tell();
    this.#parts.changed();
  }
}
