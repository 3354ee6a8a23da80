/**
 * Keeps a cache in sync with the apiserver, as client-go's Reflector does: a paginated list, then a watch
 * with bookmarks. When the watch ends, it is resumed at the last resourceVersion; if that version has expired
 * (410), the reflector lists again.
 *
 * Each watch has a server-side timeout of 5 to 10 minutes, randomized so that clients do not all reconnect at
 * the same time. The server sends a bookmark about once a minute, so a silent connection is considered
 * broken.
 */
import type { V1Status } from '@kubernetes/client-node';
import type { Clock, Random } from '../../datastore/host/host.ts';
import type { Logger } from '../../datastore/host/log.ts';
import { Backoff } from '../../datastore/base/backoff.ts';
import type { Cache } from './cache.ts';
import { errorFrom, isExpired, type KubeClient } from './client.ts';
import { pathOf, type KubeObject, type Resource } from './objects.ts';
import type { Plain } from '../plain.ts';

const PAGE_SIZE = 500;
const WATCH_TIMEOUT_MIN_S = 300;
/** Three bookmark intervals, so that a slow apiserver is not taken for a broken connection. */
const SILENCE_MS = 180_000;
const RETRY = { firstMs: 800, maxMs: 30_000, leastShare: 0.1 };
/** A watch that lasted this long resets the backoff. */
const HEALTHY_MS = 10_000;

export interface ReflectorOptions<T extends KubeObject> {
  readonly client: KubeClient;
  readonly resource: Resource;
  /** null selects all namespaces. */
  readonly namespace: string | null;
  readonly labelSelector?: string;
  readonly cache: Cache<T>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Called for each full list, for metrics. */
  readonly onList?: () => void;
}

interface ObjectList<T> {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items?: readonly T[] | null;
}

interface ApiWatchEvent<T> {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';
  readonly object: T;
}

export class Reflector<T extends KubeObject> {
  readonly #options: ReflectorOptions<T>;
  readonly #stop = new AbortController();
  readonly #backoff: Backoff;
  /** Where to start the watch; '' if a list is needed first. */
  #version = '';
  #synced: () => void = () => {};
  /** Resolves when the first list is in the cache. */
  readonly synced: Promise<void>;
  #running: Promise<void> = Promise.resolve();

  constructor(options: ReflectorOptions<T>) {
    this.#options = options;
    this.#backoff = new Backoff(options.random, RETRY);
    this.synced = new Promise((resolve) => (this.#synced = resolve));
  }

  run(): void {
    this.#running = this.#loop();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#running;
  }

  async #loop(): Promise<void> {
    const { clock, log, resource } = this.#options;
    while (!this.#stop.signal.aborted) {
      const from = clock.monotonicMs();
      try {
        if (this.#version === '') await this.#list();
        await this.#watch();
        if (clock.monotonicMs() - from >= HEALTHY_MS) this.#backoff.reset();
      } catch (error) {
        if (this.#stop.signal.aborted) return;
        if (isExpired(error)) {
          this.#version = '';
          log.info('watch expired; listing again', { resource: resource.plural, error });
        } else {
          log.warn('watch failed; retrying', { resource: resource.plural, error });
        }
      }
      // Wait even after a regular end, in case the server ends every watch immediately.
      if (clock.monotonicMs() - from >= HEALTHY_MS) this.#backoff.reset();
      await this.#pause(this.#backoff.next());
    }
  }

  async #list(): Promise<void> {
    const { client, resource, namespace, labelSelector, cache, onList } = this.#options;
    const path = pathOf(resource, namespace);
    const items: T[] = [];
    let next: string | undefined;
    let version: string;
    do {
      const page = (await client.call({
        method: 'GET',
        path,
        query: { limit: PAGE_SIZE, labelSelector, continue: next },
        signal: this.#stop.signal,
      })) as unknown as ObjectList<T>;
      items.push(...(page.items ?? []));
      next = page.metadata.continue === '' ? undefined : page.metadata.continue;
      version = page.metadata.resourceVersion;
    } while (next !== undefined);
    onList?.();
    cache.replace(items, namespace);
    this.#version = version;
    this.#synced();
  }

  async #watch(): Promise<void> {
    const { client, resource, namespace, labelSelector, cache, random } = this.#options;
    const timeoutSeconds = Math.floor(WATCH_TIMEOUT_MIN_S * (1 + random.float()));
    const query = {
      watch: true,
      allowWatchBookmarks: true,
      resourceVersion: this.#version,
      timeoutSeconds,
      labelSelector,
    };
    for await (const event of client.stream(
      pathOf(resource, namespace),
      query,
      SILENCE_MS,
      this.#stop.signal,
    ) as AsyncIterable<ApiWatchEvent<T>>) {
      if (event.type === 'ERROR') {
        const { code } = event.object as unknown as Plain<V1Status>;
        throw errorFrom(code ?? 500, JSON.stringify(event.object));
      }
      if (event.type === 'DELETED') cache.delete(event.object);
      else if (event.type !== 'BOOKMARK') cache.set(event.object);
      this.#version = event.object.metadata.resourceVersion ?? this.#version;
    }
  }

  #pause(ms: number): Promise<void> {
    const { signal } = this.#stop;
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        signal.removeEventListener('abort', end);
        resolve();
      };
      const timer = this.#options.clock.after(ms, end);
      signal.addEventListener('abort', end);
    });
  }
}
