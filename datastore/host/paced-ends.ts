/**
 * Spreads the ends of many connections over turns of the event loop. Node reports all ends that it finds in
 * one turn, and each costs system calls, a dozen callbacks, and the cleanup of the connection.
 *
 * They are counted, not timed: much of their work follows in later callbacks. A port accepts only one
 * connection in each turn, so connections end faster than they begin, and the queue cannot grow for ever.
 */
import type { Socket } from 'node:net';
import { limits } from '../base/limits.ts';
import type { Clock } from './host.ts';
import { dropReads, onEndOfInput } from './inspection/node-internals.ts';

const instances = new WeakMap<object, PacedEnds>();

export class PacedEnds {
  readonly #clock: Pick<Clock, 'soon'>;
  readonly #waiting = new Set<() => void>();
  #doneInTurn = 0;

  /** A clock stands for an event loop, whose ports all share the limit. */
  static of(clock: Pick<Clock, 'soon'>): PacedEnds {
    if (!instances.has(clock)) instances.set(clock, new PacedEnds(clock));
    return instances.get(clock)!;
  }

  private constructor(clock: Pick<Clock, 'soon'>) {
    this.#clock = clock;
  }

  /** The socket's `end`, `error` and `close` may come some turns later. `destroyed` is still set at once. */
  add(socket: Socket): void {
    onEndOfInput(socket, (report) => {
      if (!this.#isFull) return this.run(report);
      // A reset is taken for an ordinary end: creating its error would take longer than all the rest.
      this.run(() => {
        socket.push(null);
        socket.read(0);
      });
    });
    const destroy = socket._destroy.bind(socket);
    socket._destroy = (error, done) => {
      if (this.#isFull) dropReads(socket);
      this.run(() => destroy(error, done));
    };
  }

  /** Runs a part of a connection's end now, or after those that wait. */
  run(step: () => void): void {
    if (this.#isFull) return void this.#waiting.add(step);
    if (this.#doneInTurn++ === 0) this.#clock.soon(() => this.#nextTurn());
    step();
  }

  get #isFull(): boolean {
    return this.#doneInTurn >= limits.socket_ends_per_turn;
  }

  #nextTurn(): void {
    this.#doneInTurn = 0;
    for (const step of this.#waiting) {
      if (this.#isFull) return;
      this.#waiting.delete(step);
      this.run(step);
    }
  }
}
