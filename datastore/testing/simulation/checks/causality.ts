/**
 * Checks that one replica shows a write only together with everything that its author had seen, or with
 * something that supersedes it.
 */
import { compareStamps, inContext, slotOf, type LogId, type Stamp } from '../../../replication/types.ts';
import { stampName, type KeyName, type KnownRecord, type KnownWrite, type Registry } from './registry.ts';
import { check } from './violation.ts';

/** A write that must be visible, or superseded, before `record` becomes visible. */
interface Dependency {
  readonly record: KnownRecord;
  readonly cause: KnownRecord;
  readonly write: KnownWrite;
}

export interface CausalityOptions {
  /** The name of the replica. */
  readonly name: string;
  readonly registry: Registry;
  /** The current write of each key at the replica. */
  readonly heads: ReadonlyMap<KeyName, Stamp>;
  /** The highest Lamport counter of a log at the replica. */
  readonly heldOf: (log: LogId) => number;
}

export class CausalityCheck {
  /** The highest Lamport counter of each log that the replica has applied. */
  readonly held = new Map<LogId, number>();
  readonly #options: CausalityOptions;
  #pending: Dependency[] = [];

  constructor(options: CausalityOptions) {
    this.#options = options;
  }

  /**
   * The replica applies a record. Missing writes that its author had seen must be superseded. The superseding
   * write may arrive in the same sync batch, so this is only checked when the record becomes visible.
   */
  applied(record: KnownRecord): void {
    const { registry } = this.#options;
    for (const [log, lamport] of record.context) {
      const held = this.held.get(log) ?? 0;
      if (held >= lamport || log === record.log) continue;
      for (const cause of registry.between(log, held, lamport)) {
        for (const write of cause.writes) {
          const superseded = registry.keys
            .get(write.name)!
            .some(
              (other) =>
                compareStamps(other.record, cause) > 0 &&
                (other.record === record || inContext(record.context, other.record)),
            );
          if (!superseded) this.#pending.push({ record, cause, write });
        }
      }
      this.held.set(log, lamport);
    }
    this.held.set(record.log, Math.max(this.held.get(record.log) ?? 0, record.lamport));
  }

  /** Everything that has been applied is about to become visible. */
  checkVisible(): void {
    const { registry, name, heads, heldOf } = this.#options;
    const pending = this.#pending;
    if (pending.length === 0) return;
    this.#pending = [];
    for (const { record, cause, write } of pending) {
      if (registry.withdrawals.has(write)) continue;
      const head = heads.get(write.name);
      if (head !== undefined && compareStamps(head, cause) >= 0) continue;
      // The deletion had been forgotten when a replica returned with an older write.
      if (write.value === null && (head === undefined || registry.awaySlots.has(slotOf(head.log)))) continue;
      const superseded = registry.keys
        .get(write.name)!
        .some(
          (other) =>
            compareStamps(other.record, cause) > 0 && heldOf(other.record.log) >= other.record.lamport,
        );
      check(
        superseded,
        () =>
          `${name} shows ${stampName(record)}, whose author had seen ${stampName(cause)}, ` +
          `but not that write of ${write.name.slice(1)}`,
      );
    }
  }
}
