/** Clients that write all the time, and know what was acknowledged. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { KubeApi, KubeObject } from '../../kubernetes/kube-api.ts';
import type { Ledger } from '../partitions/ledger.ts';
import type { Rpc } from '../shared/rpc.ts';

const KEYS = 50;
const PAUSE_MS = 10;

/** Writes keys of its own at one replica, one request after the other. */
export class Writer {
  readonly #rpc: Rpc;
  readonly #name: string;
  readonly #ledger: Ledger;
  failed = 0;
  #slowestMs = 0;

  constructor(rpc: Rpc, name: string, ledger: Ledger) {
    this.#rpc = rpc;
    this.#name = name;
    this.#ledger = ledger;
  }

  /** The slowest write since the last call. */
  takeSlowestMs(): number {
    const slowestMs = this.#slowestMs;
    this.#slowestMs = 0;
    return slowestMs;
  }

  async run(over: () => boolean): Promise<void> {
    for (let number = 0; !over(); number++) {
      const key = `/writer/${this.#name}/${number % KEYS}`;
      const value = number % 7 === 6 ? null : `${this.#name}:${number}`;
      this.#ledger.issue(key, value);
      const startMs = performance.now();
      try {
        const answer = value === null ? await this.#rpc.delete(key) : await this.#rpc.put(key, value);
        if ('deleted' in answer && answer.deleted === 0n) this.#ledger.nothingDeleted(key);
        else this.#ledger.ack(key, value, Number(answer.header?.revision));
        this.#slowestMs = Math.max(this.#slowestMs, performance.now() - startMs);
      } catch {
        this.#ledger.lost(key, value);
        this.failed++;
      }
      await sleep(PAUSE_MS);
    }
  }
}

const PATH = '/api/v1/namespaces/default/configmaps';

/** Changes ConfigMaps through kube-apiserver. */
export class KubeWriter {
  readonly #api: KubeApi;
  /** The acknowledged value of each ConfigMap, and those of later requests that have failed. */
  readonly #expected = new Map<string, string[]>();
  acked = 0;
  failed = 0;

  constructor(api: KubeApi) {
    this.#api = api;
  }

  async run(over: () => boolean): Promise<void> {
    for (let number = 0; !over(); number++) {
      const name = `written-${number % 20}`;
      const data = { value: String(number) };
      const known = this.#expected.get(name);
      try {
        if (known === undefined)
          await this.#api.create(PATH, { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data });
        else await this.#api.patch(`${PATH}/${name}`, { data });
        this.#expected.set(name, [data.value]);
        this.acked++;
      } catch {
        known?.push(data.value);
        this.failed++;
      }
      await sleep(5 * PAUSE_MS);
    }
  }

  /** @returns the ConfigMaps that do not have their last acknowledged value */
  async lost(): Promise<string[]> {
    const items = (await this.#api.list(PATH)).items as (KubeObject & { data?: { value?: string } })[];
    const found = new Map(items.map(({ metadata, data }) => [metadata.name, data?.value ?? 'nothing']));
    return [...this.#expected]
      .filter(([name, values]) => !values.includes(found.get(name) ?? ''))
      .map(([name, values]) => `${name} has ${found.get(name)}, expected ${values.join(' or ')}`);
  }
}
