/** The steps of which a fault consists, and what is observed meanwhile. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Shop } from '../../guides/shop.ts';
import { startSite } from '../../guides/site.ts';
import { until } from '../../support/until.ts';
import { PAIR, otherOf, type Separation, type Side } from './history.ts';
import type { ShopStore } from './store.ts';
import type { Writers } from './writers.ts';

/** A store that has a quorum, and takes no write for this long, counts as stopped. */
const STOPPED_S = 90;
/** The same for a store that needs both machines, so that its runs do not take hours. */
const STOPPED_WITHOUT_QUORUM_S = 10;

export interface SceneParts {
  readonly shop: Shop;
  readonly store: ShopStore;
  readonly writers: Writers;
}

export class Scene {
  /** The machine that the fault hits. */
  readonly victim: Side;
  readonly separations: Separation[] = [];
  /** Of the first `awaitWrite`. null if no write was accepted. */
  seconds: number | null | undefined;
  hasStopped = false;
  wasRepairedByHand = false;
  readonly #parts: SceneParts;
  readonly #lastsMs: number;
  #stepBeganMs = 0;
  #stepEndedMs = 0;

  constructor(parts: SceneParts, victim: Side, lastsMs: number) {
    this.#parts = parts;
    this.victim = victim;
    this.#lastsMs = lastsMs;
  }

  cutPower(...sides: Side[]): Promise<void> {
    return this.#step(() => Promise.all(sides.map((side) => this.#parts.shop.cutPower(side))));
  }

  boot(...sides: Side[]): Promise<void> {
    const { shop } = this.#parts;
    const boot = async (side: Side): Promise<void> => {
      await shop.turnOn(side);
      await shop.plugIn(side);
      await startSite(shop.at(side));
    };
    return this.#step(() => Promise.all(sides.map(boot)));
  }

  async replace(side: Side): Promise<void> {
    await this.#parts.shop.unpack(side);
    this.wasRepairedByHand = await this.#parts.store.replace(side);
  }

  /** Cuts the victim off from the other machine, or from all but its client. @returns what mends the cable */
  async cutCable(to: 'peer' | 'all'): Promise<() => Promise<void>> {
    const { shop, store } = this.#parts;
    const others = [otherOf(this.victim), ...(to === 'all' ? (['uplink', 'c'] as const) : [])];
    await this.#step(() => shop.cut(this.victim, ...others));
    const fromMs = performance.now();
    return () => {
      // A third member that leads serves both machines.
      if (to === 'all' || store.tieBreaker !== 'third member')
        this.separations.push({ fromMs, toMs: performance.now() });
      return this.#step(() => shop.mend(this.victim, ...others));
    };
  }

  /** @returns what brings the uplink back */
  async cutUplink(): Promise<() => Promise<void>> {
    const { shop } = this.#parts;
    await this.#step(() => shop.cut('uplink', ...PAIR));
    return () => this.#step(() => shop.mend('uplink', ...PAIR));
  }

  /** Lets the fault last. Writes count only if they are sent afterwards. */
  last(): Promise<void> {
    return this.#step(() => sleep(Math.max(0, this.#stepEndedMs + this.#lastsMs - performance.now())));
  }

  /**
   * Waits until an apiserver accepts a write that was sent after the last step. The time counts from the
   * beginning of that step.
   * @returns the machine of that apiserver; null if the store has stopped
   */
  async awaitWrite(machines: 'one' | 'both' = 'one'): Promise<Side | null> {
    const { store, writers } = this.#parts;
    const limit = machines === 'one' && store.tieBreaker === null ? STOPPED_WITHOUT_QUORUM_S : STOPPED_S;
    const write = await until('a write', limit, () => writers.firstAfter(this.#stepEndedMs), 50).catch(
      () => null,
    );
    if (this.seconds === undefined) this.seconds = write && (write.acknowledgedMs - this.#stepBeganMs) / 1000;
    this.hasStopped ||= write === null;
    return write?.at ?? null;
  }

  async #step(work: () => Promise<unknown>): Promise<void> {
    this.#stepBeganMs = performance.now();
    await work();
    this.#stepEndedMs = performance.now();
  }
}
