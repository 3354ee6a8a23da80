/**
 * The resources that the hub knows, and the translation between the hub's keys and link keys. Every key of a
 * site's own objects is built here from the site's name.
 */
import { decode, type DecodedObject } from '../../merge/codec/codec.ts';
import { isTerminating } from '../../merge/terminating.ts';
import { itemsAt, textAt } from '../../merge/tree.ts';
import type { Kv, KvEntry, KvEvent } from '../kv.ts';
import { FLEET, hubPathOf, hubPrefixOf, sitePathOf } from '../objects/names.ts';
import {
  builtinResources,
  DEFINITIONS,
  isLocal,
  OWN,
  parsePath,
  pathOf,
  pathOfLinkKey,
  type ObjectPath,
  type StoredKind,
} from '../objects/scope.ts';
import type { Hint } from '../protocol/messages.ts';
import type { SourcePlace } from '../sharing/authored.ts';
import { schemasOf } from './unknown-fields.ts';

/** Where a link key is at the hub. */
export interface Located {
  readonly hubKey: string;
  readonly resource: StoredKind;
  /** At the site. */
  readonly path: ObjectPath;
}

/** The apiserver's own bookkeeping, and the sites. */
const NEVER_SHARED = [
  'events',
  'ipaddresses',
  'masterleases',
  'peerserverleases',
  'ranges',
  'edgestore.dev/edgesites',
];
/** It has all values of a release, also those that are meant for other sites. */
export const HELM_RECORD = 'sh.helm.release.v1.';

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
  return {
    name,
    kind,
    apiVersions,
    isNamespaced,
    isOwn: true,
    isConverted,
    schemas: schemasOf(entry.value),
    ...stored,
  };
}

export class Catalog {
  readonly #prefix: string;
  readonly #local: readonly string[];
  readonly #resources = new Map<string, StoredKind>();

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

  /** @returns the revision after which `define` must be given all changes */
  async load(kv: Kv): Promise<number> {
    const { revision, entries } = await kv.list(`${this.#prefix}${DEFINITIONS}/`, 'values');
    for (const entry of entries) this.define({ key: entry.key, entry });
    return revision;
  }

  /** @returns how the set of resources has changed */
  define({ key, entry }: KvEvent): 'added' | 'removed' | null {
    const start = `${this.#prefix}${DEFINITIONS}/`;
    if (!key.startsWith(start)) return null;
    const name = key.slice(start.length).replace(/^([^.]*)\.(.*)$/, '$2/$1');
    const definition = entry && decode(entry.value);
    // The hub's apiserver deletes all objects of a definition that ends. The sites keep theirs.
    const resource = definition === null || isTerminating(definition) ? null : resourceOf(definition, entry!);
    const had = this.#resources.has(name);
    if (name === DEFINITIONS) return null;
    if (resource === null || this.#local.includes(name))
      return this.#resources.delete(name) ? 'removed' : null;
    this.#resources.set(name, resource);
    return had ? null : 'added';
  }

  /** @returns undefined if objects of this link key's kind do not cross */
  resourceOf(key: string): StoredKind | undefined {
    return this.#resources.get(parsePath(pathOfLinkKey(key))?.resource ?? '');
  }

  /** @returns null if the key is never shared, for example because it belongs to a site */
  placeOf(hubKey: string): SourcePlace | null {
    const hubPath = parsePath(hubKey.slice(this.#prefix.length));
    if (hubPath === null || NEVER_SHARED.includes(hubPath.resource) || hubPath.name.startsWith(HELM_RECORD))
      return null;
    const resource = this.#resources.get(hubPath.resource);
    // No site has a ClusterRole at the hub, so its name means nothing.
    const named = hubPath.namespace === '' && resource?.isOwn === false ? null : sitePathOf(hubPath);
    if (named !== null && named.site !== FLEET) return null;
    return { hubPath, path: named?.path ?? hubPath, isRenamed: named !== null, resource };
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
    return this.resources.filter(({ isOwn }) => isOwn).map(({ name }) => this.prefixOf(site, name));
  }

  prefixOf(site: string, resource: string): string {
    return this.#prefix + hubPrefixOf(site, resource);
  }

  /** @returns null unless it is the key of a site's own object that crosses */
  locate(site: string, key: string): Located | null {
    const path = key.startsWith(OWN) ? parsePath(pathOfLinkKey(key)) : null;
    const resource = this.#resources.get(path?.resource ?? '');
    if (path === null || resource === undefined || isLocal(path) || !/^[\x21-\x7e]+$/.test(key)) return null;
    return resource.isOwn ? { hubKey: this.#prefix + pathOf(hubPathOf(site, path)), resource, path } : null;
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
