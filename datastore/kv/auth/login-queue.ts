/** Checks one password at a time. Hosts take turns, so that one that floods the queue only delays itself. */
import { errTooManyRequests } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';

export class LoginQueue {
  /** By host, in the order of their turns. No list is empty. */
  readonly #waiting = new Map<string, PromiseWithResolvers<void>[]>();
  #count = 0;
  #isBusy = false;

  /** @throws errTooManyRequests if the queue is full, and no host has more logins in it than this one */
  async run<T>(host: string, check: () => Promise<T>): Promise<T> {
    if (this.#isBusy) await this.#turnOf(host);
    this.#isBusy = true;
    try {
      return await check();
    } finally {
      this.#startNext();
    }
  }

  #turnOf(host: string): Promise<void> {
    const turn = Promise.withResolvers<void>();
    const turns = this.#waiting.get(host) ?? [];
    turns.push(turn);
    this.#waiting.set(host, turns);
    if (++this.#count > limits.waiting_logins) this.#refuseOne(host);
    return turn.promise;
  }

  #refuseOne(newest: string): void {
    let [host, turns] = [newest, this.#waiting.get(newest)!];
    for (const other of this.#waiting) if (other[1].length > turns.length) [host, turns] = other;
    turns.pop()!.reject(errTooManyRequests());
    this.#count--;
    if (turns.length === 0) this.#waiting.delete(host);
  }

  #startNext(): void {
    const [next] = this.#waiting;
    this.#isBusy = next !== undefined;
    if (next === undefined) return;
    const [host, turns] = next;
    turns.shift()!.resolve();
    this.#count--;
    this.#waiting.delete(host);
    if (turns.length > 0) this.#waiting.set(host, turns);
  }
}
