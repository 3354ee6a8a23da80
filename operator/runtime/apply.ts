/**
 * Server-side apply with a single field manager. Requests contain only the fields that the operator owns, and
 * `force` resolves conflicts in its favor. An apply that would change nothing is not sent.
 *
 * An annotation holds the hash of the object as it was last applied. It shows that a field has been removed
 * from the desired object, even to an operator that has restarted since. Changes by other clients are found
 * by comparing each desired field with the live object.
 */
import { createHash } from 'node:crypto';
import type { KubeClient } from './client.ts';
import { keyOf, pathOf, type KubeObject, type Resource } from './objects.ts';

export const FIELD_MANAGER = 'edgestore-operator';
export const HASH_ANNOTATION = 'edgestore.dev/applied';

/** JSON with sorted keys: equal for equal content. */
export function canonical(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonical).join(',')}]`;
  if (value === null || typeof value !== 'object') return JSON.stringify(value) ?? 'null';
  const entries = Object.entries(value)
    .filter(([, v]) => v !== undefined)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${entries.map(([k, v]) => `${JSON.stringify(k)}:${canonical(v)}`).join(',')}}`;
}

export const hashOf = (value: unknown): string =>
  createHash('sha256').update(canonical(value)).digest('hex').slice(0, 16);

/**
 * Whether `live` has every field of `desired` with the same value. Lists must have the same length and order;
 * fields that the apiserver has added to their elements are ignored.
 */
export function includesFields(desired: unknown, live: unknown): boolean {
  if (desired === undefined) return true;
  if (Array.isArray(desired))
    return desired.length === 0
      ? live === undefined || (Array.isArray(live) && live.length === 0)
      : Array.isArray(live) &&
          live.length === desired.length &&
          desired.every((item, i) => includesFields(item, live[i]));
  if (desired !== null && typeof desired === 'object') {
    const entries = Object.entries(desired);
    if (entries.length === 0) return live === undefined || (live !== null && typeof live === 'object');
    return (
      live !== null &&
      typeof live === 'object' &&
      entries.every(([key, value]) => includesFields(value, (live as Record<string, unknown>)[key]))
    );
  }
  return desired === live;
}

export interface AppliedObject {
  readonly object: KubeObject;
  readonly result: 'applied' | 'unchanged';
}

export class Applier {
  readonly #client: KubeClient;
  readonly #onResult: (kind: string, result: AppliedObject['result']) => void;
  /**
   * The result of the last apply of each object. The apiserver normalizes some values (`1000m` becomes `1`),
   * so a live object can differ from the desired one although nothing has changed.
   */
  readonly #settled = new Map<string, { readonly hash: string; readonly spec: string }>();

  constructor(
    client: KubeClient,
    onResult: (kind: string, result: AppliedObject['result']) => void = () => {},
  ) {
    this.#client = client;
    this.#onResult = onResult;
  }

  /**
   * @param desired if it has a metadata.resourceVersion and the live object has another, the apply fails with
   *   ApiError 409
   * @param live the object in the cache; undefined if it does not exist or is not cached
   * @throws ApiError
   */
  async apply(resource: Resource, desired: KubeObject, live: KubeObject | undefined): Promise<AppliedObject> {
    const { resourceVersion: _, ...metadata } = desired.metadata;
    const hash = hashOf({ ...desired, metadata });
    const key = `${resource.plural}/${keyOf(desired)}`;
    if (live !== undefined && live.metadata.annotations?.[HASH_ANNOTATION] === hash) {
      const settled = this.#settled.get(key);
      if (
        includesFields(
          { ...desired, metadata },
          { ...live, apiVersion: desired.apiVersion, kind: desired.kind },
        ) ||
        (settled?.hash === hash && settled.spec === bodyOf(live))
      ) {
        this.#onResult(resource.kind, 'unchanged');
        return { object: live, result: 'unchanged' };
      }
    }
    const object = await this.forceApply(resource, {
      ...desired,
      metadata: {
        ...desired.metadata,
        annotations: { ...desired.metadata.annotations, [HASH_ANNOTATION]: hash },
      },
    });
    this.#settled.set(key, { hash, spec: bodyOf(object) });
    this.#onResult(resource.kind, 'applied');
    return { object, result: 'applied' };
  }

  /** Sends the apply even if it changes nothing. @param subresource for example `status` */
  forceApply(resource: Resource, desired: KubeObject, subresource?: string): Promise<KubeObject> {
    const { namespace = null, name } = desired.metadata;
    return this.#client.call({
      method: 'PATCH',
      path: pathOf(resource, namespace, name, subresource),
      query: { fieldManager: FIELD_MANAGER, force: true },
      contentType: 'application/apply-patch+yaml',
      body: desired,
    });
  }

  /** To be called when the object has been deleted. */
  forget(resource: Resource, key: string): void {
    this.#settled.delete(`${resource.plural}/${key}`);
  }
}

/** Hash of everything that an apply can change: no status, no version. */
function bodyOf(object: KubeObject): string {
  const { status: _, metadata, apiVersion: __, kind: ___, ...body } = object;
  return hashOf({
    ...body,
    labels: metadata.labels,
    annotations: metadata.annotations,
    owners: metadata.ownerReferences,
  });
}
