/**
 * How much of the journal is settled: no primary of a quorum group can take it back (quorum rule 6). Only
 * settled state may reach clients, peers and checkpoints. Outside a quorum group, all that is durable is settled.
 */
import type { DurablePoint } from './durable-state.ts';

export interface SettlementListener {
  /** Readers and watchers may see everything up to this revision. */
  show(revision: number): void;
  /** @param before null if nothing had been settled since the start */
  advanced(point: DurablePoint, before: DurablePoint | null): void;
}

/** Group commits that are durable, and depend on the same entry. */
interface Unsettled {
  readonly needs: number;
  point: DurablePoint;
  readonly waiting: (() => void)[];
}

export class Settlement {
  /** The index of the entry on which the applied state depends. Infinity while that entry is incomplete. */
  needs = 0;
  /** In the order of the journal. */
  readonly #unsettled: Unsettled[] = [];
  readonly #listener: SettlementListener;
  readonly #onAdvance = new Set<() => void>();
  #index = 0;
  #revision = Infinity;
  #durableRevision = 0;
  #shown = 0;
  #point: DurablePoint | null = null;

  constructor(listener: SettlementListener) {
    this.#listener = listener;
  }

  /** Whether the replica is in a quorum group. */
  get isUsed(): boolean {
    return this.#revision !== Infinity;
  }

  /** Entries up to this index are committed. */
  get index(): number {
    return this.#index;
  }

  /** No higher revision may be shown. */
  get revision(): number {
    return this.#revision;
  }

  /** The newest durable state that is settled. null after a start, until the whole journal is known to be. */
  get point(): DurablePoint | null {
    return this.#point;
  }

  /** Declares all that is applied settled. @param revision Infinity if the replica leaves its quorum group */
  reset(revision: number): void {
    this.needs = this.#index = 0;
    this.#revision = revision;
  }

  /** The entry with this index is committed, and so is this revision. */
  commit(index: number, revision: number): void {
    if (index <= this.#index && revision <= this.#revision) return;
    this.#index = Math.max(this.#index, index);
    this.#revision = Math.max(this.#revision, revision);
    if (this.#durableRevision > 0) this.#advance();
  }

  /** A group commit is durable. @param needs the value that `needs` had when the group was prepared */
  written(point: DurablePoint, needs: number): void {
    this.#durableRevision = point.revision;
    const last = this.#unsettled.at(-1);
    if (last?.needs === needs) last.point = point;
    else this.#unsettled.push({ needs, point, waiting: [] });
    this.#advance();
  }

  /** Calls `fn` when all that is durable now is settled, which may be at once, or never. Calls keep their order. */
  after(fn: () => void): void {
    const last = this.#unsettled.at(-1);
    if (last === undefined) fn();
    else last.waiting.push(fn);
  }

  /** The same as a promise; undefined if there is nothing to wait for. */
  whenSettled(): Promise<void> | undefined {
    return this.#unsettled.length === 0 ? undefined : new Promise((resolve) => this.after(resolve));
  }

  /** Calls `fn` whenever more is settled in a quorum group. @returns a function that unsubscribes */
  onAdvance(fn: () => void): () => void {
    this.#onAdvance.add(fn);
    return () => void this.#onAdvance.delete(fn);
  }

  #advance(): void {
    const count = this.#unsettled.findLastIndex(({ needs }) => needs <= this.#index) + 1;
    const settled = this.#unsettled.splice(0, count);
    const before = this.#point;
    if (count > 0) this.#point = settled.at(-1)!.point;
    const shown = Math.min(this.#durableRevision, this.#revision);
    if (shown > this.#shown) this.#listener.show((this.#shown = shown));
    if (count === 0) return;
    this.#listener.advanced(this.#point!, before);
    for (const { waiting } of settled) for (const fn of waiting) fn();
    if (this.isUsed) for (const fn of this.#onAdvance) fn();
  }
}
