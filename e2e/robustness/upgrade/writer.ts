import { setTimeout as sleep } from 'node:timers/promises';
import type { Rpc } from '../shared/rpc.ts';

const PAUSE_MS = 40;
const OBJECTS = 10;

/**
 * Creates, updates and deletes keys of its own at one replica. It repeats each request until it is
 * acknowledged, so `expected` is exact once it has stopped.
 */
export class Writer {
  /** How many writes have been acknowledged. */
  acknowledged = 0;
  readonly #name: string;
  readonly #rpc: Rpc;
  readonly #expected: Map<string, string>;
  readonly #running: Promise<void>;
  #stopping = false;

  constructor(name: string, rpc: Rpc, expected: Map<string, string>) {
    this.#name = name;
    this.#rpc = rpc;
    this.#expected = expected;
    this.#running = this.#run();
  }

  /** The replica must serve, or this never resolves. */
  stop(): Promise<void> {
    this.#stopping = true;
    return this.#running;
  }

  async #run(): Promise<void> {
    for (let n = 0; !this.#stopping; n++) {
      // These are never overwritten, which could hide a loss.
      await this.#write(`${this.#name}/${n}`, String(n));
      const name = `${this.#name}-${n % OBJECTS}`;
      const metadata = { name, uid: `${name}-${Math.floor(n / OBJECTS / 3)}` };
      const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { n: String(n) } };
      const isDeletion = Math.floor(n / OBJECTS) % 3 === 2;
      await this.#write(`/registry/configmaps/default/${name}`, isDeletion ? null : JSON.stringify(object));
    }
  }

  async #write(key: string, value: string | null): Promise<void> {
    for (let isDone = false; !isDone; await sleep(PAUSE_MS))
      isDone = await (value === null ? this.#rpc.delete(key) : this.#rpc.put(key, value)).then(
        () => true,
        () => false,
      );
    if (value === null) this.#expected.delete(key);
    else this.#expected.set(key, value);
    this.acknowledged++;
  }
}
