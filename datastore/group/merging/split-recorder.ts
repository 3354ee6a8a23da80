/** Records the periods in which this replica serves as a primary without a majority (store/splits.ts). */
import { rethrowBug } from '../../base/assert.ts';
import { groupLimits } from '../../base/group-limits.ts';
import type { Split } from '../../store/group-port.ts';
import type { GroupParts } from '../parts.ts';

export class SplitRecorder {
  readonly #parts: GroupParts;
  readonly #group: string;
  /** The period that lasts. Its times are monotonic, because the wall clock may be set meanwhile. */
  #period: { split: Split; readonly sinceMs: number; savedMs: number } | null = null;
  /** By their beginning. They wait here while the disk is full. */
  readonly #unsaved = new Map<number, Split>();

  constructor(parts: GroupParts, group: string) {
    this.#parts = parts;
    this.#group = group;
  }

  get isRecording(): boolean {
    return this.#period !== null;
  }

  /** All periods of the store, the oldest first. Those of this process are more recent than on the disk. */
  list(): Split[] {
    const { splits, members } = this.#parts.store;
    const own = new Map(this.#unsaved);
    if (this.#period !== null) own.set(this.#period.split.fromMs, this.#period.split);
    const id = members.self.id.toString(16);
    const saved = splits.list().filter(({ memberId, fromMs }) => memberId !== id || !own.has(fromMs));
    return [...saved, ...own.values()].sort((a, b) => a.fromMs - b.fromMs);
  }

  /** Call it at every tick, and before the first call is served without a majority. */
  update(servesWithoutMajority: boolean): void {
    if (servesWithoutMajority) this.#period ??= this.#begin();
    if (this.#period !== null) this.#extend(this.#period, !servesWithoutMajority);
    if (!servesWithoutMajority) this.#period = null;
    const { splits, disk } = this.#parts.store;
    if (this.#unsaved.size === 0 || !disk.isWritable) return;
    for (const split of this.#unsaved.values()) splits.save(split).catch(rethrowBug);
    this.#unsaved.clear();
  }

  #begin(): { split: Split; sinceMs: number; savedMs: number } {
    const { clock, log, store } = this.#parts;
    const { name: member, id } = store.members.self;
    const fromMs = Math.round(clock.wallMs());
    const memberId = id.toString(16);
    log.warn('serving as the primary without a majority of the group');
    const split = {
      group: this.#group,
      member,
      memberId,
      fromMs,
      toMs: fromMs,
      hasEnded: false,
      missing: [],
    };
    return { split, sinceMs: clock.monotonicMs(), savedMs: -Infinity };
  }

  #extend(period: { split: Split; readonly sinceMs: number; savedMs: number }, hasEnded: boolean): void {
    const { clock, log, roster } = this.#parts;
    const nowMs = clock.monotonicMs();
    const lastedMs = Math.round(nowMs - period.sinceMs);
    const before = period.split;
    const missing = [...new Set([...before.missing, ...roster.missing.map(({ name }) => name)])].sort();
    period.split = { ...before, toMs: before.fromMs + lastedMs, hasEnded, missing };
    if (hasEnded) log.info('no longer the primary without a majority', { seconds: lastedMs / 1_000 });
    // A crash leaves the last time that was saved. The intervals grow, because a member may be alone for months.
    const isDue = nowMs - period.savedMs >= Math.max(groupLimits.split_save_ms, lastedMs / 20);
    if (!hasEnded && !isDue && missing.length === before.missing.length) return;
    period.savedMs = nowMs;
    this.#unsaved.set(before.fromMs, period.split);
  }
}
