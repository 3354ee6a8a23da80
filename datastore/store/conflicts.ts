/**
 * The conflict log: writes that lost against a concurrent write, in whole or in part. All are counted, and
 * the latest are kept for administrators (`edgestore conflicts`). Each category has a list of its own, so
 * that heartbeats never push out what a person wrote.
 */
import type { AuthConflict } from '../kv/auth/types.ts';
import type { Clock } from '../host/host.ts';
import { limits } from '../base/limits.ts';
import { categoryOf, type Category } from '../kv/keyspace/conflict-category.ts';
import type { Conflict, ConflictListener } from '../kv/keyspace/conflict.ts';
import { detectKind } from '../merge/detect-kind.ts';
import { compareStamps, logName, Space, type Key, type Stamp } from '../replication/types.ts';
import {
  ConflictList,
  sameWrite,
  type ListedConflict,
  type LoggedRule,
  type LoggedWrite,
} from './conflict-list.ts';

export interface LoggedConflict extends Omit<ListedConflict, 'field'> {
  /** The lost value, or the field as text. Null if it is longer than `limits.conflict_value_bytes`. */
  readonly value: Uint8Array | null;
}

export interface Count {
  readonly kind: string;
  readonly rule: LoggedRule;
  count: number;
}

/** What the write that lost last on a key had written. */
export interface LostVersion {
  /** null: it was a deletion, or is no longer kept. */
  readonly value: Uint8Array | null;
  readonly isDeletion: boolean;
  /** The fields that it lost; none if it lost as a whole. */
  readonly paths: readonly string[];
}

export interface SavedConflicts {
  readonly dropped: number;
  /** The first entry of each write that lost has its whole value, in base64. */
  readonly entries: readonly (ListedConflict & { readonly whole?: string })[];
}

const LOST_SWAP_ALARM_MS = 3_600_000;
/** How long the end of an object may take. */
const ENDING_MS = 3_600_000;
const written = ({ lamport, log }: Stamp): LoggedWrite => ({ lamport, log: logName(log) });

/**
 * A replica that was disconnected sends many writes of a key, and each conflicts with the same write here.
 * Only the last of these conflicts counts: the earlier writes were replaced by their own author.
 */
function isContinuedBy(earlier: ListedConflict, later: ListedConflict): boolean {
  if (earlier.winner === null || later.winner === null) return false;
  const [a, b] = [earlier.winner, earlier.loser];
  const [c, d] = later.winner.log === a.log ? [later.winner, later.loser] : [later.loser, later.winner];
  if (a.log !== c.log || b.log !== d.log || (earlier.compareAndSwap && !later.compareAndSwap)) return false;
  return (sameWrite(a, c) && b.lamport < d.lamport) || (sameWrite(b, d) && a.lamport < c.lamport);
}

const isSame = (a: ListedConflict, b: ListedConflict): boolean =>
  a.path === b.path && a.rule === b.rule && sameWrite(a.loser, b.loser) && sameWrite(a.winner, b.winner);

