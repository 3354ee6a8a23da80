/** Large values, so that files end and checkpoints are due within a few rounds, and the evidence of that. */
import { readdirSync, watch } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Rpc } from '../shared/rpc.ts';
import type { Ledger } from './ledger.ts';
import type { Session } from './writer.ts';

const KEYS = 4;
const VALUE_BYTES = 400_000;

const keyOf = (serial: number): string => `ballast/${serial % KEYS}`;
const valueOf = (serial: number): string => ''.padEnd(VALUE_BYTES, `${serial}.`);

/** Its keys are not in the ledger, and have no watchers: these keep every value. */
export class Ballast {
  /** All values before this one were acknowledged. */
  #serial = 0;

  /** Runs until the session is over. The writers report requests that fail before that. */
  async run(session: Session): Promise<void> {
    while (!session.over) {
      const put = session.rpc.put(keyOf(this.#serial), valueOf(this.#serial));
      if ((await put.catch(() => null)) === null) return;
      this.#serial++;
      await sleep(5);
    }
  }

  async check(rpc: Rpc, ledger: Ledger): Promise<void> {
    for (let serial = Math.max(0, this.#serial - KEYS); serial < this.#serial; serial++) {
      const found = (await rpc.range(keyOf(serial), '')).kvs[0]?.value.toString();
      const isUnanswered = serial + KEYS === this.#serial && found === valueOf(this.#serial);
      if (found !== valueOf(serial) && !isUnanswered)
        ledger.problem(`${keyOf(serial)} begins with ${found?.slice(0, 20)}; acknowledged: ${serial}`);
    }
  }
}

/** Resolves when so many names have appeared in a directory or left it, or after a second. */
export async function namesChanged(dir: string, count: number): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  let left = count;
  const watcher = watch(dir, (event) => event === 'rename' && --left === 0 && resolve());
  await Promise.race([promise, sleep(1_000)]);
  watcher.close();
}

/** What the kills have found in EdgeStore's data directory. */
export class FilesSeen {
  /** Kills that left an unfinished journal file or checkpoint, or a replaced checkpoint. */
  interruptions = 0;
  readonly #names = new Set<string>();

  look(dataDir: string): void {
    const names = readdirSync(dataDir);
    for (const name of names) this.#names.add(name);
    const checkpoints = names.filter((name) => name.endsWith('.snapshot'));
    const newest = Math.max(
      ...names.filter((name) => name.endsWith('.journal')).map((name) => parseInt(name)),
    );
    // A temporary journal file with an older number is a spare.
    const isUnfinished = (name: string): boolean =>
      name.endsWith('.snapshot.tmp') || (name.endsWith('.journal.tmp') && parseInt(name) > newest);
    if (checkpoints.length > 1 || names.some(isUnfinished)) this.interruptions++;
  }

  count(kind: 'journal' | 'snapshot' | 'records'): number {
    return [...this.#names].filter((name) => name.endsWith(`.${kind}`)).length;
  }
}
