/** A local copy of the objects of one kind, without the fields that the operator does not read. */
import { keyOf, type KubeObject } from './objects.ts';

export type CacheChange = {
  readonly type: 'added' | 'changed' | 'deleted';
  readonly object: KubeObject;
  readonly before: KubeObject | null;
};

/** managedFields often make up half of an object, and the operator does not need them. */
function lean<T extends KubeObject>(object: T): T {
  const { managedFields: _, ...metadata } = object.metadata as T['metadata'] & { managedFields?: unknown };
  return { ...object, metadata };
}

/**
 * Resource versions of the same object can be compared as numbers. Kubernetes guarantees it since 1.35, and
 * earlier apiservers behave the same way.
 */
function isOlder(a: KubeObject, b: KubeObject): boolean {
  return (
    a.metadata.uid === b.metadata.uid &&
    BigInt(a.metadata.resourceVersion ?? '0') < BigInt(b.metadata.resourceVersion ?? '0')
  );
}

const DELETED_UIDS_MAX = 2_000;

export class Cache<T extends KubeObject = KubeObject> {
  #objects = new Map<string, T>();
  readonly #listeners: ((change: CacheChange) => void)[] = [];
  readonly #slim: (object: T) => T;
  /** Uids of recently deleted objects. */
  readonly #deletedUids = new Set<string>();

  /** @param slim removes the fields that need not be kept */
  constructor(slim: (object: T) => T = (object) => object) {
    this.#slim = slim;
  }

  onChange(fn: (change: CacheChange) => void): void {
    this.#listeners.push(fn);
  }

  get(key: string): T | undefined {
    return this.#objects.get(key);
  }

  get size(): number {
    return this.#objects.size;
  }

  values(): IterableIterator<T> {
    return this.#objects.values();
  }

  /** Replaces all objects of a namespace (null: of all namespaces) by the result of a list. */
  replace(objects: readonly T[], namespace: string | null): void {
    const before = this.#objects;
    const listed = new Map(objects.map((object) => [keyOf(object), this.#slim(lean(object))]));
    const others = [...before].filter(
      ([, { metadata }]) => namespace !== null && metadata.namespace !== namespace,
    );
    this.#objects = new Map([...others, ...listed]);
    for (const [key, object] of listed) {
      const old = before.get(key) ?? null;
      if (old === null || old.metadata.resourceVersion !== object.metadata.resourceVersion)
        this.#notify({ type: old === null ? 'added' : 'changed', object, before: old });
    }
    for (const [key, object] of before)
      if (!this.#objects.has(key)) this.#notify({ type: 'deleted', object, before: object });
  }

  /**
   * Stores the response to a write, so that the next reconciliation sees it before the watch delivers it. The
   * watch may already have reported the deletion of the object.
   */
  setFromWrite(raw: T): void {
    if (!this.#deletedUids.has(raw.metadata.uid ?? '')) this.set(raw);
  }

  /** Stores an object, unless a newer version of it is known. */
  set(raw: T): void {
    const object = this.#slim(lean(raw));
    const before = this.#objects.get(keyOf(object)) ?? null;
    if (before !== null && isOlder(object, before)) return;
    this.#objects.set(keyOf(object), object);
    this.#notify({ type: before === null ? 'added' : 'changed', object, before });
  }

  delete(raw: T): void {
    const before = this.#objects.get(keyOf(raw)) ?? null;
    this.#deletedUids.add(raw.metadata.uid ?? '');
    if (this.#deletedUids.size > DELETED_UIDS_MAX)
      this.#deletedUids.delete(this.#deletedUids.values().next().value as string);
    this.#objects.delete(keyOf(raw));
    // A watch delivers the last state of a deleted object.
    this.#notify({ type: 'deleted', object: this.#slim(lean(raw)), before });
  }

  #notify(change: CacheChange): void {
    for (const fn of this.#listeners) fn(change);
  }
}
