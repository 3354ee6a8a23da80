/**
 * Clients that write at every replica, and watch at every replica and at the Service, while replicas come and
 * go.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../support/until.ts';
import { ordinal, type Pod, type DeployedStore } from '../store.ts';
import { Ledger } from './ledger.ts';
import { Meter } from './meter.ts';
import { Watcher } from './watcher.ts';
import { Writer } from './writer.ts';

const PREFIX = '/load/';
/** The interval at which the pods are listed. */
const LIST_INTERVAL_MS = 500;

export interface TrafficOptions {
  /** The number of writers at each replica. */
  readonly writers: number;
  /** The pause of each writer between a response and the next request. */
  readonly pauseMs: number;
  /** The number of watchers that use the client Service. */
  readonly roaming: number;
}

export class Traffic {
  readonly ledger = new Ledger();
  readonly meter = new Meter();
  readonly problems: string[] = [];
  private readonly store: DeployedStore;
  private readonly options: TrafficOptions;
  /** The writers of each pod, by its UID. */
  private readonly writers = new Map<string, Writer[]>();
  private readonly watchers = new Map<string, Watcher>();
  private readonly urls = new Map<string, string>();
  private serviceUrl: string | undefined;
  private stopped = false;
  private paused = false;
  private readonly done: Promise<void>;
  private runs = 0;

  constructor(store: DeployedStore, options: TrafficOptions) {
    this.store = store;
    this.options = options;
    this.done = this.follow();
    for (let i = 0; i < options.roaming; i++)
      this.watchers.set(`service ${i}`, new Watcher(() => this.serviceUrl, PREFIX));
  }

  /** The number of pods that have writers. */
  get replicas(): number {
    return this.writers.size;
  }

  /**
   * Pauses the writers until all ready replicas are equal, and compares them with the acknowledged writes and
   * with what each watcher has. Throws with all problems. Then the writers continue.
   */
  async check(timeoutSeconds = 120): Promise<string> {
    this.paused = true;
    try {
      await Promise.all(this.all.map((writer) => writer.pause()));
      await this.compare(timeoutSeconds, false);
      return this.report();
    } finally {
      this.paused = false;
      for (const writer of this.all) writer.resume();
    }
  }

  /**
   * Stops the writers, waits until all replicas are equal, and makes the same comparison for every watcher.
   */
  async finish(timeoutSeconds = 120): Promise<string> {
    this.stopped = true;
    await this.done;
    await Promise.all(this.all.map((writer) => writer.stop()));
    await this.compare(timeoutSeconds, true);
    for (const watcher of this.watchers.values()) await watcher.stop();
    return this.report();
  }

  private get all(): Writer[] {
    return [...this.writers.values()].flat();
  }

  private async compare(timeoutSeconds: number, everyWatcher: boolean): Promise<void> {
    const content = await this.store.converged(PREFIX, timeoutSeconds).catch((error: unknown) => {
      this.problems.push(String(error));
      return undefined;
    });
    if (content === undefined) return;
    this.problems.push(...this.ledger.compare(content));
    for (const [name, watcher] of this.watchers) {
      // A watcher cannot be compared while its replica is away or drained.
      await until(`the watcher at ${name} has received all events`, 30, () =>
        Promise.resolve((!everyWatcher && !watcher.connected) || watcher.compare(content).length === 0),
      ).catch((error: unknown) =>
        this.problems.push(
          `${String(error)}: ${watcher.compare(content).join('; ')} (${watcher.activity}, next revision ` +
            `${watcher.next}, replicas at ${[...this.urls.values()].join(' ')})`,
        ),
      );
      this.problems.push(
        ...watcher.problems
          .splice(0)
          .slice(0, 5)
          .map((problem) => `watcher at ${name}: ${problem}`),
      );
    }
  }

  /** Returns the counters. Throws if there were problems, and forgets them. */
  private report(): string {
    const all = [...this.watchers.values()];
    const sum = (what: (watcher: Watcher) => number): number =>
      all.reduce((total, watcher) => total + what(watcher), 0);
    const text = [
      `${this.ledger.acknowledged} acknowledged writes of ${this.ledger.size} keys`,
      `${this.ledger.unanswered} without a response`,
      `${all.length} watchers with ${sum((w) => w.events)} events`,
      `${sum((w) => w.lists)} lists`,
      `${sum((w) => w.resumed)} streams`,
    ].join(', ');
    const problems = this.problems.splice(0);
    if (problems.length > 0)
      throw new Error(`${problems.length} problems after ${text}\n${problems.slice(0, 20).join('\n')}`);
    return text;
  }

  private async follow(): Promise<void> {
    while (!this.stopped) {
      try {
        // The address changes when the EdgeStore is created again.
        this.serviceUrl = await this.store.clientUrl().catch(() => this.serviceUrl);
        await this.update(await this.store.pods());
      } catch {
        // The apiserver is busy. The clients continue.
      }
      await sleep(LIST_INTERVAL_MS);
    }
  }

  private async update(pods: readonly Pod[]): Promise<void> {
    const present = new Map(
      pods
        .filter((pod) => pod.status.podIP !== undefined && pod.status.phase === 'Running')
        .map((pod) => [`${pod.metadata.uid}`, pod]),
    );
    for (const [uid, writers] of this.writers) {
      if (present.has(uid)) continue;
      this.writers.delete(uid);
      await Promise.all(writers.map((writer) => writer.stop()));
    }
    for (const [uid, pod] of present) {
      const { name } = pod.metadata;
      this.urls.set(name, `http://${pod.status.podIP}:2379`);
      if (!this.watchers.has(name)) this.watchers.set(name, new Watcher(() => this.urls.get(name), PREFIX));
      if (this.writers.has(uid)) continue;
      // Writers for new pods are started after the pause.
      if (this.paused) continue;
      const run = `r${this.runs++}`;
      this.writers.set(
        uid,
        Array.from(
          { length: this.options.writers },
          (_, i) =>
            new Writer(
              this.urls.get(name) ?? '',
              `${PREFIX}${ordinal(name)}/${i}/`,
              run,
              this.ledger,
              this.meter,
              this.options.pauseMs,
            ),
        ),
      );
    }
    for (const name of [...this.urls.keys()]) {
      if (pods.some((pod) => pod.metadata.name === name)) continue;
      // The replica was removed, so its watcher is not needed any more.
      this.urls.delete(name);
      const watcher = this.watchers.get(name);
      this.watchers.delete(name);
      await watcher?.stop();
      this.problems.push(
        ...(watcher?.problems ?? []).slice(0, 5).map((problem) => `watcher at ${name}: ${problem}`),
      );
    }
  }
}
