/**
 * A list of what reconnections have done. Each replica keeps its latest entries as JSON in one system key,
 * `taken-back/<list><slot>`, which it writes at most once a second: a reconnection can add thousands.
 */
import { limits } from '../base/limits.ts';
import type { Timer } from '../host/host.ts';
import { Space, type Key } from '../replication/types.ts';
import type { ReportPorts } from './attention/types.ts';

export interface TakenBackChange {
  readonly key: Key;
  readonly what: string;
  /** In ms since the epoch. */
  readonly timeMs: number;
}

export const TAKEN_BACK_PREFIX = 'taken-back/';

export class TakenBack {
  readonly #ports: ReportPorts;
  readonly #prefix: string;
  readonly #unwritten = new Map<string, TakenBackChange>();
  #timer: Timer | null = null;
  #stopped = false;

  /** @param list each has its own room, so that routine entries displace no important one */
  constructor(ports: ReportPorts, list: '' | 'people/' | 'ended/') {
    this.#prefix = TAKEN_BACK_PREFIX + list;
    this.#ports = ports;
  }

  add(key: Key, what: string): void {
    if (this.#stopped) return;
    keepLatest(this.#unwritten, { key, what, timeMs: this.#ports.clock.wallMs() });
    this.#schedule();
  }

  /** What the replica in a slot has taken back, the oldest first. */
  of(slot: number): TakenBackChange[] {
    const value = this.#ports.keyspace.system.get(this.#prefix + slot);
    const written = value === null ? [] : (JSON.parse(Buffer.from(value).toString()) as TakenBackChange[]);
    const sinceMs = this.#ports.clock.wallMs() - limits.conflict_age_ms;
    const latest = new Map<string, TakenBackChange>();
    for (const change of written) if (change.timeMs > sinceMs) keepLatest(latest, change);
    if (slot === this.#ports.slot) for (const change of this.#unwritten.values()) keepLatest(latest, change);
    return [...latest.values()];
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  #schedule(): void {
    this.#timer ??= this.#ports.clock.after(limits.report_look_ms, () => {
      this.#timer = null;
      if (!this.#ports.mayWrite()) return this.#schedule();
      const { slot } = this.#ports;
      const value = Buffer.from(JSON.stringify(this.of(slot)));
      this.#unwritten.clear();
      this.#ports.commit([{ space: Space.system, key: this.#prefix + slot, value, lease: 0n }]);
    });
  }
}

function keepLatest(changes: Map<string, TakenBackChange>, change: TakenBackChange): void {
  const name = `${change.what}\0${change.key}`;
  changes.delete(name);
  changes.set(name, change);
  if (changes.size > limits.report_taken_back) changes.delete(changes.keys().next().value!);
}
