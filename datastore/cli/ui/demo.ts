/**
 * What the buttons of the page do in `edgestore dev` and `edgestore fleet dev`. The link is really cut, and the
 * edits are ordinary transactions at the two stores.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { read } from '../../fleet/kv.ts';
import { decode, encode } from '../../merge/codec/codec.ts';
import { fields, type TreeNode } from '../../merge/tree.ts';
import { manifestOf } from '../conflicts/lost-object.ts';
import type { AdminTarget } from '../target.ts';
import { withKv } from './kv.ts';
import type { DemoView } from './overview.ts';

const NAME = 'shop';
const FIRST_DATA = { banner: 'Welcome', discount: '0%', tills: '2' };
const ARRIVAL_MS = 30_000;

type Data = Readonly<Record<string, string>>;

/** A store that has the object. */
export interface DemoPlace {
  readonly name: string;
  readonly target: AdminTarget;
  /** Of the object at this place. */
  readonly namespace: string;
  /** Missing if the place cannot be disconnected. */
  readonly setConnected?: (isConnected: boolean) => Promise<void>;
}

/** A store on this machine without TLS. */
export const localTarget = (port: number): AdminTarget => ({
  endpoint: { address: `127.0.0.1:${port}`, tls: false },
  credentials: { caFile: '', certFile: '', keyFile: '' },
  tokenFile: '',
  timeoutMs: 5_000,
});

const keyAt = ({ namespace }: DemoPlace): string => `/registry/configmaps/${namespace}/${NAME}`;

const dataOf = (value: Uint8Array): Data => (manifestOf(value, [], null)?.['data'] ?? {}) as Data;

/** Serializable, so that it answers at once at a member of a group that has just been disconnected. */
async function readData(place: DemoPlace): Promise<Data | null> {
  const request = { key: Buffer.from(keyAt(place)), serializable: true };
  const { kvs } = await withKv(place.target, (kv) => kv.client.range(request));
  return kvs[0] === undefined ? null : dataOf(kvs[0].value);
}

async function createIfMissing(place: DemoPlace): Promise<void> {
  const creationTimestamp = new Date().toISOString().replace(/\.\d+/, '');
  const metadata = { name: NAME, namespace: place.namespace, uid: randomUUID(), creationTimestamp };
  const value = Buffer.from(
    JSON.stringify({ kind: 'ConfigMap', apiVersion: 'v1', metadata, data: FIRST_DATA }),
  );
  const key = keyAt(place);
  await withKv(place.target, (kv) => kv.txn({ unchanged: [[key, 0]], writes: [{ key, value }] }));
}

/** Keeps the format of the object, which a kube-apiserver may have written since. */
const update = (place: DemoPlace, change: (data: Data) => Data): Promise<void> =>
  withKv(place.target, async (kv) => {
    const key = keyAt(place);
    const entry = await read(kv, key);
    const object = entry && decode(entry.value);
    if (!object) throw new Error(`${NAME} is missing at ${place.name}; reconnect, and begin again`);
    const data = Object.entries(change(dataOf(entry.value))).map(([name, value]): [string, TreeNode] => [
      name,
      { kind: 'string', value },
    ]);
    const value = encode({ ...object, tree: fields(new Map(object.tree.entries).set('data', fields(data))) });
    const { succeeded } = await kv.txn({ unchanged: [[key, entry.modRevision]], writes: [{ key, value }] });
    if (!succeeded) throw new Error(`${NAME} has just changed at ${place.name}; try again`);
  });

const numberIn = (text = ''): number => parseInt(text, 10) || 0;

export class MergeDemo {
  readonly #places: readonly DemoPlace[];
  #disconnected: DemoPlace | null = null;

  /** @param places at least two */
  constructor(places: readonly DemoPlace[]) {
    this.#places = places;
  }

  async view(): Promise<DemoView> {
    return {
      copies: await Promise.all(
        this.#places.map(async (place) => ({
          at: place.name,
          data: await readData(place).catch(() => null),
        })),
      ),
      choices: this.#places.filter(({ setConnected }) => setConnected).map(({ name }) => name),
      disconnected: this.#disconnected?.name ?? null,
      object: `ConfigMap ${NAME}`,
    };
  }

  /** The object is created only now, so that the store stays empty for those who press no button. */
  async disconnect(name: string): Promise<void> {
    const place = this.#places.find((each) => each.name === name);
    if (place?.setConnected === undefined) throw new Error(`${name} cannot be disconnected`);
    await this.reconnect();
    await createIfMissing(place);
    const other = await this.#otherThan(place);
    const deadline = Date.now() + ARRIVAL_MS;
    while ((await readData(other)) === null) {
      if (Date.now() > deadline) throw new Error(`${NAME} has not reached ${other.name}`);
      await sleep(50);
    }
    await place.setConnected(false);
    this.#disconnected = place;
  }

  /** Each side changes a field of its own, which both survive, and `discount`, of which one version loses. */
  async edit(): Promise<void> {
    const place = this.#disconnected;
    if (place === null) throw new Error('disconnect first');
    await update(place, (data) => ({
      ...data,
      tills: String(numberIn(data['tills']) + 1),
      discount: `${numberIn(data['discount']) + 5}%`,
    }));
    await update(await this.#otherThan(place), (data) => ({
      ...data,
      banner: data['banner'] === 'Summer sale' ? 'Winter sale' : 'Summer sale',
      discount: `${numberIn(data['discount']) + 10}%`,
    }));
  }

  async reconnect(): Promise<void> {
    const place = this.#disconnected;
    this.#disconnected = null;
    await place?.setConnected?.(true);
  }

  /** The first that answers: people kill replicas to see what happens. */
  async #otherThan(place: DemoPlace): Promise<DemoPlace> {
    for (const other of this.#places)
      if (other !== place && (await readData(other).catch(() => undefined)) !== undefined) return other;
    throw new Error(`nothing but ${place.name} is running`);
  }
}
