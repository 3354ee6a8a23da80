/**
 * Shares the time of each turn of the event loop among the connections of all clients.
 *
 * For the first `limits.slice_ms` of a turn, input is handled as it arrives. A connection that comes later,
 * or needs more than one portion of that time, waits. The waiting connections share a second slice, one
 * portion after another. They take nothing of the first, so a client that asks for little is served ahead of
 * them. Hosts take turns first, then their connections: more connections must not give a client more time.
 */
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import type { Step } from '../host/time-slices.ts';
import { hostOf } from '../host/unproven-sockets.ts';

/**
 * Portions of a slice. Unlike in `TimeSlices`, each is a callback of its own. Most of a request's work may be
 * in promises, which continue only after the callback, and that time must count, too.
 */
const PORTIONS = 10;

export class TurnBudget {
  readonly #clock: Pick<Clock, 'soon' | 'monotonicMs'>;
  readonly #queues = new WeakMap<object, ConnectionQueue>();
  /** By host. Both are in the order in which they get their next portion. */
  readonly #waiting = new Map<string, Set<ConnectionQueue>>();
  /** Until when input is handled as it arrives; null: none has arrived in this turn. */
  #atOnceUntilMs: number | null = null;
  #scheduled = false;

  constructor(clock: Pick<Clock, 'soon' | 'monotonicMs'>) {
    this.#clock = clock;
  }

  queueOf(socket: object): ConnectionQueue {
    let queue = this.#queues.get(socket);
    if (queue === undefined) {
      const { remoteAddress = '' } = socket as { remoteAddress?: string };
      this.#queues.set(socket, (queue = new ConnectionQueue(hostOf(remoteAddress), this.#start)));
    }
    return queue;
  }

  readonly #start = (queue: ConnectionQueue): void => {
    const nowMs = this.#clock.monotonicMs();
    if (this.#atOnceUntilMs === null) {
      this.#atOnceUntilMs = nowMs + limits.slice_ms;
      this.#clock.soon(() => (this.#atOnceUntilMs = null));
    }
    if (nowMs < this.#atOnceUntilMs && !this.#serve(queue, nowMs + limits.slice_ms / PORTIONS)) return;
    this.#waiting.set(queue.host, (this.#waiting.get(queue.host) ?? new Set<ConnectionQueue>()).add(queue));
    this.#schedule();
  };

  /** @returns whether work is left */
  #serve(queue: ConnectionQueue, untilMs: number): boolean {
    while (queue.step()) if (this.#clock.monotonicMs() >= untilMs) return true;
    return false;
  }

  #schedule(): void {
    if (this.#scheduled || this.#waiting.size === 0) return;
    this.#scheduled = true;
    let endMs: number | undefined;
    for (let portion = 1; portion <= PORTIONS; portion++)
      this.#clock.soon(() => {
        const nowMs = this.#clock.monotonicMs();
        endMs ??= nowMs + limits.slice_ms;
        if (nowMs < endMs) this.#serveWaiting(nowMs + limits.slice_ms / PORTIONS);
        if (portion < PORTIONS) return;
        this.#scheduled = false;
        this.#schedule();
      });
  }

  #serveWaiting(untilMs: number): void {
    for (const [host, queues] of this.#waiting) {
      const queue = queues.values().next().value!;
      queues.delete(queue);
      if (this.#serve(queue, untilMs)) queues.add(queue);
      this.#waiting.delete(host);
      if (queues.size > 0) this.#waiting.set(host, queues);
      if (this.#clock.monotonicMs() >= untilMs) return;
    }
  }
}

/** The jobs of one connection, in order. More streams do not give a connection more time. */
export class ConnectionQueue {
  readonly host: string;
  readonly #start: (queue: ConnectionQueue) => void;
  #jobs: Step[] = [];
  /** The jobs that follow `#jobs`, which are in reverse order: both ends of a long queue must be cheap. */
  #newer: Step[] = [];
  #idle = true;

  constructor(host: string, start: (queue: ConnectionQueue) => void) {
    this.host = host;
    this.#start = start;
  }

  get idle(): boolean {
    return this.#idle;
  }

  /** Runs a job to its end after the earlier ones. If there are none, it may begin within this call. */
  run(job: Step): void {
    this.#newer.push(job);
    if (!this.#idle) return;
    this.#idle = false;
    this.#start(this);
  }

  /** For `TurnBudget`. @returns whether work is left */
  step(): boolean {
    if (this.#jobs.length === 0) {
      const empty = this.#jobs;
      this.#jobs = this.#newer.reverse();
      this.#newer = empty;
    }
    if (!this.#jobs.at(-1)!()) this.#jobs.pop();
    this.#idle = this.#jobs.length + this.#newer.length === 0;
    return !this.#idle;
  }
}
