/**
 * Verifies that this replica's disk is not an old copy (protocol rule 13).
 *
 * A disk restored from a backup lacks the newest records of its own log. If the replica continued that log,
 * two different records would have the same stamp, and the replicas would never converge. Therefore writes
 * are suspended after a restart until every other member has confirmed, in its hello, that it holds no more
 * of the log than this disk. If a member cannot be asked in time, the replica serves all the same, but writes
 * to the log of a new incarnation.
 */
import { rethrowBug } from '../../base/assert.ts';
import { Reader, Writer } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import { bandwidthOf, type PeerBandwidth } from '../../config/peer-bandwidth.ts';
import type { Hello } from '../../replication/gossip/hello.ts';
import type { Clock } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { voters } from '../../replication/membership/configuration.ts';
import { logName, type LogId } from '../../replication/types.ts';
import type { Store } from '../../store/store.ts';

export interface DiskVerificationOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Logger;
  readonly peerBandwidths?: readonly PeerBandwidth[] | undefined;
  /** Whether the member with this name is likely to confirm within a few round trips. */
  readonly isInReach: (name: string) => boolean;
  /** Whether a witness lets this replica lead its group, which therefore relies on this disk anyway. */
  readonly isWitnessed?: () => boolean;
  /** Greets all peers again, to tell them which log this replica writes. */
  readonly reconnect: () => void;
}

export class DiskVerification {
  readonly #options: DiskVerificationOptions;
  readonly #store: Store;
  /** The log to verify; null if the disk is empty, or if no other member could know more of it. */
  readonly #log: LogId | null;
  /** Ids of the members that have confirmed the disk. */
  readonly #confirmedBy = new Set<bigint>();
  /** Ids of the members whose eviction is on the disk. They have received nothing that is newer. */
  readonly #evictedBefore: ReadonlySet<bigint>;
  /**
   * Ids of the members of whose eviction the disk has learned while it was not verified. They are saved, or
   * after a crash they would look like the former.
   */
  readonly #evictedLater = new Set<bigint>();
  /** Ends the wait of `finished`. */
  #release: () => void = () => {};
  #isStale = false;
  #isSlow = false;
  #stopped = false;

