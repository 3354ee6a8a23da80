/**
 * The conflict log: writes that lost against a concurrent write, in whole or in part. All are counted, and
 * the latest are kept for administrators (`edgestore conflicts`).
 *
 * It is in memory only, since a journal entry for each conflict would repeat what the losing record already
 * has. After a restart the counts begin at 0, and the list has the conflicts that the journal's replay finds
 * again, without their times.
 */
import type { AuthConflict } from '../auth/types.ts';
import type { Clock } from '../host/host.ts';
import { limits } from '../base/limits.ts';
import type { Conflict } from '../keyspace/conflict.ts';
import type { DecisionRule } from '../merge/resolve/decision.ts';
import { logName, Space } from '../replica/types.ts';
import type { Key, Stamp } from '../replica/types.ts';

/**
 * `unseen`: a write that only a quarantined data directory holds (lifecycle/salvage.ts). `disconnected`: a
 * change of users or roles that was made while its replica was not connected to this one (auth/facts.ts).
 */
export type LoggedRule = DecisionRule | 'unseen' | 'disconnected';

export interface LoggedWrite {
  readonly lamport: number;
  /** `slot.incarnation` of the replica that wrote it. */
  readonly log: string;
}

export interface LoggedConflict {
  /** When this replica found the conflict, in ms since the epoch; null if it was found while recovering. */
  readonly timeMs: number | null;
  readonly key: Key;
  readonly space: 'client' | 'system';
  readonly kind: string;
  readonly rule: LoggedRule;
  /** The field that was lost; '' for the whole value. */
  readonly path: string;
  /** null for the rules `unseen` and `disconnected`. */
  readonly winner: LoggedWrite | null;
  readonly loser: LoggedWrite;
  /** Size of the lost value or field in bytes; null if a deletion was lost. */
  readonly size: number | null;
  /** The lost value, or the field as text. Null if it is longer than `limits.conflict_value_bytes`. */
  readonly value: Uint8Array | null;
  /** See `Conflict`. */
  readonly compareAndSwap?: true;
}

export interface Count {
  readonly kind: string;
  readonly rule: LoggedRule;
  count: number;
}

/** Memory of an entry besides key, path and value, about. */
const OVERHEAD_BYTES = 256;
const LOST_SWAP_ALARM_MS = 3_600_000;
const written = ({ lamport, log }: Stamp): LoggedWrite => ({ lamport, log: logName(log) });

export class Conflicts {
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #counts = new Map<string, Count>();
  readonly #kinds = new Map<string, string>();
  readonly #entries: LoggedConflict[] = [];
  #bytes = 0;
  #dropped = 0;
  #recovering = true;
  #lostSwaps = 0;
  #lostSwapMs = -Infinity;

  constructor(clock: Pick<Clock, 'wallMs'>) {
    this.#clock = clock;
  }

  /** Recovery is complete. Conflicts are counted and dated from now on. */
  recovered(): void {
    this.#recovering = false;
  }

  add({ key, space, kind: given, rule, path, winner, loser, value, compareAndSwap }: Conflict): void {
    const kind = this.#knownKind(given);
    this.#count(kind, rule);
    if (compareAndSwap === true && !this.#recovering) {
      this.#lostSwaps++;
      this.#lostSwapMs = this.#clock.wallMs();
    }
    this.#keep({
      timeMs: this.#recovering ? null : this.#clock.wallMs(),
      key,
      space: space === Space.system ? 'system' : 'client',
      kind,
      rule,
      path,
      winner: written(winner),
      loser: written(loser),
      ...valueToKeep(value),
      ...(compareAndSwap === true ? { compareAndSwap } : {}),
    });
  }

  /** Adds a write that only a quarantined data directory holds, and that is not repeated. */
  addUnsalvaged(key: Key, value: Uint8Array | null, loser: Stamp): void {
    this.#count('opaque', 'unseen');
    this.#keep({
      timeMs: this.#clock.wallMs(),
      key,
      space: 'client',
      kind: 'opaque',
      rule: 'unseen',
      path: '',
      winner: null,
      loser: written(loser),
      ...valueToKeep(value),
    });
  }

  /** Adds a change of users or roles. */
  addAuth({ key, rule, winner, loser, value }: AuthConflict): void {
    this.#count('system', rule);
    this.#keep({
      timeMs: this.#clock.wallMs(),
      key,
      space: 'system',
      kind: 'system',
      rule,
      path: '',
      winner: winner === null ? null : written(winner),
      loser: written(loser),
      ...valueToKeep(value),
    });
  }

  /** Since the process started, replay not included. */
  get counts(): Iterable<Count> {
    return this.#counts.values();
  }

  /** Conflicts of two conditional writes since the process started. */
  get lostSwaps(): number {
    return this.#lostSwaps;
  }

  /** Whether there was one within the last hour. Nothing is left to repair, so the alarm ends by itself. */
  get hasRecentLostSwap(): boolean {
    return Math.abs(this.#clock.wallMs() - this.#lostSwapMs) < LOST_SWAP_ALARM_MS;
  }

  /** The oldest first. */
  get entries(): readonly LoggedConflict[] {
    return [...this.#entries];
  }

  /** How many entries have been dropped for newer ones. */
  get dropped(): number {
    return this.#dropped;
  }

  /** Clients choose the kinds, and each one becomes a label of a metric. */
  #knownKind(kind: string): string {
    if (kind.length > limits.conflict_kind_characters) return 'other';
    const known = this.#kinds.get(kind);
    if (known !== undefined || this.#kinds.size >= limits.conflict_kinds) return known ?? 'other';
    // A part of a longer string would keep all of that in memory.
    const copy = Buffer.from(kind).toString();
    this.#kinds.set(copy, copy);
    return copy;
  }

  #count(kind: string, rule: LoggedRule): void {
    if (this.#recovering) return;
    const name = `${kind}/${rule}`;
    const known = this.#counts.get(name);
    if (known === undefined) this.#counts.set(name, { kind, rule, count: 1 });
    else known.count++;
  }

  #keep(entry: LoggedConflict): void {
    this.#entries.push(entry);
    this.#bytes += costOf(entry);
    while (this.#entries.length > limits.conflict_entries || this.#bytes > limits.conflict_bytes) {
      this.#bytes -= costOf(this.#entries.shift()!);
      this.#dropped++;
    }
  }
}

const costOf = ({ key, path, value }: LoggedConflict): number =>
  OVERHEAD_BYTES + key.length + path.length + (value?.length ?? 0);

function valueToKeep(value: Uint8Array | null): Pick<LoggedConflict, 'size' | 'value'> {
  if (value === null) return { size: null, value: null };
  return { size: value.length, value: value.length <= limits.conflict_value_bytes ? value.slice() : null };
}
