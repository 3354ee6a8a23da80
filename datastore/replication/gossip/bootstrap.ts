/**
 * When a replica with an empty data directory may serve. A Kubernetes controller that sees an empty cluster
 * deletes what runs in the real one, so an empty replica never serves a cluster that has data.
 *
 *     new ──a majority is known, all of them new──► ready (the cluster starts empty)
 *      │ └─a member is ready──► existing
 *      existing ──the response of a ready peer is applied as a whole, and durable──► ready
 *
 * The state is durable before the peers are told "ready". Otherwise they would wait for data that no member
 * has if this replica died in between.
 *
 * A replica with data is ready from the start, even alone. So is the only member of a new cluster.
 */
import type { Logger } from '../../host/log.ts';
import type { MemberState } from './member-state.ts';

/** Why a replica is ready. */
export type ReadyReason = 'own disk' | 'bootstrapped' | 'caught up';

export class Bootstrap {
  readonly #log: Logger;
  readonly #members: () => number;
  readonly #changed: (state: MemberState) => void;
  readonly #persist: ((how: ReadyReason) => Promise<void>) | null;
  readonly #states = new Map<string, MemberState>();
  #state: MemberState;
  /** The new state is being made durable. */
  #persisting = false;
  #resolve!: (how: ReadyReason) => void;
  #reject!: (error: unknown) => void;
  /** Resolves when this replica may serve. Rejects if `persist` does. */
  readonly ready: Promise<ReadyReason>;

  /**
   * @param members the number of configured members, this one included
   * @param changed called with each new state, before `ready` resolves
   * @param persist makes it durable that this replica is ready; null: there is nothing to do
   */
  constructor(
    state: MemberState,
    members: () => number,
    log: Logger,
    changed: (state: MemberState) => void,
    persist: ((how: ReadyReason) => Promise<void>) | null = null,
  ) {
    this.#state = state;
    this.#members = members;
    this.#log = log;
    this.#changed = changed;
    this.#persist = persist;
    this.ready = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.ready.catch(() => {});
    if (state === 'ready') this.#resolve('own disk');
  }

  get state(): MemberState {
    return this.#state;
  }

  /** Decides at once if no peer need be waited for. Call it when everything is set up. */
  start(): void {
    this.#consider();
  }

  /** A member has told its state. */
  learnState(name: string, state: MemberState): void {
    this.#states.set(name, state);
    this.#consider();
  }

  /** The configuration no longer lists a member. */
  forget(name: string): void {
    if (this.#states.delete(name)) this.#consider();
  }

  /** Everything that the peer held is durable here. */
  caughtUp(name: string): void {
    if (this.#state === 'existing' && !this.#persisting && this.#states.get(name) === 'ready') {
      this.#log.info('caught up with the cluster', { peer: name });
      this.#ready('caught up');
    }
  }

  #consider(): void {
    if (this.#state !== 'new' || this.#persisting) return;
    const states = [...this.#states.values()];
    if (states.includes('ready')) {
      this.#log.info('cluster has data already; catching up before serving');
      return this.#become('existing');
    }
    // A member that was told that the cluster exists may know of data that is not here.
    if (states.includes('existing')) return;
    if ((states.length + 1) * 2 <= this.#members()) return;
    this.#log.info('bootstrapping a new cluster', { peers: [...this.#states.keys()] });
    this.#ready('bootstrapped');
  }

  #ready(how: ReadyReason): void {
    const ready = (): void => {
      this.#become('ready');
      this.#resolve(how);
    };
    if (this.#persist === null) return ready();
    this.#persisting = true;
    this.#persist(how).then(ready, this.#reject);
  }

  #become(state: MemberState): void {
    this.#state = state;
    this.#changed(state);
  }
}
