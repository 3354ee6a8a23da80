/**
 * What the hub has for all sites: the resources that it knows, and the shared objects. It also translates
 * between the hub's keys and link keys. Every key that a site reaches is built here from the site's name.
 */
import { decode } from '../../merge/codec/codec.ts';
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { itemsAt, nodeAt, textAt } from '../../merge/tree.ts';
import type { Kv, KvEntry, KvEvent } from '../kv.ts';
import { FLEET, hubPathOf, hubPrefixOf, sitePathOf, SITES_ANNOTATION } from '../objects/names.ts';
import { isTerminating } from '../objects/pull.ts';
import {
  builtinResources,
  DEFINITIONS,
  isLocal,
  isShared,
  NODES,
  OWN,
  parsePath,
  pathOf,
  pathOfLinkKey,
  SHARED,
} from '../objects/scope.ts';
import type { ObjectPath, StoredKind } from '../objects/scope.ts';
import { parseSelector } from '../objects/selector.ts';
import type { Labels, Selector } from '../objects/selector.ts';
import type { Hint } from '../protocol/messages.ts';

/** Where a link key is at the hub. */
export interface Located {
  readonly hubKey: string;
  readonly resource: StoredKind;
  /** At the site. */
  readonly path: ObjectPath;
}

interface SharedObject {
  readonly hint: Hint;
  /** null: no site can tell whether it is meant, so each keeps what it has. */
  readonly selects: Selector | null;
}

/** Those without a namespace of their own are shared only if they have the annotation. */
const isSharedByName = ({ isNamespaced, isOwn }: StoredKind): boolean => isNamespaced || isOwn;

/** @returns null if the annotation is malformed */
export function selectorOf(resource: StoredKind, object: DecodedObject): Selector | null {
  const annotation = nodeAt(object.tree, 'metadata', 'annotations', SITES_ANNOTATION);
  // Nothing removes finalizers at the hub.
  if (isTerminating(object) || (annotation === undefined && !isSharedByName(resource))) return () => false;
  return parseSelector(textAt(annotation));
}

function resourceOf(definition: DecodedObject, entry: KvEntry): StoredKind | null {
  const { tree } = definition;
  const group = textAt(tree, 'spec', 'group');
  const name = `${group}/${textAt(tree, 'spec', 'names', 'plural')}`;
  // A site must not describe sites.
  if (name === 'edgestore.dev/edgesites') return null;
  const versions = itemsAt(tree, 'spec', 'versions').map((version) => textAt(version, 'name'));
  // A large definition is not decoded whole.
  versions.push(...itemsAt(tree, 'status', 'storedVersions').map((version) => textAt(version)));
  const apiVersions = [...new Set(versions)].map((version) => `${group}/${version}`);
  const isNamespaced = textAt(tree, 'spec', 'scope') === 'Namespaced';
  const kind = textAt(tree, 'spec', 'names', 'kind');
  const isConverted = textAt(tree, 'spec', 'conversion', 'strategy') === 'Webhook' && apiVersions.length > 1;
  const stored = { definition: [entry.key, entry.modRevision], definedAt: entry.createRevision } as const;
  return { name, kind, apiVersions, isNamespaced, isOwn: true, isConverted, ...stored };
}

export class Catalog {
  readonly #prefix: string;
  readonly #local: readonly string[];
  readonly #resources = new Map<string, StoredKind>();
  readonly #shared = new Map<string, SharedObject>();

  /** @param local the names of further resources that do not cross */
  constructor(prefix: string, local: readonly string[]) {
    this.#prefix = prefix;
    this.#local = local;
    for (const resource of builtinResources)
      if (!local.includes(resource.name)) this.#resources.set(resource.name, resource);
  }

