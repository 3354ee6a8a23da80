/**
 * Shares a limited time between the handshakes at all TLS ports. A key exchange, or a made-up chain that
 * passes the inspection, is slow, and strangers can send a thousand at the same moment.
 */
import { limits } from '../../base/limits.ts';
import type { Clock } from '../host.ts';

/** The handling of one read from a connection. */
export interface Step {
  readonly host: string;
  /** All that the connection has sent so far. */
  readonly sentBytes: number;
  run(): void;
}

const budgets = new WeakMap<Clock, HandshakeBudget>();
const firstOf = <T>([first]: Iterable<T> = []): T | undefined => first;

/** It does not limit the number or the age of waiting connections: use it with `UnprovenSockets`. */
export class HandshakeBudget {
  readonly #clock: Clock;
  /** By host. The host and the step that have waited longest come first. */
  readonly #waiting = new Map<string, Set<Step>>();
  /** Hosts that have shown a valid certificate, the latest last. */
  readonly #known = new Set<string>();
  #steps = 0;
  /** How much longer handshakes had run than everything else, at `#lastStepEndMs`. */
  #debtMs = 0;
  #lastStepEndMs = 0;
  #scheduled = false;

  /** A clock stands for an event loop, whose ports all share one budget. */
  static of(clock: Clock): HandshakeBudget {
    if (!budgets.has(clock)) budgets.set(clock, new HandshakeBudget(clock));
    return budgets.get(clock)!;
  }

  private constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(step: Step): void {
    this.#waiting.set(step.host, (this.#waiting.get(step.host) ?? new Set<Step>()).add(step));
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#clock.soon(() => this.#work());
  }

  remove(step: Step): void {
    const steps = this.#waiting.get(step.host);
    steps?.delete(step);
    if (steps?.size === 0) this.#waiting.delete(step.host);
  }

  /** The host has shown a valid certificate. */
  prefer(host: string): void {
    this.#known.delete(host);
    this.#known.add(host);
    if (this.#known.size > limits.known_hosts) this.#known.delete(firstOf(this.#known)!);
  }

  #work(): void {
    const startMs = this.#clock.monotonicMs();
    const oldDebtMs = Math.max(0, this.#debtMs - (startMs - this.#lastStepEndMs));
    while (this.#waiting.size > 0) {
      this.#takeNext().run();
      this.#lastStepEndMs = this.#clock.monotonicMs();
      this.#debtMs = Math.min(oldDebtMs + this.#lastStepEndMs - startMs, limits.handshakes_pause_max_ms);
      // Not just until the next turn: Node accepts only one connection in each.
      if (this.#debtMs >= limits.handshakes_turn_ms)
        return void this.#clock.after(this.#debtMs, () => this.#work());
    }
    this.#scheduled = false;
  }

  /** Three rules take turns, so strangers who win under one of them do not keep everybody else waiting. */
  #takeNext(): Step {
    const rule = this.#steps++ % 3;
    const preferred = rule === 1 ? this.#nextOfKnownHost() : rule === 2 ? this.#smallest() : undefined;
    const step = preferred ?? firstOf(firstOf(this.#waiting.values()))!;
    const steps = this.#waiting.get(step.host)!;
    steps.delete(step);
    this.#waiting.delete(step.host);
    if (steps.size > 0) this.#waiting.set(step.host, steps);
    return step;
  }

  #nextOfKnownHost(): Step | undefined {
    for (const [host, steps] of this.#waiting) if (this.#known.has(host)) return firstOf(steps);
    return undefined;
  }

  /** The slowest chains are larger than ordinary ones. */
  #smallest(): Step | undefined {
    let smallest: Step | undefined;
    for (const steps of this.#waiting.values())
      for (const step of steps) if (step.sentBytes < (smallest?.sentBytes ?? Infinity)) smallest = step;
    return smallest;
  }
}
