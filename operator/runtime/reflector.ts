/**
 * Keeps a cache in sync with the apiserver. `ListWatch` of the Kubernetes client decides when to list, and at
 * which resourceVersion to resume the watch. It gets from here what client-go's Reflector has in addition:
 * pages, bookmarks, and a new start after an error.
 *
 * Each watch has a server-side timeout of 5 to 10 minutes, randomized so that clients do not all reconnect at
 * the same time. The server sends a bookmark about once a minute, so a silent connection is considered
 * broken.
 */
import {
  ListWatch,
  type KubernetesListObject,
  type KubernetesObject,
  type V1Status,
  type Watch,
} from '@kubernetes/client-node';
import type { Clock, Random, Timer } from '../../datastore/host/host.ts';
import type { Logger } from '../../datastore/host/log.ts';
import { Backoff } from '../../datastore/base/backoff.ts';
import type { WatchEventType } from './apiserver-connection.ts';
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

/**
 * `ListWatch` is told only resourceVersions. It would keep every object whole, beside the smaller copy in the
 * cache, and an error in one of its listeners would end the process.
 */
export class Reflector<T extends KubeObject> {
  readonly #options: ReflectorOptions<T>;
  readonly #stop = new AbortController();
  readonly #backoff: Backoff;
  readonly #listWatch: ListWatch<KubernetesObject>;
  #timer: Timer | undefined;
  #synced: () => void = () => {};
  /** Resolves when the first list is in the cache. */
  readonly synced: Promise<void>;

  constructor(options: ReflectorOptions<T>) {
    const { clock, log, random, resource, namespace, labelSelector } = options;
    this.#options = options;
    this.#backoff = new Backoff(random, RETRY);
    this.synced = new Promise((resolve) => (this.#synced = resolve));
    const watcher: Pick<Watch, 'watch'> = { watch: (...request) => this.#watch(...request) };
    const delayFn = (ms: number): Promise<void> =>
      new Promise((resolve) => (this.#timer = clock.after(ms, resolve)));
    this.#listWatch = new ListWatch(
      pathOf(resource, namespace),
      watcher as Watch,
      () => this.#list(),
      false,
      labelSelector,
      undefined,
      { delayFn },
    );
    this.#listWatch.on('error', (error: unknown) => {
      if (this.#stop.signal.aborted) return;
      log.warn('watch failed; retrying', { resource: resource.plural, error });
      this.#timer = clock.after(this.#backoff.next(), () => this.run());
    });
  }

  run(): void {
    void this.#listWatch.start();
  }

  stop(): Promise<void> {
    this.#timer?.cancel();
    this.#stop.abort();
    return this.#listWatch.stop();
  }

  async #list(): Promise<KubernetesListObject<KubernetesObject>> {
    const { client, resource, namespace, labelSelector, cache, onList } = this.#options;
    const path = pathOf(resource, namespace);
    const items: T[] = [];
    let next: string | undefined;
    let resourceVersion: string;
    do {
      const page = (await client.call({
        method: 'GET',
        path,
        query: { limit: PAGE_SIZE, labelSelector, continue: next },
        signal: this.#stop.signal,
      })) as unknown as ObjectList<T>;
      items.push(...(page.items ?? []));
      next = page.metadata.continue === '' ? undefined : page.metadata.continue;
      resourceVersion = page.metadata.resourceVersion;
    } while (next !== undefined);
    onList?.();
    cache.replace(items, namespace);
    this.#synced();
    return { metadata: { resourceVersion }, items: [] };
  }

  #watch(...[path, query, onProgress, onEnd]: Parameters<Watch['watch']>): Promise<AbortController> {
    const { client, clock, log, random, resource } = this.#options;
    const from = clock.monotonicMs();
    const timeoutSeconds = Math.floor(WATCH_TIMEOUT_MIN_S * (1 + random.float()));
    const end = (error: unknown): void => {
      if (clock.monotonicMs() - from >= HEALTHY_MS) this.#backoff.reset();
      if (!isExpired(error)) return onEnd(error);
      log.info('watch expired; listing again', { resource: resource.plural, error });
      onEnd({ code: 410 });
    };
    client
      .watch({
        path,
        query: { ...query, allowWatchBookmarks: true, timeoutSeconds },
        silenceMs: SILENCE_MS,
        signal: this.#stop.signal,
        onEvent: (type, object) => {
          this.#apply(type, object as T);
          onProgress('BOOKMARK', object);
        },
      })
      .then(() => end(null), end);
    // ListWatch aborts a watch only after its end and in `stop`, so nothing needs to listen.
    return Promise.resolve(new AbortController());
  }

  /** @throws ApiError for an ERROR */
  #apply(type: WatchEventType, object: T): void {
    const { cache } = this.#options;
    if (type === 'ERROR') throw errorFrom((object as Plain<V1Status>).code ?? 500, JSON.stringify(object));
    if (type === 'DELETED') cache.delete(object);
    else if (type !== 'BOOKMARK') cache.set(object);
  }
}
