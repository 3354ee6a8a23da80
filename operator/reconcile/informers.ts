/**
 * The operator's view of the cluster: a cache for each kind of object, kept up to date by reflectors, and an
 * index of the objects of each EdgeStore.
 */
import type { Clock, Random } from '../../datastore/host/host.ts';
import type { Logger } from '../../datastore/host/log.ts';
import { INSTANCE_LABEL, MANAGED_SELECTOR, ordinalOf } from '../desired/names.ts';
import { kinds } from '../desired/kinds.ts';
import { isFinished, type EdgeStoreBackup } from '../resource/backup.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import { specSchema } from '../resource/spec.ts';
import { Cache } from '../runtime/cache.ts';
import type { KubeClient } from '../runtime/client.ts';
import { keyOf, type KubeObject, type Resource } from '../runtime/objects.ts';
import { Reflector } from '../runtime/reflector.ts';
import { slimPod } from '../status/pod.ts';

/** The watched kinds, apart from EdgeStores. */
const watched = [
  'statefulSet',
  'job',
  'service',
  'configMap',
  'secret',
  'pod',
  'claim',
  'disruptionBudget',
  'autoscaler',
  'networkPolicy',
] as const;
type WatchedKind = (typeof watched)[number];

export interface InformersOptions {
  readonly client: KubeClient;
  /** An empty list selects all namespaces. */
  readonly namespaces: readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Called with the key of an EdgeStore when it or one of its objects has changed. */
  readonly onChange: (key: string) => void;
  readonly onList: (resource: string) => void;
}

/** The key of the EdgeStore that an object belongs to; null if there is none. */
export function ownerKey({ metadata }: KubeObject): string | null {
  const name = metadata.labels?.[INSTANCE_LABEL];
  return name === undefined ? null : `${metadata.namespace ?? ''}/${name}`;
}

const backedUpKey = (backup: KubeObject): string =>
  `${backup.metadata.namespace}/${(backup as EdgeStoreBackup).spec.edgeStoreName}`;

/** Keeps the objects of a cache in `index`, by the key of their EdgeStore and by name. */
function keepIndex(
  cache: Cache,
  index: Map<string, Map<string, KubeObject>>,
  ownerOf: (object: KubeObject) => string | null,
  onChange: (key: string) => void,
): void {
  const update = (object: KubeObject, exists: boolean): void => {
    const owner = ownerOf(object);
    if (owner === null) return;
    const own = index.get(owner) ?? new Map<string, KubeObject>();
    if (exists) own.set(object.metadata.name, object);
    else own.delete(object.metadata.name);
    if (own.size === 0) index.delete(owner);
    else index.set(owner, own);
    onChange(owner);
  };
  cache.onChange(({ type, object, before }) => {
    if (before !== null && ownerOf(before) !== ownerOf(object)) update(before, false);
    update(object, type !== 'deleted');
  });
}

const specDefaults = specSchema.json['default'] as object;

/** The apiserver has set the defaults, but only those of its CRD, which may be older than the operator. */
const withDefaults = (object: KubeObject): KubeObject => ({
  ...object,
  spec: { ...specDefaults, ...(object['spec'] as object | undefined) },
});

/** The status of a finished backup is not written again, and the operator reads neither of these fields. */
const slimBackup = (object: KubeObject): KubeObject =>
  isFinished(object as EdgeStoreBackup)
    ? {
        ...object,
        status: { ...(object as EdgeStoreBackup).status, edgeStoreSpec: undefined, conditions: undefined },
      }
    : object;

export class Informers {
  readonly edgestores = new Cache(withDefaults);
  readonly backups = new Cache(slimBackup);
  /** Whether `backups` is filled. Their CRD may be missing after an upgrade, which must stop nothing else. */
  knowsBackups = false;
  readonly #backupReflectors: Reflector<KubeObject>[] = [];
  /** By the key of their EdgeStore and by name. */
  readonly #backupsByStore = new Map<string, Map<string, KubeObject>>();
  readonly #caches: Readonly<Record<WatchedKind, Cache>>;
  /** Objects of each kind, by the key of their EdgeStore and by name. */
  readonly #byOwner = new Map<WatchedKind, Map<string, Map<string, KubeObject>>>();
  readonly #reflectors: Reflector<KubeObject>[] = [];

