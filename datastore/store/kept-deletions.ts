/**
 * Limits the memory for deletions that are kept until all members have them (protocol rule 9). Above the
 * limit, new keys and leases are refused. Everything else continues, because it cannot add to the number of
 * keys that are ever deleted. See docs/decisions/0059-kept-deletions.md.
 */
import { errNoSpace, type EtcdError } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import { voters, type ConfiguredMember } from '../replication/membership/configuration.ts';
import type { Membership } from '../replication/membership/membership.ts';
import type { Vector } from '../replication/log/vector.ts';
import type { Replica } from '../replication/replica.ts';

export const KEPT_DELETIONS = 'keptDeletions';
/** The alarm is raised at this share of the limit. */
const ALARM_SHARE = 0.5;
/** A measurement visits all segments and all reports, so it is used for this long. */
const MEASUREMENT_MS = 250;

export interface KeptDeletionsParts {
  readonly replica: Replica;
  readonly membership: Membership;
}

interface Measurement {
  /** Monotonic. */
  readonly atMs: number;
  readonly missing: readonly ConfiguredMember[];
  /** 0 if no member is missing: what the collection leaves then must not stop writes for good. */
  readonly bytes: number;
}

const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 1_048_576)} MiB`;
const lamportOf = (vector: Vector | undefined, { log }: ConfiguredMember): number =>
  log === null ? 0 : (vector?.get(log)?.lamport ?? 0);

export class KeptDeletions {
  readonly #parts: KeptDeletionsParts;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #limitBytes: number;
  /** Writes that some member may not have yet, and since when this replica has them; monotonic. */
  #awaited = { vector: new Map() as Vector, sinceMs: 0 };
  #last: Measurement = { atMs: -Infinity, missing: [], bytes: 0 };
  #hasLogged = false;

  constructor(parts: KeptDeletionsParts, clock: Clock, log: Logger, limitBytes = Infinity) {
    this.#parts = parts;
    this.#clock = clock;
    this.#log = log;
    this.#limitBytes = limitBytes;
  }

  /** The error for a request that adds a key or a lease; null: there is room. */
  refusal(): EtcdError | null {
    const isFull = this.#measure().bytes >= this.#limitBytes;
    if (isFull && !this.#hasLogged)
      this.#log.error('refusing new keys: too many deletions are kept', { problem: this.problem });
    this.#hasLogged = isFull;
    return isFull ? errNoSpace() : null;
  }

  /** The share of the limit that is used; 0 if no member is missing. */
  get ratio(): number {
    return this.#measure().bytes / this.#limitBytes;
  }

  /** What has happened, and how to mend it; null: the limit is far, or no member is missing. */
  get problem(): string | null {
    const { bytes, missing } = this.#measure();
    if (bytes < this.#limitBytes * ALARM_SHARE) return null;
    const effect =
      bytes < this.#limitBytes ? `will be refused at ${mebibytes(this.#limitBytes)}` : 'are refused';
    const names = missing.map(({ id, name }) => name || id.toString(16)).join(', ');
    return (
      `deleted keys and ended leases take about ${mebibytes(bytes)} of memory, and new keys and leases ` +
      `${effect}. They are kept for ${names}: ${this.#advice(missing)}`
    );
  }

  #advice(missing: readonly ConfiguredMember[]): string {
    const ids = missing.map(({ id }) => id.toString(16));
    const all = voters(this.#parts.membership.configuration);
    const mend = 'check that each is running, connected and has disk space';
    if (all.filter((voter) => !missing.some(({ id }) => id === voter.id)).length * 2 <= all.length)
      return (
        `${mend}, or give this replica more memory. No majority is left for an eviction. Only if the ` +
        `missing members are lost for good, run "edgestore member force-remove ${ids.join(' ')}"`
      );
    const commands = missing.map(
      ({ standing }, i) => `"edgestore member ${standing === 'added' ? 'remove' : 'evict'} ${ids[i]}"`,
    );
    return `${mend}, or run ${commands.join(' and ')}`;
  }

  #measure(): Measurement {
    const atMs = this.#clock.monotonicMs();
    if (atMs - this.#last.atMs < MEASUREMENT_MS) return this.#last;
    const missing = this.#findMissing(atMs);
    let bytes = 0;
    if (missing.length > 0)
      for (const { segments } of this.#parts.replica.logs.docs.values())
        for (const { tombstoneBytes } of segments.values()) bytes += tombstoneBytes;
    return (this.#last = { atMs, missing, bytes });
  }

  /** Goes by reports, not by links: a connected member with a full disk takes no writes either. */
  #findMissing(nowMs: number): readonly ConfiguredMember[] {
    const { replica, membership } = this.#parts;
    const members = membership.configuration.members.filter(({ standing }) => standing !== 'evicted');
    const others = members.filter(({ id }) => id !== membership.self);
    const heldBy = ({ log }: ConfiguredMember) =>
      log === null ? undefined : replica.stability.reportOf(log)?.held;
    const { vector, sinceMs } = this.#awaited;
    const behind = others.filter((member) => {
      const held = heldBy(member);
      return members.some((writer) => lamportOf(held, writer) < lamportOf(vector, writer));
    });
    if (behind.length === 0) this.#awaited = { vector: new Map(replica.durable.vector), sinceMs: nowMs };
    // Reports about the writes of third members take longer in a large cluster.
    const isLate = nowMs - sinceMs >= limits.silence_ms + members.length * limits.background_report_member_ms;
    // A member that has not reported since the start is missing at once, so that restarts gain nothing.
    return others.filter((member) => heldBy(member) === undefined || (isLate && behind.includes(member)));
  }
}
