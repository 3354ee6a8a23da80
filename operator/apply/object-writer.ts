/**
 * Writes and deletes the objects of an EdgeStore. Unchanged objects are not written, and objects that do not
 * belong to the EdgeStore are left alone.
 */
import type { V1DeleteOptions } from '@kubernetes/client-node';
import { kinds, type DesiredObject } from '../desired/kinds.ts';
import { MANAGED_BY } from '../desired/names.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { Applier } from '../runtime/apply.ts';
import type { Cache } from '../runtime/cache.ts';
import { ApiError, isConflict, isNotFound, type KubeClient } from '../runtime/client.ts';
import { keyOf, pathOf, type KubeObject, type Resource } from '../runtime/objects.ts';
import type { Plain } from '../plain.ts';
import type { Problem } from '../scale/plan.ts';

export const isOwnedBy = (object: KubeObject, { metadata: { uid } }: EdgeStore): boolean =>
  object.metadata.ownerReferences?.some((owner) => owner.uid === uid) === true;

export class ObjectWriter {
  readonly #client: KubeClient;
  readonly #applier: Applier;
  readonly #cacheOf: (resource: Resource) => Cache | null;
  /** Objects of kinds that are not watched, as last applied. */
  readonly #unwatched = new Map<string, KubeObject>();
  /** Objects of kinds that are not watched and are known not to exist. */
  readonly #absent = new Set<string>();

  constructor(client: KubeClient, applier: Applier, cacheOf: (resource: Resource) => Cache | null) {
    this.#client = client;
    this.#applier = applier;
    this.#cacheOf = cacheOf;
  }

  /**
   * @param ownerOptional also write the object if this EdgeStore does not own it: the identity Secret
   *   outlives the
   *   EdgeStore that created it
   * @returns a problem that retrying does not solve; null if the object is as desired
   * @throws ApiError for conflicts and for an apiserver that is overloaded or unavailable
   * @throws Error if the cache lacks the object, although it exists
   */
  async write(
    store: EdgeStore,
    { resource, object }: DesiredObject,
    {
      ownerOptional = false,
      resourceVersion,
    }: { readonly ownerOptional?: boolean; readonly resourceVersion?: string | undefined } = {},
  ): Promise<Problem | null> {
    const cache = this.#cacheOf(resource);
    const key = keyOf(object);
    let live = cache === null ? this.#unwatched.get(`${resource.plural}/${key}`) : cache.get(key);
    try {
      // The cache contains only objects with the labels of the operator. Another object may have the same
      // name.
      if (live === undefined) {
        live = await this.#client
          .call({
            method: 'GET',
            path: pathOf(resource, object.metadata.namespace ?? null, object.metadata.name),
          })
          .catch((error: unknown) => {
            if (isNotFound(error)) return undefined;
            throw error;
          });
        // The desired object was computed without it: writing it could reset the identity of the cluster, or
        // the number of replicas.
        if (cache !== null && live?.metadata.labels?.['app.kubernetes.io/managed-by'] === MANAGED_BY)
          throw new Error(`${resource.kind} ${object.metadata.name} exists, but is not in the cache yet`);
      }
      if (live !== undefined && !ownerOptional && !isOwnedBy(live, store)) {
        const named = `${resource.kind} ${object.metadata.name}`;
        return {
          reason: 'NameConflict',
          message:
            live.metadata.deletionTimestamp === undefined
              ? `${named} already exists and does not belong to this EdgeStore`
              : `waiting for the deletion of ${named}, which belongs to an earlier EdgeStore`,
        };
      }
      const versioned =
        resourceVersion === undefined
          ? object
          : { ...object, metadata: { ...object.metadata, resourceVersion } };
      const { object: made, result } = await this.#applier.apply(resource, versioned, live);
      if (result === 'applied') {
        if (cache === null) {
          this.#unwatched.set(`${resource.plural}/${key}`, made);
          this.#absent.delete(`${resource.plural}/${key}`);
        } else cache.setFromWrite(made);
      }
      return null;
    } catch (error) {
      if (!(error instanceof ApiError) || isConflict(error) || error.status === 429 || error.status > 500)
        throw error;
      // The CRD of the kind is not installed.
      if (cache === null && error.status === 404)
        return resource.group === kinds.podMonitor.group
          ? null
          : {
              reason: 'KindNotInstalled',
              message: `cannot create a ${resource.kind}: ${resource.group} is not installed in the cluster`,
            };
      // Status 500 is the response to an object that does not match the schema of its kind, too.
      return {
        reason: 'ApplyFailed',
        message: `the apiserver rejects ${resource.kind} ${object.metadata.name}: ${error.message}`,
      };
    }
  }

  /** Writes the objects in order, and returns their problems. */
  async writeAll(store: EdgeStore, objects: readonly DesiredObject[]): Promise<Problem[]> {
    const problems: Problem[] = [];
    for (const object of objects) {
      const problem = await this.write(store, object);
      if (problem !== null) problems.push(problem);
    }
    return problems;
  }

  /**
   * Deletes an object of a kind that is not watched. Whether it exists is requested only once, and again
   * after it has been written.
   */
  async deleteUnwatched(store: EdgeStore, resource: Resource, name: string): Promise<void> {
    const { namespace } = store.metadata;
    const key = `${resource.plural}/${namespace}/${name}`;
    if (this.#absent.has(key)) return;
    const live = await this.#client
      .call({ method: 'GET', path: pathOf(resource, namespace, name) })
      .catch((error: unknown) => {
        if (isNotFound(error)) return null;
        throw error;
      });
    if (live !== null) await this.deleteOwned(store, resource, live);
    this.#unwatched.delete(key);
    this.#absent.add(key);
  }

  /** Deletes the object if the EdgeStore owns it. */
  async deleteOwned(store: EdgeStore, resource: Resource, live: KubeObject): Promise<void> {
    if (!isOwnedBy(live, store) || live.metadata.deletionTimestamp !== undefined) return;
    await this.delete(resource, live);
  }

  /**
   * Deletes the object, but not another one that has replaced it under the same name.
   * @param unchanged only delete the object if it is still the same as in the cache
   * @returns false if the object has been replaced or changed
   */
  async delete(
    resource: Resource,
    { metadata: { namespace, name, uid, resourceVersion } }: KubeObject,
    { unchanged = false }: { readonly unchanged?: boolean } = {},
  ): Promise<boolean> {
    try {
      const response = await this.#client.call({
        method: 'DELETE',
        path: pathOf(resource, namespace ?? null, name),
        body: {
          kind: 'DeleteOptions',
          apiVersion: 'v1',
          preconditions: unchanged ? { uid, resourceVersion } : { uid },
          propagationPolicy: 'Background',
        } satisfies Plain<V1DeleteOptions>,
      });
      // A finalizer delays the deletion. The cache learns of it at once, so that the request is not repeated.
      if (response.metadata?.uid === uid && response.metadata.deletionTimestamp !== undefined)
        this.#cacheOf(resource)?.setFromWrite(response);
    } catch (error) {
      if (isConflict(error)) return false;
      if (!isNotFound(error)) throw error;
    }
    this.#applier.forget(resource, `${namespace ?? ''}/${name}`);
    return true;
  }
}