  constructor({ client, namespaces, clock, random, log, onChange, onList }: InformersOptions) {
    this.#caches = Object.fromEntries(
      watched.map((kind) => [kind, kind === 'pod' ? new Cache(slimPod) : new Cache()]),
    ) as Record<WatchedKind, Cache>;
    const scopes = namespaces.length === 0 ? [null] : namespaces;
    const reflect = (resource: Resource, cache: Cache, labelSelector?: string): void => {
      for (const namespace of scopes) {
        (resource === kinds.backup ? this.#backupReflectors : this.#reflectors).push(
          new Reflector({
            client,
            resource,
            namespace,
            cache,
            clock,
            random,
            log,
            onList: () => onList(resource.plural),
            ...(labelSelector === undefined ? {} : { labelSelector }),
          }),
        );
      }
    };
    this.edgestores.onChange(({ object }) => onChange(keyOf(object)));
    reflect(kinds.edgestore, this.edgestores);
    keepIndex(this.backups, this.#backupsByStore, backedUpKey, onChange);
    reflect(kinds.backup, this.backups);
    for (const kind of watched) {
      const index = new Map<string, Map<string, KubeObject>>();
      this.#byOwner.set(kind, index);
      keepIndex(this.#caches[kind], index, ownerKey, onChange);
      reflect(kinds[kind], this.#caches[kind], MANAGED_SELECTOR);
    }
  }

  run(): void {
    for (const reflector of [...this.#reflectors, ...this.#backupReflectors]) reflector.run();
    void Promise.all(this.#backupReflectors.map(({ synced }) => synced)).then(
      () => (this.knowsBackups = true),
    );
  }

  /** Resolves when all caches except `backups` are filled. */
  async synced(): Promise<void> {
    await Promise.all(this.#reflectors.map((reflector) => reflector.synced));
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#reflectors, ...this.#backupReflectors].map((reflector) => reflector.stop()));
  }

  edgestore(key: string): EdgeStore | undefined {
    return this.edgestores.get(key) as unknown as EdgeStore | undefined;
  }

  /** The backups that name an EdgeStore, the oldest first. */
  backupsOf(key: string): EdgeStoreBackup[] {
    const order = ({ metadata }: KubeObject): string => `${metadata.creationTimestamp} ${metadata.name}`;
    const backups = [...(this.#backupsByStore.get(key)?.values() ?? [])] as EdgeStoreBackup[];
    return backups.sort((a, b) => (order(a) < order(b) ? -1 : 1));
  }

  /** The cache of a kind; null if the kind is not watched. */
  cacheOf(resource: Resource): Cache | null {
    if (resource === kinds.backup) return this.backups;
    const kind = watched.find(
      (name) => kinds[name].plural === resource.plural && kinds[name].group === resource.group,
    );
    return kind === undefined
      ? resource.plural === kinds.edgestore.plural
        ? this.edgestores
        : null
      : this.#caches[kind];
  }

  /** The objects of one EdgeStore, by name. */
  of(kind: WatchedKind, key: string): ReadonlyMap<string, KubeObject> {
    return this.#byOwner.get(kind)?.get(key) ?? new Map();
  }

  /** The pods or claims of one EdgeStore, by ordinal. */
  byOrdinal(kind: 'pod' | 'claim', key: string): Map<number, KubeObject> {
    const found = new Map<number, KubeObject>();
    for (const [name, object] of this.of(kind, key)) {
      const ordinal = ordinalOf(name);
      if (ordinal !== null) found.set(ordinal, object);
    }
    return found;
  }
}
