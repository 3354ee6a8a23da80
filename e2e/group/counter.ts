/** Clients that count together by compare-and-swap. A store that is not one history gives a number twice. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Rpc } from '../robustness/shared/rpc.ts';
import { until } from '../support/until.ts';

const RETRY_MS = 50;

export class Counter implements AsyncDisposable {
  readonly errors: string[] = [];
  readonly #key: string;
  readonly #acknowledged: number[] = [];
  readonly #workers: Promise<void>[];
  /** Increments without an answer. Each may have counted. */
  #inDoubt = 0;
  #isStopping = false;

  /** @param clients for each, the member of its n-th call */
  constructor(key: string, clients: readonly ((turn: number) => Rpc)[]) {
    this.#key = key;
    this.#workers = clients.map((client) => this.#count(client));
  }

  async advance(increments: number): Promise<void> {
    const goal = this.#acknowledged.length + increments;
    await until(`${increments} increments succeed`, 60, () => this.#acknowledged.length >= goal, 20);
  }

  /** Stops the clients. @returns a summary @throws unless the counter is exact */
  async check(rpc: Rpc): Promise<string> {
    await this[Symbol.asyncDispose]();
    const won = this.#acknowledged.length;
    const repeated = won - new Set(this.#acknowledged).size;
    assert.equal(repeated, 0, `${repeated} of ${won} increments have repeated a number`);
    const value = Number((await rpc.range(this.#key, '')).kvs[0]?.value.toString());
    const summary = `the counter is ${value} after ${won} increments, and ${this.#inDoubt} without an answer`;
    assert.ok(value >= won && value <= won + this.#inDoubt, summary);
    return summary;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#workers);
  }

  async #count(client: (turn: number) => Rpc): Promise<void> {
    const key = this.#key;
    for (let turn = 0; !this.#isStopping; turn++)
      try {
        const [read] = (await client(turn).range(key, '')).kvs;
        const next = Number(read?.value.toString() ?? 0) + 1;
        const unchanged = { key, revision: Number(read?.mod_revision ?? 0) };
        this.#inDoubt++;
        const { succeeded } = await client(turn + 1).txn(unchanged, [{ key, value: String(next) }]);
        this.#inDoubt--;
        if (succeeded) this.#acknowledged.push(next);
      } catch (error) {
        this.errors.push(String(error));
        await sleep(RETRY_MS);
      }
  }
}
