/** A client at each apiserver, which adds keys to ConfigMaps through all faults. */
import assert from 'node:assert/strict';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { PORTS } from '../../../datastore/cli/site/settings.ts';
import { addressOf } from '../../guides/shop.ts';
import { until } from '../../support/until.ts';
import { PAIR, type Side, type Write } from './history.ts';

const CONFIG_MAPS = '/api/v1/namespaces/kube-public/configmaps';
const PAUSE_MS = 200;
/** A write that hangs does not hold up the next one for longer, which would add to the measured times. */
const OVERTAKE_MS = 300;
const WRITE_TIMEOUT_S = 3;

interface ConfigMap {
  readonly metadata: { readonly resourceVersion: string };
  readonly data?: Readonly<Record<string, string>>;
}

export class Writers {
  /** In the order of the answers. */
  readonly acknowledged: Write[] = [];
  readonly #agent: Agent;
  #pages = 0;
  #page = 0;
  #keys = 0;
  #isStopped = false;

  /** @param admin certificate and key, in PEM */
  constructor(ca: string, admin: string) {
    this.#agent = new Agent({ ca, cert: admin, key: admin, keepAlive: true });
  }

  async start(): Promise<void> {
    await this.turnPage();
    for (const side of PAIR) void this.#keepWriting(side);
  }

  /** Goes on in new ConfigMaps, so that writes stay small. */
  async turnPage(): Promise<void> {
    this.#page = await until('both apiservers create a ConfigMap', 600, async () => {
      const page = ++this.#pages;
      for (const side of PAIR)
        await this.#call(side, 'POST', '', 10, { metadata: { name: `${side}-${page}` } });
      return page;
    });
  }

  /** The first acknowledged one of the writes that were sent after a moment. */
  firstAfter(ms: number, side?: Side): Write | undefined {
    const from = this.acknowledged.findLastIndex(({ acknowledgedMs }) => acknowledgedMs <= ms) + 1;
    return this.acknowledged.slice(from).find(({ at, sentMs }) => sentMs > ms && at === (side ?? at));
  }

  /** The keys of all writes since the start that were acknowledged, and that an apiserver does not list. */
  async missingAt(side: Side): Promise<string[]> {
    const expected = this.acknowledged.map(({ key }) => key);
    const { items } = await until(`${side} lists the ConfigMaps`, 120, () =>
      this.#call<{ items: ConfigMap[] }>(side, 'GET', '', 10),
    );
    const found = new Set(items.flatMap(({ data = {} }) => Object.keys(data)));
    return expected.filter((key) => !found.has(key));
  }

  stop(): void {
    this.#isStopped = true;
    this.#agent.destroy();
  }

  async #keepWriting(side: Side): Promise<void> {
    while (!this.#isStopped) {
      await Promise.race([this.#write(side), sleep(OVERTAKE_MS)]);
      await sleep(PAUSE_MS);
    }
  }

  async #write(at: Side): Promise<void> {
    const key = `${at}${++this.#keys}`;
    const sentMs = performance.now();
    const written = await this.#call(at, 'PATCH', `/${at}-${this.#page}`, WRITE_TIMEOUT_S, {
      data: { [key]: '' },
    }).catch(() => null);
    if (written === null) return;
    const revision = Number(written.metadata.resourceVersion);
    this.acknowledged.push({ key, at, sentMs, acknowledgedMs: performance.now(), revision });
  }

  async #call<T = ConfigMap>(
    side: Side,
    method: string,
    path: string,
    timeoutSeconds: number,
    body?: object,
  ): Promise<T> {
    const options = {
      method,
      agent: this.#agent,
      signal: AbortSignal.timeout(timeoutSeconds * 1000),
      headers: { 'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json' },
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      request(`https://${addressOf(side)}:${PORTS.apiserver}${CONFIG_MAPS}${path}`, options, resolve)
        .on('error', reject)
        .end(body && JSON.stringify(body)),
    );
    const answer = await text(response);
    assert.ok(response.statusCode! < 300, answer);
    return JSON.parse(answer) as T;
  }
}
