import { LargeSet } from '../base/large-set.ts';
import { Pass } from './pass.ts';
import type { PassHub } from './pass.ts';
import type { Watcher, WatcherState } from './watcher.ts';

/** What `CatchUp` needs from the hub. */
export interface CatchUpHub extends PassHub {
  setState(watcher: Watcher, state: WatcherState): void;
  place(watcher: Watcher): void;
}

const WATCHERS_PER_STEP = 64;
const WATCHERS_COMPARED_PER_STEP = 4_096;

/**
 * Brings watchers that are behind up to the present, by passes over history in slices between other work.
 *
 * One pass serves many watchers: it starts at the position of the one furthest behind, and the others receive
 * events from their own positions on. A watcher that is further behind than the current pass waits for the
 * next one, so that the watchers in the pass are not held up.
 *
 * Watchers of closed streams are dropped when it is their turn.
 */
export class CatchUp {
  readonly #hub: CatchUpHub;
  /** Watchers in state `waiting`. */
  readonly #waiting = new LargeSet<Watcher>();
  /** Has the watchers in state `catching`. */
  #pass: Pass | null = null;
  #running = false;

  constructor(hub: CatchUpHub) {
    this.#hub = hub;
  }

  add(watcher: Watcher): void {
    if (this.#pass?.accepts(watcher.next) === true) this.#join(this.#pass, watcher);
    else {
      this.#waiting.add(watcher);
      this.#hub.setState(watcher, 'waiting');
    }
    if (this.#running) return;
    this.#running = true;
    const steps = this.#run();
    this.#hub.slices.add(() => steps.next().done !== true);
  }

  /** Removes a watcher and updates its `next`. */
  remove(watcher: Watcher): void {
    if (!this.#waiting.delete(watcher)) this.#pass!.delete(watcher);
  }

  #join(pass: Pass, watcher: Watcher): void {
    pass.add(watcher);
    this.#hub.setState(watcher, 'catching');
  }

  *#run(): Generator<undefined, void> {
    while (this.#waiting.size > 0) {
      const lowest = yield* this.#lowestWaiting();
      const pass = (this.#pass = new Pass(this.#hub, lowest));
      yield* this.#joinWaiting(pass);
      while (pass.index.size > 0) {
        yield* pass.toPresent();
        // All at once would take long, and between two steps there may be new changes.
        this.#returnSome(pass);
        yield;
      }
      this.#pass = null;
    }
    this.#running = false;
  }

  /** The position of the waiting watcher that is furthest behind. */
  *#lowestWaiting(): Generator<undefined, number> {
    let lowest = Infinity;
    let visited = 0;
    for (const { next } of this.#waiting) {
      lowest = Math.min(lowest, next);
      if (++visited % WATCHERS_COMPARED_PER_STEP === 0) yield;
    }
    return lowest;
  }

  *#joinWaiting(pass: Pass): Generator<undefined, void> {
    let visited = 0;
    for (const watcher of this.#waiting) {
      if (watcher.stream.closed) this.#waiting.delete(watcher);
      else if (pass.accepts(watcher.next)) {
        this.#waiting.delete(watcher);
        this.#join(pass, watcher);
      }
      if (++visited % WATCHERS_PER_STEP === 0) yield;
    }
  }

  /** Returns watchers to the hub that have received everything visible. */
  #returnSome(pass: Pass): void {
    let left = WATCHERS_PER_STEP;
    for (const watcher of pass.index.watchers()) {
      pass.delete(watcher);
      if (!watcher.stream.closed) this.#hub.place(watcher);
      if (--left === 0) return;
    }
  }
}
