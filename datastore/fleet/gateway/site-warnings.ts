/** Stores the warnings of a site as Events at the hub, where `kubectl describe` finds them. */
import { encode } from '../../merge/codec/codec.ts';
import { replaceAt, string, textAt } from '../../merge/tree.ts';
import type { Kv, KvWrite } from '../kv.ts';
import { fleetLimits } from '../limits.ts';
import { hubPathOf, hubPrefixOf, toHub } from '../objects/names.ts';
import { isLocal, parsePath, pathOf, type ObjectPath, type StoredKind } from '../objects/scope.ts';
import type { LinkMessage } from '../protocol/messages.ts';
import { admit, problemOfPath } from './admission.ts';

export const EVENTS: StoredKind = {
  name: 'events',
  kind: 'Event',
  apiVersions: ['v1'],
  isNamespaced: true,
  isOwn: true,
};

/** Whatever an Event is about gets the site's name, so that no site can warn about the objects of another. */
function eventAtHub(site: string, path: ObjectPath, value: Uint8Array): Uint8Array | null {
  const event = value.length > fleetLimits.warning_bytes ? 'too large' : admit(EVENTS, path, value);
  if (typeof event === 'string') return null;
  const about = (field: string): string => textAt(event.tree, 'involvedObject', field);
  const { namespace, name } = hubPathOf(site, {
    resource: '',
    namespace: about('namespace'),
    name: about('name'),
  });
  // Kubelets give the name of their Node as its uid.
  const uid = about('uid') === about('name') ? name : about('uid');
  const tree = Object.entries({ namespace, name, uid }).reduce(
    (one, [field, text]) => replaceAt(one, ['involvedObject', field], string(text)),
    toHub(site, path, event).tree,
  );
  return encode({ ...event, tree });
}

/** For one connection. The warnings stay when it ends: they may tell why. */
export class SiteWarnings {
  readonly #kv: Kv;
  readonly #prefix: string;
  readonly #site: string;
  /** The keys that it has written; null before the first message, which replaces all earlier warnings. */
  #keys: Set<string> | null = null;

  constructor(kv: Kv, prefix: string, site: string) {
    this.#kv = kv;
    this.#prefix = prefix;
    this.#site = site;
  }

  /** What is malformed, or above the limit, is left out. */
  async store({ put, drop }: LinkMessage<'warnings'>): Promise<void> {
    const dropped =
      this.#keys === null ? await this.#earlierKeys() : drop.flatMap((path) => this.#keyOf(path) ?? []);
    const keys = (this.#keys ??= new Set());
    const values = new Map<string, Uint8Array | null>(dropped.map((key) => [key, null]));
    for (const key of dropped) keys.delete(key);
    for (const { path, value } of put) {
      const key = this.#keyOf(path);
      if (key === null || (!keys.has(key) && keys.size >= fleetLimits.warnings)) continue;
      const event = eventAtHub(this.#site, parsePath(path)!, value);
      if (event === null) continue;
      keys.add(key);
      values.set(key, event);
    }
    const writes = [...values].map(([key, value]): KvWrite => ({ key, value }));
    while (writes.length > 0) await this.#kv.txn({ writes: writes.splice(0, fleetLimits.txn_ops) });
  }

  /** The Events of the hub's own apiserver have a lease. */
  async #earlierKeys(): Promise<string[]> {
    const { entries } = await this.#kv.list(this.#prefix + hubPrefixOf(this.#site, EVENTS.name), 'values');
    return entries.filter(({ lease }) => lease === 0n).map(({ key }) => key);
  }

  #keyOf(text: string): string | null {
    const path = parsePath(text);
    if (path?.resource !== EVENTS.name || isLocal(path) || problemOfPath(this.#site, EVENTS, path) !== null)
      return null;
    return this.#prefix + pathOf(hubPathOf(this.#site, path));
  }
}
