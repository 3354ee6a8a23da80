/** What one site's apiserver says, kept up to date by watches. */
import { EventEmitter } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KubeApi } from '../kube-api.ts';
import { hasNamespace, pathOf, type Item, type Kind, type SiteName } from './objects.ts';

const WATCHED: readonly Kind[] = [
  'Node',
  'Namespace',
  'Pod',
  'Endpoints',
  'EndpointSlice',
  'Deployment',
  'ReplicaSet',
  'DaemonSet',
  'StatefulSet',
  'Job',
  'CronJob',
  'PersistentVolume',
  'PersistentVolumeClaim',
  'Secret',
];

export interface Change {
  readonly site: SiteName;
  readonly kind: Kind;
  /** The last state, if the object was removed. */
  readonly item: Item;
  readonly before: Item | undefined;
  readonly removed: boolean;
}

const keyOf = ({ metadata }: Item): string => `${metadata.namespace ?? ''}/${metadata.name}`;

export class View extends EventEmitter<{ change: [Change] }> {
  private readonly site: SiteName;
  private readonly api: KubeApi;
  private readonly items = new Map(WATCHED.map((kind) => [kind, new Map<string, Item>()]));
  private readonly abort = new AbortController();

  constructor(site: SiteName, api: KubeApi) {
    super();
    this.setMaxListeners(0);
    this.site = site;
    this.api = api;
    for (const kind of WATCHED) void this.follow(kind);
  }

  get(kind: Kind, namespace: string, name: string): Item | undefined {
    return this.items.get(kind)!.get(`${hasNamespace(kind) ? namespace : ''}/${name}`);
  }

  list(kind: Kind, namespace?: string): Item[] {
    const all = [...this.items.get(kind)!.values()];
    return namespace === undefined ? all : all.filter((item) => item.metadata.namespace === namespace);
  }

  stop(): void {
    this.abort.abort();
  }

  /** Continues a broken watch where it was, and lists only if the apiserver cannot do that. */
  private async follow(kind: Kind): Promise<void> {
    let version = '';
    while (!this.abort.signal.aborted) {
      try {
        version ||= await this.relist(kind);
        const path = `${pathOf(kind)}?watch=1&allowWatchBookmarks=true&resourceVersion=${version}`;
        for await (const { type, object } of this.api.watch(path, this.abort.signal)) {
          version = type === 'ERROR' ? '' : (object.metadata.resourceVersion ?? '');
          if (type !== 'ERROR' && type !== 'BOOKMARK') this.apply(kind, object as Item, type === 'DELETED');
        }
      } catch {
        await sleep(250); // the machine is down
      }
    }
  }

  private async relist(kind: Kind): Promise<string> {
    const list = await this.api.list(pathOf(kind));
    const items = list.items as Item[];
    const present = new Set(items.map(keyOf));
    for (const item of this.list(kind)) if (!present.has(keyOf(item))) this.apply(kind, item, true);
    for (const item of items) this.apply(kind, item, false);
    return list.metadata.resourceVersion;
  }

  private apply(kind: Kind, item: Item, removed: boolean): void {
    const items = this.items.get(kind)!;
    const known = items.get(keyOf(item));
    if (!removed && known !== undefined && known.metadata.uid !== item.metadata.uid)
      this.apply(kind, known, true);
    const before = items.get(keyOf(item));
    if (removed) items.delete(keyOf(item));
    else items.set(keyOf(item), item);
    try {
      this.emit('change', { site: this.site, kind, item, before, removed });
    } catch (error) {
      // `follow` would take a mistake in a check for a broken watch, and the check would never fail.
      process.nextTick(() => {
        throw error;
      });
    }
  }
}
