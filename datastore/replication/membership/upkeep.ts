/** Changes of the configuration that no one asks for: a member proposes them when it sees the need. */
import { incarnationOf, slotOf, type LogId } from '../types.ts';
import {
  isRemoved,
  joining,
  settleLogs,
  voters,
  type Configuration,
  type ConfigurationChange,
} from './configuration.ts';
import { orphanedLogs, type LogOwnership } from './orphaned-logs.ts';

/** How many checks in a row must find the need for a change: a link that is missing may be about to open. */
const CHECKS = 5;
/** How many more for each voter with a lower slot, so that they do not all propose at once. */
const CHECKS_PER_RANK = 2;

export class Upkeep {
  readonly #view: LogOwnership;
  #foundingChecks = 0;
  #undeclaredChecks = 0;
  #orphanChecks = 0;

  constructor(view: LogOwnership) {
    this.#view = view;
  }

  /** To be called at regular intervals while the replica has the cluster's data. @returns what to propose */
  check(configuration: Configuration): ConfigurationChange | null {
    const rank = voters(configuration).findIndex(({ id }) => id === this.#view.self);
    if (rank < 0) return null;
    if (configuration.number === 0) return this.#decideLogs(configuration, rank);
    return this.#declareLogs(configuration, rank) ?? this.#removeOrphans(configuration, rank);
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
   * declares its own. If it does not, because it has no links to a majority, a neighbor does so later.
   */
  #declareLogs(configuration: Configuration, rank: number): ConfigurationChange | null {
    const undeclared = voters(configuration).filter(
      ({ id, log }) => this.#view.settled && log === null && this.#runningLog(id) !== null,
    );
    this.#undeclaredChecks = undeclared.length > 0 ? this.#undeclaredChecks + 1 : 0;
    if (undeclared.some(({ id }) => id === this.#view.self)) return this.#declareLog(this.#view.self);
    return isDue(this.#undeclaredChecks, rank) ? this.#declareLog(undeclared[0]!.id) : null;
  }

  #declareLog(id: bigint): ConfigurationChange {
    return (from) => {
      // Not if it has been evicted in the meantime: a replica with data cannot simply return from that.
      const member = voters(from).find((m) => m.id === id && m.log === null);
      const log = this.#runningLog(id);
      if (member === undefined || log === null) return null;
      return joining({ ...member, incarnation: incarnationOf(log), earlier: [] })(from);
    };
  }

  #runningLog(id: bigint): LogId | null {
    return id === this.#view.self ? this.#view.ownLog() : this.#view.connectedLog(id);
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
