/** Changes of the configuration that no one asks for: a member proposes them when it sees the need. */
import { incarnationOf, slotOf } from '../replica/types.ts';
import { isRemoved, joining, settleLogs, voters } from './configuration.ts';
import type { Configuration, ConfigurationChange, ConfiguredMember } from './configuration.ts';
import { orphanedLogs } from './orphaned-logs.ts';
import type { LogOwnership } from './orphaned-logs.ts';

/** How many checks in a row must find the need for a change: a link that is missing may be about to open. */
const CHECKS = 5;
/** How many more for each voter with a lower slot, so that they do not all propose at once. */
const CHECKS_PER_RANK = 2;

export class Upkeep {
  readonly #view: LogOwnership;
  #foundingChecks = 0;
  #orphanChecks = 0;

  constructor(view: LogOwnership) {
    this.#view = view;
  }

  /** To be called at regular intervals while the replica has the cluster's data. @returns what to propose */
  check(configuration: Configuration): ConfigurationChange | null {
    const voting = voters(configuration);
    const rank = voting.findIndex(({ id }) => id === this.#view.self);
    if (rank < 0) return null;
    if (configuration.number === 0) return this.#decideLogs(configuration, rank);
    if (this.#view.settled && voting[rank]!.log === null) return this.#declareLog(voting[rank]!);
    return this.#removeOrphans(configuration, rank);
  }

  /**
   * Once all founders run, their logs are decided, so that no slot can be bound to another log. Usually the
   * one with the lowest slot meets all others, and proposes that at once. If links are missing, any founder
   * does so later: records that others have passed on show that the rest runs.
   */
  #decideLogs(configuration: Configuration, rank: number): ConfigurationChange | null {
    const unmet = configuration.members.filter(({ log }) => log === null);
    if (rank === 0 && unmet.length === 0) return settleLogs;
    const running = new Set([...this.#view.heldLogs()].map(slotOf));
    if (!unmet.every(({ slot }) => running.has(slot))) return null;
    return isDue(++this.#foundingChecks, rank) ? settleLogs : null;
  }

  /**
   * A configuration that is decided before all members have met may lack the logs of some. Each of them
   * declares its own.
   */
  #declareLog({ id, name, slot, peerURLs }: ConfiguredMember): ConfigurationChange {
    const incarnation = incarnationOf(this.#view.ownLog());
    const join = joining({ id, name, slot, incarnation, peerURLs, earlier: [] });
    // Not if it has been evicted in the meantime: a replica with data cannot simply return from that.
    return (from) =>
      from.members.some((m) => m.id === id && m.standing === 'voting' && m.log === null) ? join(from) : null;
  }

  /**
   * An orphaned log may be noticed when no change is under way that would remove it. While it stays, no
   * member adopts it.
   */
  #removeOrphans(configuration: Configuration, rank: number): ConfigurationChange | null {
    const hasOrphans = (from: Configuration): boolean =>
      orphanedLogs(this.#view, from, from).some((log) => !isRemoved(from, log));
    this.#orphanChecks = this.#view.settled && hasOrphans(configuration) ? this.#orphanChecks + 1 : 0;
    if (!isDue(this.#orphanChecks, rank)) return null;
    return (from) => (hasOrphans(from) ? { ...from, number: from.number + 1 } : null);
  }
}

const isDue = (checks: number, rank: number): boolean => checks > CHECKS + CHECKS_PER_RANK * rank;