  get resources(): StoredKind[] {
    return [...this.#resources.values()];
  }

  /** @returns the revision after which `define` and `share` must be given all changes */
  async load(kv: Kv): Promise<number> {
    const { revision, entries } = await kv.list(`${this.#prefix}${DEFINITIONS}/`, 'values');
    for (const entry of entries) this.define({ key: entry.key, entry });
    for (const resource of this.resources) {
      const start = isSharedByName(resource) ? hubPrefixOf(FLEET, resource.name) : `${resource.name}/`;
      for (const entry of (await kv.list(this.#prefix + start, 'values')).entries)
        this.share({ key: entry.key, entry });
    }
    return revision;
  }

  /** @returns whether the set of resources has changed */
  define({ key, entry }: KvEvent): boolean {
    const start = `${this.#prefix}${DEFINITIONS}/`;
    if (!key.startsWith(start)) return false;
    const name = key.slice(start.length).replace(/^([^.]*)\.(.*)$/, '$2/$1');
    const definition = entry && decode(entry.value);
    // The hub's apiserver deletes all objects of a definition that ends. The sites keep theirs.
    const resource = definition === null || isTerminating(definition) ? null : resourceOf(definition, entry!);
    const had = this.#resources.has(name);
    if (name === DEFINITIONS) return false;
    if (resource === null || this.#local.includes(name)) {
      for (const shared of this.#shared.keys())
        if (shared.startsWith(`${SHARED}${name}/`)) this.#shared.delete(shared);
      return this.#resources.delete(name);
    }
    this.#resources.set(name, resource);
    return !had;
  }

  /** @returns for a shared object: what to tell a site with these labels, if anything */
  share({ key: hubKey, entry }: KvEvent): ((labels: Labels) => Hint | null) | null {
    const found = this.#parse(hubKey);
    if (found === null) return null;
    const { resource, hubPath } = found;
    const named = isSharedByName(resource) ? sitePathOf(hubPath) : { site: FLEET, path: hubPath };
    if (named?.site !== FLEET || isLocal(named.path) || resource.name === NODES) return null;
    const key = SHARED + pathOf(named.path);
    const before = this.#shared.get(key);
    const object = entry && decode(entry.value);
    const after = entry && { hint: hintOf(key, entry), selects: object && selectorOf(resource, object) };
    if (after === null) this.#shared.delete(key);
    else this.#shared.set(key, after);
    const isMeant = (shared: SharedObject | null | undefined, labels: Labels): boolean =>
      shared != null && (shared.selects?.(labels) ?? true);
    return (labels) =>
      isMeant(after, labels) ? after!.hint : isMeant(before, labels) ? hintOf(key, null) : null;
  }

  sharedWith(labels: Labels): Hint[] {
    return [...this.#shared.values()]
      .filter(({ selects }) => selects?.(labels) ?? true)
      .map(({ hint }) => hint);
  }

  /** @returns null if the key is no site's own object */
  ownerOf(hubKey: string): { site: string; key: string } | null {
    const found = this.#parse(hubKey);
    const named = found?.resource.isOwn === true ? sitePathOf(found.hubPath) : null;
    if (named === null || named.site === FLEET || isLocal(named.path)) return null;
    return { site: named.site, key: OWN + pathOf(named.path) };
  }

  /** The prefixes of the keys of a site's own objects. */
  prefixesOf(site: string): string[] {
    return this.resources
      .filter(({ isOwn }) => isOwn)
      .map(({ name }) => this.#prefix + hubPrefixOf(site, name));
  }

  /** @returns null if the key does not cross */
  locate(site: string, key: string): Located | null {
    const path = key.startsWith(OWN) || isShared(key) ? parsePath(pathOfLinkKey(key)) : null;
    const resource = this.#resources.get(path?.resource ?? '');
    if (path === null || resource === undefined || isLocal(path) || !/^[\x21-\x7e]+$/.test(key)) return null;
    if (isShared(key) ? resource.name === NODES : !resource.isOwn) return null;
    const hubPath = !isShared(key)
      ? hubPathOf(site, path)
      : isSharedByName(resource)
        ? hubPathOf(FLEET, path)
        : path;
    return { hubKey: this.#prefix + pathOf(hubPath), resource, path };
  }

  #parse(hubKey: string): { resource: StoredKind; hubPath: ObjectPath } | null {
    const hubPath = hubKey.startsWith(this.#prefix) ? parsePath(hubKey.slice(this.#prefix.length)) : null;
    const resource = this.#resources.get(hubPath?.resource ?? '');
    return hubPath === null || resource === undefined ? null : { resource, hubPath };
  }
}

export const hintOf = (key: string, entry: KvEntry | null): Hint => ({
  key,
  revision: entry?.modRevision ?? 0,
  created: entry?.createRevision ?? 0,
});