  constructor(options: DiskVerificationOptions) {
    const { store } = options;
    this.#options = options;
    this.#store = store;
    this.#log = store.mode.isUnverified ? store.replica.log : null;
    const noted = new Reader(store.notes.get('evictions') ?? new Uint8Array(0));
    while (noted.left > 0) this.#evictedLater.add(BigInt.asUintN(64, noted.i64()));
    this.#evictedBefore = new Set(this.#evicted().filter((id) => !this.#evictedLater.has(id)));
    store.membership.onChange(() => this.#noteEvictions());
    this.updateVote();
  }

  /** Whether the usual wait is over, and a confirmation may be on its way over a slow link. */
  get isSlow(): boolean {
    return this.#isSlow && this.#missing().some(this.#options.isInReach);
  }

  /**
   * A peer that has the cluster's data says what it holds. Gossip has already compared that with this disk:
   * if the peer held more of the log, it would have reported a stale disk instead.
   */
  confirm({ memberId, state }: Hello): void {
    if (this.#log === null || state !== 'ready' || this.#confirmedBy.has(memberId)) return;
    this.#confirmedBy.add(memberId);
    this.updateVote();
    if (this.#missing().length === 0) this.#release();
  }

  /** The disk will be quarantined. The shutdown takes seconds, and a vote of that time would be forgotten. */
  markStale(): void {
    this.#isStale = true;
    this.updateVote();
  }

  /**
   * The replica may vote on the membership once a majority, itself included, has confirmed the disk. Of two
   * members, a witness stands in for the other one. Otherwise a survivor that has restarted could admit no
   * replacement.
   */
  updateVote(): void {
    const { membership } = this.#store;
    const members = voters(membership.configuration).length;
    const isWitnessed = members === 2 && this.#options.isWitnessed?.() === true;
    const isUnconfirmed = this.#log !== null && !isWitnessed && (this.#confirmedBy.size + 1) * 2 <= members;
    membership.mayNotVote = isUnconfirmed || this.#isStale;
  }

  /**
   * Resolves when the replica may serve: its disk is verified, or it writes to the log of a new incarnation.
   * Rejects if the replica stops first.
   */
  async finished(): Promise<void> {
    const { log, reconnect } = this.#options;
    if (this.#log !== null && this.#missing().length > 0 && !this.#store.hasNewLog) {
      let inTime = await this.#wait(limits.disk_verification_ms);
      this.#isSlow = !inTime && this.#isWorthWaiting();
      if (this.#isSlow) inTime = await this.#waitLonger();
      if (!inTime && !this.#stopped) {
        log.warn('disk not verified by all members; writing to the log of a new incarnation', {
          missing: this.#missing(),
          unverifiedLog: logName(this.#log),
        });
        await this.#store.reincarnate();
        reconnect();
      }
      this.#isSlow = false;
    }
    if (this.#stopped) throw new Error('the replica is stopping');
    if (this.#evictedLater.size > 0) this.#saveEvictions([]);
    await this.#store.resume();
  }

  stop(): void {
    this.#stopped = true;
    this.#release();
  }

  /** @returns false if the time has passed without a release */
  #wait(ms: number): Promise<boolean> {
    if (this.#stopped || this.#missing().length === 0) return Promise.resolve(true);
    return new Promise((resolve) => {
      const timer = this.#options.clock.after(ms, () => resolve(false));
      this.#release = () => {
        timer.cancel();
        resolve(true);
      };
    });
  }

  async #waitLonger(): Promise<boolean> {
    this.#options.log.info('waiting longer for members to verify the disk', { missing: this.#missing() });
    if (await this.#wait(limits.slow_verification_ms - limits.disk_verification_ms)) return true;
    if (!this.#missing().every(this.#options.isInReach)) return false;
    return this.#wait(limits.slowest_verification_ms - limits.slow_verification_ms);
  }

  /**
   * A new log is expensive, because all that is still needed of the old one is sent again. A confirmation
   * takes six round trips, so members that are 300 ms away cannot give it within the usual wait.
   */
  #isWorthWaiting(): boolean {
    const { peerBandwidths, isInReach } = this.#options;
    const missing = this.#missing();
    return missing.every(isInReach) || missing.some((name) => bandwidthOf(peerBandwidths, name) !== null);
  }

  #evicted(): bigint[] {
    const { members } = this.#store.membership.configuration;
    return members.filter(({ standing }) => standing === 'evicted').map(({ id }) => id);
  }

  /** Called before the new configuration goes to the journal. */
  #noteEvictions(): void {
    if (!this.#store.mode.isUnverified) return;
    const { size } = this.#evictedLater;
    for (const id of this.#evicted()) if (!this.#evictedBefore.has(id)) this.#evictedLater.add(id);
    if (this.#evictedLater.size > size) this.#saveEvictions(this.#evictedLater);
  }

  #saveEvictions(ids: Iterable<bigint>): void {
    const writer = new Writer();
    for (const id of ids) writer.i64(BigInt.asIntN(64, id));
    // If the journal fails, the process ends.
    this.#store.notes.put('evictions', writer.take()).catch(rethrowBug);
  }

  /**
   * Names of the members that have not confirmed the disk yet. One that was evicted after the disk's last
   * write counts, too: it may return with more of the log (protocol rule 16).
   */
  #missing(): string[] {
    const { configuration, self } = this.#store.membership;
    return configuration.members
      .filter(({ id }) => id !== self && !this.#confirmedBy.has(id))
      .filter(({ id, standing }) =>
        standing === 'evicted' ? !this.#evictedBefore.has(id) : standing === 'voting',
      )
      .map(({ name }) => name);
  }
}
