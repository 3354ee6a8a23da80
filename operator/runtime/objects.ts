/**
 * Kubernetes objects as plain JSON. Typed classes would drop the fields that they do not know, and
 * server-side apply would then remove these fields.
 */
import type { V1ObjectMeta } from '@kubernetes/client-node';
import type { Plain } from '../plain.ts';

export interface KubeObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata: Plain<V1ObjectMeta> & { readonly name: string };
  readonly [field: string]: unknown;
}

/** A kind of object and its API path. `T` is the type of its objects. */
export interface Resource<T = unknown> {
  /** '' is the core group. */
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly kind: string;
  /** Never set: it only carries the type. */
  readonly objectType?: T;
}

export const apiVersionOf = ({ group, version }: Resource): string =>
  group === '' ? version : `${group}/${version}`;

/** The path of one object, or without `name` of all objects in a namespace (null: in all namespaces). */
export function pathOf(
  { group, version, plural }: Resource,
  namespace: string | null,
  name?: string,
  subresource?: string,
): string {
  const parts = [group === '' ? `/api/${version}` : `/apis/${group}/${version}`];
  if (namespace !== null) parts.push('namespaces', encodeURIComponent(namespace));
  parts.push(plural);
  if (name !== undefined) parts.push(encodeURIComponent(name));
  if (subresource !== undefined) parts.push(subresource);
  return parts.join('/');
}

/** `namespace/name`: the key of an object in queues and caches. */
export const keyOf = ({ metadata }: KubeObject): string => `${metadata.namespace ?? ''}/${metadata.name}`;

export function splitKey(key: string): { readonly namespace: string; readonly name: string } {
  const slash = key.indexOf('/');
  return { namespace: key.slice(0, slash), name: key.slice(slash + 1) };
}
