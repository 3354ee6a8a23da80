/** One object in a real kube-apiserver, which says whether it would accept another version of it. */
import { definitionKeysOf, marksOfDefinition } from '../../../datastore/merge/validity/definitions.ts';
import { changeObject } from '../../../datastore/merge/testing/changes.ts';
import { stored } from '../cells.ts';
import { KubeError, type KubeApi } from '../kube-api.ts';
import { edited, type JsonObject } from './edit.ts';
import type { Subject } from './subjects.ts';

const JSON_TYPE = 'application/json';
const PROTOBUF_TYPE = 'application/vnd.kubernetes.protobuf';

export interface Servers {
  readonly api: KubeApi;
  /** The client URL of its store. */
  readonly store: string;
}

export const groupPathOf = ({ object: { apiVersion } }: Subject): string =>
  apiVersion === 'v1' ? 'api/v1' : `apis/${apiVersion}`;

export function collectionOf(subject: Subject): string {
  const namespace = subject.isClusterWide === true ? '' : '/namespaces/default';
  return `/${groupPathOf(subject)}${namespace}/${subject.resource}`;
}

/** @returns the error if kube-apiserver refuses the content of the request */
async function orRefusal<T>(request: Promise<T>): Promise<T | KubeError> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof KubeError && [400, 403, 404, 422].includes(error.status)) return error;
    // The validation of Kubernetes panics on a few objects, which ends the connection.
    if ((error as NodeJS.ErrnoException).code === 'ECONNRESET')
      return new KubeError(500, '', '"message":"panic');
    throw error;
  }
}

export class Judge {
  readonly #servers: Servers;
  readonly #name: string;
  readonly #collection: string;
  readonly #key: string;
  /** In which the kind is stored. */
  readonly #type: string;
  #revision = '';

  constructor(servers: Servers, subject: Subject, name: string) {
    const { stored: folder = subject.resource, isClusterWide = false } = subject;
    this.#servers = servers;
    this.#name = name;
    this.#collection = collectionOf(subject);
    this.#key = `/registry/${folder}/${isClusterWide ? '' : 'default/'}${name}`;
    this.#type = folder.includes('.') ? JSON_TYPE : PROTOBUF_TYPE;
  }

  /** @returns the object with its defaults */
  create(object: JsonObject, { isDryRun = false } = {}): Promise<JsonObject | KubeError> {
    const path = `${this.#collection}${isDryRun ? '?dryRun=All' : ''}`;
    const named = edited(object, { 'metadata/name': this.#name });
    return orRefusal(this.#servers.api.create(path, named) as Promise<JsonObject>);
  }

  async read(): Promise<JsonObject> {
    return (await this.#servers.api.get(`${this.#collection}/${this.#name}`)) as JsonObject;
  }

  /** The marks that a replica gives to writes of the object. */
  async marks(): Promise<string[]> {
    for (const key of definitionKeysOf(this.#key)) {
      const definition = (await stored(this.#servers.store, key)).get(key);
      if (definition !== undefined) return marksOfDefinition(Buffer.from(definition, 'base64'));
    }
    return [];
  }

  /** The bytes that an update would store. */
  async update(object: JsonObject, ofStatus: boolean): Promise<Uint8Array | KubeError> {
    // Without managed fields, kube-apiserver answers several times as fast.
    const body = Buffer.from(JSON.stringify(edited(object, { 'metadata/managedFields': [{}] })));
    const answer = await orRefusal(this.#put(ofStatus, this.#type, JSON_TYPE, body));
    return answer instanceof KubeError
      ? answer
      : changeObject(answer, { 'metadata/resourceVersion': undefined, 'metadata/managedFields': undefined });
  }

  /** Makes this the stored version, as a replica does when it merges. @returns why the store refuses it */
  async store(value: Uint8Array): Promise<string | undefined> {
    const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
    const response = await fetch(`${this.#servers.store}/v3/kv/put`, {
      method: 'POST',
      body: JSON.stringify({ key: base64(Buffer.from(this.#key)), value: base64(value) }),
    });
    if (!response.ok) return response.text();
    this.#revision = ((await response.json()) as { header: { revision: string } }).header.revision;
    return undefined;
  }

  /** Why a value is no valid update of the version that `store` has written; undefined if it is one. */
  async objection(value: Uint8Array, withStatus: boolean): Promise<string | undefined> {
    const body = changeObject(value, { 'metadata/resourceVersion': this.#revision });
    for (const ofStatus of withStatus ? [false, true] : [false]) {
      const answer = await orRefusal(this.#put(ofStatus, JSON_TYPE, this.#type, body));
      if (answer instanceof KubeError) return /"message":"(.*?)(","reason"|$)/.exec(answer.message)![1];
    }
    return undefined;
  }

  #put(ofStatus: boolean, accept: string, type: string, body: Uint8Array): Promise<Buffer> {
    const path = `${this.#collection}/${this.#name}${ofStatus ? '/status' : ''}?dryRun=All`;
    return this.#servers.api.bytes('PUT', path, accept, type, body);
  }
}
