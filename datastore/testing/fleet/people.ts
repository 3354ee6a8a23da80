/** What people and controllers do to the objects, as kube-apiserver would store it. */
import { read } from '../../fleet/kv.ts';
import { SITES_ANNOTATION } from '../../fleet/objects/names.ts';
import type { SimRandom } from '../sim-random.ts';
import { SHARED_NAME, type History, type Place } from './history.ts';
import {
  blank,
  bytesOf,
  FIELDS,
  keyOf,
  parse,
  setField,
  summaryOf,
  type Field,
  type Stored,
} from './objects.ts';

export const SHARED_KEY = keyOf('fleet--shop', SHARED_NAME);
const AUTHORED = FIELDS.filter((field) => field !== 'status');

export class People {
  readonly #random: SimRandom;
  readonly #history: History;
  readonly #sites: readonly string[];
  #uids = 0;

  constructor(random: SimRandom, history: History, sites: readonly string[]) {
    this.#random = random;
    this.#history = history;
    this.#sites = sites;
  }

  /** Creates, changes or deletes an object of a site. */
  edit(place: Place, site: string, name: string): Promise<void> {
    const namespace = place.site === null ? `${site}--shop` : 'shop';
    return this.#update(place, keyOf(namespace, name), (stored) => {
      if (stored === null) return this.#created(namespace, name, false);
      const { metadata } = stored;
      const lot = this.#random.float();
      if (metadata.deletionTimestamp !== undefined ? lot < 0.7 : lot < 0.1) metadata.finalizers?.pop();
      else if (metadata.deletionTimestamp === undefined && lot < 0.2)
        metadata.finalizers = [
          ...new Set(metadata.finalizers).add(`example.com/${this.#random.pick(['a', 'b'])}`),
        ];
      else if (metadata.deletionTimestamp === undefined && lot < 0.38) {
        this.#history.doomed.add(summaryOf(stored).uid);
        Object.assign(metadata, { deletionTimestamp: '2030-01-01T00:00:00Z', deletionGracePeriodSeconds: 0 });
      } else this.#change(stored, this.#random.pick(place.site === null ? AUTHORED : FIELDS), false);
      if (metadata.finalizers?.length === 0) delete metadata.finalizers;
      return metadata.deletionTimestamp !== undefined && metadata.finalizers === undefined ? null : stored;
    });
  }

  /** @param selected null: all sites */
  share(hub: Place, selected: string | null, field = this.#random.pick(AUTHORED)): Promise<void> {
    for (const site of this.#sites)
      if (selected !== null && site !== selected) this.#history.withdrawnFrom.add(site);
    return this.#update(hub, SHARED_KEY, (old) => {
      const stored = old ?? this.#created('fleet--shop', SHARED_NAME, true);
      this.#change(stored, field, true);
      stored.metadata.annotations = { [SITES_ANNOTATION]: selected === null ? '' : `name=${selected}` };
      return stored;
    });
  }

  withdraw(hub: Place): Promise<void> {
    for (const site of this.#sites) this.#history.withdrawnFrom.add(site);
    return this.#update(hub, SHARED_KEY, () => null);
  }

  /** As controllers do in the end. */
  async finalize(place: Place): Promise<void> {
    for (const [key, { finalizers }] of [...place.objects])
      if (finalizers.length > 0)
        await this.#update(place, key, (stored) => {
          delete stored?.metadata.finalizers;
          return stored?.metadata.deletionTimestamp === undefined ? stored : null;
        });
  }

  #created(namespace: string, name: string, isShared: boolean): Stored {
    const stored = blank(namespace, name, `u${++this.#uids}`);
    for (const field of FIELDS) this.#change(stored, field, isShared);
    return stored;
  }

  #change(stored: Stored, field: Field, isShared: boolean): void {
    const { uid, [field]: replaced } = summaryOf(stored);
    setField(stored, field, this.#history.newValue(uid, field, replaced, isShared));
  }

  async #update(place: Place, key: string, change: (stored: Stored | null) => Stored | null): Promise<void> {
    const entry = await read(place.kv, key);
    const stored = change(entry && parse(entry.value));
    const { succeeded } = await place.kv.txn({
      unchanged: [[key, entry?.modRevision ?? 0]],
      writes: [{ key, value: stored && bytesOf(stored) }],
    });
    if (succeeded && stored?.metadata.deletionTimestamp !== undefined)
      this.#history.seenByDeleter(summaryOf(stored));
    if (succeeded && stored === null && entry !== null)
      this.#history.deletedAt(place, summaryOf(parse(entry.value)));
  }
}
