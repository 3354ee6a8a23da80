/**
 * What a carrier can notice of a kube-apiserver, for simulations, in which the real one cannot run: new uids,
 * preconditions, finalizers, admission and encryption. e2e/fleet/apiserver.ts has the real one.
 */
import { jsonBody, jsonIn, type ApiAnswer, type ApiRequest } from '../../fleet/apiserver/requests.ts';
import { read, type Kv, type KvWrite } from '../../fleet/kv.ts';
import { HUB_UIDS } from '../../fleet/objects/delivery-notes.ts';
import { PREFIX } from './objects.ts';

interface ApiObject {
  metadata: {
    name: string;
    uid?: string;
    resourceVersion?: string;
    annotations?: Record<string, string>;
    finalizers?: string[];
    deletionTimestamp?: string;
    deletionGracePeriodSeconds?: number;
  };
}

const ENCRYPTED = 'k8s:enc:';

/** Every apiserver creates it at its start. */
export const SYSTEM_NAMESPACE: KvWrite = {
  key: `${PREFIX}namespaces/kube-system`,
  value: jsonBody({ kind: 'Namespace', apiVersion: 'v1', metadata: { name: 'kube-system', uid: 'system' } }),
};

const failure = (status: number, message: string): ApiAnswer => ({ status, body: jsonBody({ message }) });
const success = (object: ApiObject, revision: number): ApiAnswer => ({
  status: 200,
  body: jsonBody({ ...object, metadata: { ...object.metadata, resourceVersion: String(revision) } }),
});

function parse(value: Uint8Array): ApiObject {
  const text = Buffer.from(value).toString();
  return jsonIn(text.startsWith(ENCRYPTED) ? Buffer.from(text.slice(ENCRYPTED.length), 'hex') : value);
}

function storedForm(key: string, object: ApiObject): Uint8Array | null {
  const { resourceVersion: _, ...metadata } = object.metadata;
  if (metadata.deletionTimestamp !== undefined && !metadata.finalizers?.length) return null;
  const value = Buffer.from(`${JSON.stringify({ ...object, metadata })}\n`);
  return key.startsWith(`${PREFIX}secrets/`) ? Buffer.from(ENCRYPTED + value.toString('hex')) : value;
}

export class SimApiserver {
  /** May change the object. @returns why it is refused */
  admit: (object: ApiObject) => string | undefined = () => undefined;
  readonly #kv: Kv;
  readonly #newUid: () => string;

  constructor(kv: Kv, newUid: () => string) {
    this.#kv = kv;
    this.#newUid = newUid;
  }

  async send({ method, url, body }: ApiRequest): Promise<ApiAnswer> {
    const sent = body && jsonIn<ApiObject & { preconditions?: ApiObject['metadata'] }>(body);
    const path = url
      .replace(/^\/(api|apis\/[^/]+)\/v1\/|\?.*/g, '')
      .replace(/^namespaces\/([^/]+)\/([^/]+)/, '$2/$1');
    const key = PREFIX + path + (method === 'POST' ? `/${sent!.metadata.name}` : '');
    const entry = await read(this.#kv, key);
    if (method === 'POST') {
      // The checks know an object by what stands before the first dot.
      const uid = [sent!.metadata.annotations?.[HUB_UIDS]?.split(',')[0] ?? [], this.#newUid()]
        .flat()
        .join('.');
      return this.#store(key, 0, { ...sent, metadata: { ...sent!.metadata, uid } });
    }
    if (entry === null) return failure(404, 'not found');
    const present = parse(entry.value);
    if (method === 'GET') return success(present, entry.modRevision);
    const { uid, resourceVersion } = sent!.preconditions ?? sent!.metadata;
    if (uid !== present.metadata.uid) return failure(409, 'it has another uid');
    if (method === 'PUT') return this.#store(key, Number(resourceVersion), sent!);
    const metadata = {
      deletionTimestamp: '2030-01-01T00:00:00Z',
      deletionGracePeriodSeconds: 0,
      ...present.metadata,
    };
    return this.#store(key, Number(resourceVersion), { ...present, metadata });
  }

  async #store(key: string, expected: number, object: ApiObject): Promise<ApiAnswer> {
    const refusal = this.admit(object);
    if (refusal !== undefined) return failure(403, refusal);
    const { succeeded, revision } = await this.#kv.txn({
      unchanged: [[key, expected]],
      writes: [{ key, value: storedForm(key, object) }],
    });
    return succeeded ? success(object, revision) : failure(409, 'the object has been modified');
  }
}
