/**
 * Limits the memory for deletions that are kept until all members have them (protocol rule 9). Above the
 * limit, new keys are refused. Everything else continues, because it cannot add to the number of keys that
 * are ever deleted. See docs/decisions/0059-kept-deletions.md.
 */
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { ConfiguredMember } from '../membership/configuration.ts';
import type { Membership } from '../membership/membership.ts';
import type { Replica } from '../replica/replica.ts';
import type { Key, Stamp } from '../replica/types.ts';

export const KEPT_DELETIONS = 'keptDeletions';
/** The alarm is raised at this share of the limit. */
const ALARM_SHARE = 0.5;
/** The reports of the members are not compared for each put. */
const LOOK_MS = 1_000;

export interface KeptDeletionsParts {
  readonly replica: Replica;
  readonly keyspace: Keyspace;
  readonly membership: Membership;
}

const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 1_048_576)} MiB`;

export class KeptDeletions {
  readonly #parts: KeptDeletionsParts;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #limitBytes: number;
  /** A write of this replica that some member may not have yet, and since when; monotonic. */
  #awaited: (Stamp & { readonly sinceMs: number }) | null = null;
  #missing: readonly ConfiguredMember[] = [];
  #lookedMs = -Infinity;
  #hasLogged = false;

  constructor(parts: KeptDeletionsParts, clock: Clock, log: Logger, limitBytes = Infinity) {
    this.#parts = parts;
    this.#clock = clock;
    this.#log = log;
    this.#limitBytes = limitBytes;
  }

  /** Whether a put of this key is refused. A deleted key that is still kept may be created again. */
  refuses(key: Key): boolean {
    const { deletedBytes, keys } = this.#parts.keyspace.state;
    // With all members present, collection keeps up. What it leaves then must not stop writes for good.
    if (this.#missingMembers().length === 0) this.#hasLogged = false;
    else if (deletedBytes >= this.#limitBytes && keys.get(key) === undefined) {
      if (!this.#hasLogged)
        this.#log.error('refusing new keys: too many deletions are kept', { problem: this.problem });
      return (this.#hasLogged = true);
    }
    return false;
  }

  /** What has happened, and how to mend it; null: the limit is far, or no member is missing. */
  get problem(): string | null {
    const { deletedBytes } = this.#parts.keyspace.state;
    const advice = this.advice;
    if (advice === null || deletedBytes < this.#limitBytes * ALARM_SHARE) return null;
    const effect =
      deletedBytes < this.#limitBytes
        ? `new keys will be refused at ${mebibytes(this.#limitBytes)}`
        : 'new keys are refused';
    return `deleted keys take about ${mebibytes(deletedBytes)} of memory, and ${effect}. They are ${advice}`;
  }

  /** For whom deletions are kept, and what ends that; null: no member is missing. */
  get advice(): string | null {
    const missing = this.#missingMembers();
    if (missing.length === 0) return null;
    const names = missing.map(({ id, name }) => name || id.toString(16)).join(', ');
    const ids = missing.map(({ id }) => id.toString(16));
    const voting = this.#parts.membership.configuration.members.filter((m) => m.standing === 'voting');
    const kept = `kept until the latest writes have reached ${names}: restore the connection`;
    if (voting.filter((member) => !missing.includes(member)).length * 2 <= voting.length)
      return (
        `${kept}. No majority is left for an eviction. Only if the missing members are lost for good, run ` +
        `"edgestore member force-remove ${ids.join(' ')}"`
      );
    const commands = missing.map(
      ({ standing }, i) => `"edgestore member ${standing === 'added' ? 'remove' : 'evict'} ${ids[i]}"`,
    );
    return `${kept}, or run ${commands.join(' and ')}`;
  }

  /** Goes by reports, not by links: a connected member with a full disk takes no writes either. */
  #missingMembers(): readonly ConfiguredMember[] {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#lookedMs < LOOK_MS) return this.#missing;
    this.#lookedMs = nowMs;
    const { replica, membership } = this.#parts;
    const others = membership.configuration.members.filter(
      ({ id, standing }) => id !== membership.self && standing !== 'evicted',
    );
    const heldBy = ({ log }: ConfiguredMember) =>
      log === null ? undefined : replica.stability.reportOf(log)?.held;
    const lacking = ({ log, lamport }: Stamp) =>
      others.filter((member) => (heldBy(member)?.get(log)?.lamport ?? 0) < lamport);
    const { log } = replica;
    if (this.#awaited?.log !== log || lacking(this.#awaited).length === 0)
      this.#awaited = { log, lamport: replica.durable.vector.get(log)?.lamport ?? 0, sinceMs: nowMs };
    // A member that has not reported since the start is missing at once, so that restarts gain nothing.
    return (this.#missing =
      nowMs - this.#awaited.sinceMs >= limits.silence_ms
        ? lacking(this.#awaited)
        : others.filter((member) => heldBy(member) === undefined));
  }
}