export class Conflicts {
  /** What keeps the list over a restart. */
  file: { changed(): void; flush(): Promise<void>; stop(): Promise<void> } | null = null;
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #counts = new Map<string, Count>();
  readonly #kinds = new Map<string, string>();
  readonly #lists: Readonly<Record<Category, ConflictList>> = {
    routine: new ConflictList(limits.conflict_other_values_bytes),
    controller: new ConflictList(limits.conflict_other_values_bytes),
    edit: new ConflictList(limits.conflict_edit_values_bytes),
  };
  #listener: ConflictListener | null = null;
  #recovering = true;
  #lostSwaps = 0;
  #lostSwapMs = -Infinity;

  constructor(clock: Pick<Clock, 'wallMs'>) {
    this.#clock = clock;
  }

  /** Recovery is complete. Conflicts are counted and dated from now on, and passed to the listener. */
  recovered(listener: ConflictListener | null = null): void {
    this.#recovering = false;
    this.#listener = listener;
  }

  add(conflict: Conflict): void {
    const { key, space, rule, path, winner, loser, value, merge, compareAndSwap } = conflict;
    const kind = this.#knownKind(conflict.kind);
    this.#count(kind, rule);
    if (compareAndSwap === true && !this.#recovering) {
      this.#lostSwaps++;
      this.#lostSwapMs = this.#clock.wallMs();
    }
    const whole = merge?.values[merge.stamps.findIndex((stamp) => compareStamps(stamp, loser) === 0)];
    const hasField = path !== '' && value !== null && value.length <= limits.conflict_value_bytes;
    const entry: ListedConflict = {
      timeMs: this.#recovering ? null : this.#clock.wallMs(),
      key,
      space: space === Space.system ? 'system' : 'client',
      kind,
      category: categoryOf(conflict),
      rule,
      path,
      winner: written(winner),
      loser: written(loser),
      size: value?.length ?? null,
      // For a removed or a large field, the value is that of the whole object.
      ...(hasField && value !== whole ? { field: Buffer.from(value).toString() } : {}),
      ...(compareAndSwap === true ? { compareAndSwap } : {}),
    };
    this.#keep(entry, whole ?? value);
    this.#listener?.(conflict);
  }

  /** Adds a write that only a quarantined data directory holds, and that is not repeated. */
  addUnsalvaged(key: Key, value: Uint8Array | null, loser: Stamp): void {
    this.#count('opaque', 'unseen');
    this.#keep(this.#entryOf(key, value, loser, 'opaque', 'unseen'), value);
  }

  /** Adds an object that ends with its namespace, unless it is listed already. */
  addEnded(key: Key, value: Uint8Array, loser: Stamp): void {
    const listed = this.#lists.edit.of(key).at(-1);
    // While it is being deleted, it is written several times more.
    if (listed?.rule === 'namespace' && this.#clock.wallMs() - listed.timeMs! < ENDING_MS) return;
    const kind = this.#knownKind(detectKind(value) || 'opaque');
    if (this.#keep(this.#entryOf(key, value, loser, kind, 'namespace'), value))
      this.#count(kind, 'namespace');
  }

  /** Adds a change of users or roles. */
  addAuth({ key, rule, winner, loser, value }: AuthConflict): void {
    this.#count('system', rule);
    const entry = this.#entryOf(key, value, loser, 'system', rule);
    this.#keep({ ...entry, space: 'system', winner: winner === null ? null : written(winner) }, value);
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
    return this.#current()
      .sort((a, b) => (a.timeMs ?? 0) - (b.timeMs ?? 0))
      .map((listed) => {
        const { field, ...entry } = listed;
        if (field !== undefined) return { ...entry, value: Buffer.from(field) };
        const isShort = entry.size !== null && entry.size <= limits.conflict_value_bytes;
        return { ...entry, value: isShort ? this.#lists[entry.category].valueOf(listed) : null };
      });
  }

  /** How many edits have been dropped for newer ones. */
  get dropped(): number {
    return this.#lists.edit.dropped;
  }

  /** The memory that the list takes, about. */
  get bytes(): number {
    return Object.values(this.#lists).reduce((sum, list) => sum + list.bytes, 0);
  }

  /**
   * @param lamport of the write that lost; undefined: the latest in the most important category
   * @returns null if no such conflict is listed
   */
  lostVersion(key: Key, lamport?: number): LostVersion | null {
    for (const list of Object.values(this.#lists).reverse()) {
      const listed = list.of(key).filter(({ space }) => space === 'client');
      const last = listed.findLast(({ loser }) => lamport === undefined || loser.lamport === lamport);
      if (last === undefined) continue;
      const paths = listed.filter(({ loser }) => sameWrite(loser, last.loser)).map(({ path }) => path);
      const isWhole = paths.includes('') || paths.length === limits.conflict_key_entries;
      return { value: list.valueOf(last), isDeletion: last.size === null, paths: isWhole ? [] : paths };
    }
    return null;
  }

  saved(): SavedConflicts {
    const saved = new Set<Uint8Array>();
    const entries = this.#current().map((entry) => {
      const value = this.#lists[entry.category].valueOf(entry);
      if (value === null || saved.has(value)) return entry;
      saved.add(value);
      return {
        ...entry,
        whole: Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64'),
      };
    });
    return { dropped: this.dropped, entries };
  }

  restore({ dropped, entries }: SavedConflicts): void {
    for (const { whole, ...entry } of entries)
      this.#lists[entry.category].add(entry, whole === undefined ? null : Buffer.from(whole, 'base64'));
    this.#lists.edit.dropped = dropped;
  }

  /** All entries, after those that are too old have been removed. */
  #current(): ListedConflict[] {
    const sinceMs = this.#clock.wallMs() - limits.conflict_age_ms;
    return Object.values(this.#lists).flatMap((list) => {
      for (const entry of list.entries) if ((entry.timeMs ?? Infinity) < sinceMs) list.remove(entry);
      return [...list.entries];
    });
  }

  #entryOf(key: Key, value: Uint8Array | null, loser: Stamp, kind: string, rule: LoggedRule): ListedConflict {
    return {
      timeMs: this.#clock.wallMs(),
      key,
      space: 'client',
      kind,
      category: 'edit',
      rule,
      path: '',
      winner: null,
      loser: written(loser),
      size: value?.length ?? null,
    };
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

  /** @returns false if the list has it already, as it has most of what a replay finds */
  #keep(entry: ListedConflict, value: Uint8Array | null): boolean {
    const own = this.#lists[entry.category];
    // One write can lose thousands of fields. The first ones stand for all.
    const [oldest] = own.of(entry.key);
    const isCrowded = own.of(entry.key).length === limits.conflict_key_entries;
    if (isCrowded && sameWrite(oldest!.loser, entry.loser) && sameWrite(oldest!.winner, entry.winner))
      return false;
    const lists = Object.values(this.#lists);
    // Of routine conflicts, the latest of each field is enough.
    const isRepeated = (old: ListedConflict): boolean =>
      old.category === 'routine' && entry.category === 'routine' && old.path === entry.path;
    const isReplaced = (old: ListedConflict): boolean => isContinuedBy(old, entry) || isRepeated(old);
    const isKnown = (old: ListedConflict): boolean =>
      isSame(old, entry) || isContinuedBy(entry, old) || (this.#recovering && isRepeated(old));
    if (lists.some((list) => list.of(entry.key).some(isKnown))) return false;
    // What a replay finds may have been dropped before, and is older than all that the list has.
    if (this.#recovering && own.isFull && own.entries.values().next().value!.timeMs !== null) return false;
    for (const list of lists) for (const old of list.of(entry.key).filter(isReplaced)) list.remove(old);
    own.add(entry, value);
    this.file?.changed();
    return true;
  }
}
