/** An application that reaches both databases, also across a cut, and writes wherever it may. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../support/until.ts';
import type { Database } from './database.ts';

const PAUSE_MS = 1_000;

export class Application implements AsyncDisposable {
  readonly #committed: string[] = [];
  /** When both databases were primaries. */
  readonly #overlaps: string[] = [];
  readonly #workers: Promise<void>[];
  #isStopping = false;

  constructor(first: Database, second: Database) {
    this.#workers = [
      this.#repeat(() => this.#insert(first)),
      this.#repeat(() => this.#insert(second)),
      this.#repeat(async () => {
        // The first is asked again, because the roles may have changed between two questions.
        if ((await first.isPrimary()) && (await second.isPrimary()) && (await first.isPrimary()))
          this.#overlaps.push(new Date().toISOString());
      }),
    ];
  }

  async commits(): Promise<void> {
    const goal = this.#committed.length + 3;
    await until('the application commits rows', 120, () => this.#committed.length >= goal);
  }

  /** Stops writing. @returns a summary @throws if there were two primaries, or a committed row is lost */
  async check(primary: Database): Promise<string> {
    await this[Symbol.asyncDispose]();
    assert.equal(this.#overlaps.length, 0, `there were two primaries at ${this.#overlaps.join(', ')}`);
    const kept = new Set(
      await until('the primary answers', 30, () => primary.query('select id from orders')),
    );
    const lost = this.#committed.filter((id) => !kept.has(id)).length;
    const summary = `${lost} of ${this.#committed.length} committed rows are lost`;
    assert.equal(lost, 0, summary);
    return summary;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#workers);
  }

  async #insert(database: Database): Promise<void> {
    const id = randomUUID();
    if ((await database.query(`insert into orders values ('${id}')`)) !== undefined) this.#committed.push(id);
  }

  async #repeat(work: () => Promise<void>): Promise<void> {
    while (!this.#isStopping) {
      await work();
      await sleep(PAUSE_MS);
    }
  }
}
