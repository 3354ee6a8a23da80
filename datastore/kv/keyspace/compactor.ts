import type { HasTime, TimeSlices } from '../../host/time-slices.ts';
import type { KeyspaceState } from './state.ts';
import { KeyspaceView } from './view.ts';

interface CompactionWaiter {
  readonly revision: number;
  readonly resolve: () => void;
}

/** Number of changes between two readings of the clock. */
const CHANGES_PER_STEP = 128;

/**
 * Frees the versions that a compaction has made unreachable, in slices between other work. It walks the
 * changes up to the compacted revision and not all keys: only a key that has changed has versions to free.
 *
 * The changes at the compacted revision itself stay in the history, since a watch may start there, as in
 * etcd.
 */
export class Compactor {
  readonly #slices: TimeSlices;
  readonly #state: KeyspaceState;
  /** The revision of the latest compaction. */
  #target = -1;
  /** Everything up to this revision has been freed. */
  #done = -1;
  /** The position in the history up to which keys have been visited. */
  #position = 0;
  #running = false;
  #stopped = false;
  #waiters: CompactionWaiter[] = [];
  /** Revisions that are being read. What they need is not freed. */
  readonly #held = new Set<{ readonly revision: number }>();
  readonly #views = new Set<KeyspaceView>();

  constructor(slices: TimeSlices, state: KeyspaceState) {
    this.#slices = slices;
    this.#state = state;
  }

  freeUpTo(revision: number): void {
    this.#target = revision;
    if (!this.#running) this.#schedule();
  }

  /**
   * Keeps a revision, which must not be compacted yet, until the returned function is called. For reads that
   * take several turns.
   */
  hold(revision: number): () => void {
    const held = { revision };
    this.#held.add(held);
    return () => {
      this.#held.delete(held);
      if (!this.#running && !this.#stopped && this.#done < this.#reachable) this.#schedule();
    };
  }

  /** The keys at the visible revision, until the view is closed. */
  openView(): KeyspaceView {
    const view = new KeyspaceView(this.#state);
    this.#views.add(view);
    return view;
  }

  closeView(view: KeyspaceView): void {
    view.close();
    this.#views.delete(view);
  }

  /** Whether what a read at this revision needs is kept, even if the revision has been compacted. */
  isHeld(revision: number): boolean {
    if (this.#held.size > 0) for (const held of this.#held) if (held.revision <= revision) return true;
    return false;
  }

  /** Up to here versions may be freed now. */
  get #reachable(): number {
    let revision = this.#target;
    for (const held of this.#held) revision = Math.min(revision, held.revision);
    return revision;
  }

  /** Resolves when everything up to the revision is freed, or when the compactor is stopped. */
  async whenFreed(revision: number): Promise<void> {
    if (this.#done >= revision || this.#target < revision || this.#stopped) return;
    await new Promise<void>((resolve) => this.#waiters.push({ revision, resolve }));
  }

  /** Frees all that is left, now. It may block for long. */
  finish(): void {
    while (this.#done < this.#target) this.#slice(() => true);
  }

  /** Forgets all compactions, because all versions are about to be dropped. */
  reset(): void {
    this.#done = this.#target = -1;
    this.#position = 0;
    for (const waiter of this.#waiters.splice(0)) waiter.resolve();
  }

  stop(): void {
    this.#stopped = true;
    for (const waiter of this.#waiters.splice(0)) waiter.resolve();
  }

  #schedule(): void {
    this.#running = true;
    this.#slices.next((hasTime) => {
      this.#running = false;
      if (this.#stopped || this.#done >= this.#reachable) return;
      this.#slice(hasTime);
      if (this.#done < this.#reachable) this.#schedule();
    });
  }

  #slice(hasTime: HasTime): void {
    const target = this.#reachable;
    const { history } = this.#state;
    let position = Math.max(this.#position, history.start);
    const end = history.position(target + 1);
    while (position < end) {
      for (const stop = Math.min(end, position + CHANGES_PER_STEP); position < stop; position++) {
        if (this.#views.size > 0)
          for (const view of this.#views) view.keepBeforeCompaction(history.at(position));
        history.compact(position);
      }
      if (!hasTime()) break;
    }
    this.#position = position;
    // The changes at the target itself are kept; the next compaction visits them again.
    const keep = Math.min(position, history.position(target));
    history.trim(keep);
    this.#position = position < end ? position : keep;
    if (position < end) return;
    this.#done = target;
    const waiting = this.#waiters;
    this.#waiters = waiting.filter((waiter) => waiter.revision > target);
    for (const waiter of waiting) if (waiter.revision <= target) waiter.resolve();
  }
}
