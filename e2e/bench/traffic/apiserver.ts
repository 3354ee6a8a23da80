/** Stands for one kube-apiserver, which has a connection and a watch for each resource. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Refused, type KubeClient } from './client.ts';
import { EVENTS, LEASES, NODES, RELEASES } from './objects.ts';
import { PODS } from './pods.ts';

const RESOURCES = [PODS, NODES, LEASES, EVENTS, RELEASES];
const EVENT_TTL_S = 3_660n;
const RETRY_MS = 250;
const REFUSALS_MAX = 100;

export interface Stored {
  readonly key: string;
  revision: bigint;
}

export class Apiserver {
  /** Of the last event that its watch of pods has got. */
  podRevision = 0n;
  readonly #clients: readonly KubeClient[];
  #eventLease = 0n;

  private constructor(clients: readonly KubeClient[]) {
    this.#clients = clients;
  }

  static async start(connect: () => Promise<KubeClient>): Promise<Apiserver> {
    const server = new Apiserver(await Promise.all(RESOURCES.map(connect)));
    await server.replaceEventLease();
    return server;
  }

  clientFor(key: string): KubeClient {
    return this.#clients.at(RESOURCES.findIndex((prefix) => key.startsWith(prefix)))!;
  }

  async replaceEventLease(): Promise<void> {
    this.#eventLease = await this.clientFor(EVENTS).grant(EVENT_TTL_S);
  }

  async watch(onValue: (value: Uint8Array) => void = () => {}): Promise<void> {
    for (const prefix of RESOURCES)
      await this.clientFor(prefix).watch(prefix, ({ kv }) => {
        if (prefix === PODS) this.podRevision = kv!.mod_revision;
        onValue(kv!.value);
      });
  }

  /** Tries again after a conflict or an error. @param value null deletes the object */
  async write(object: Stored, value: Buffer | null): Promise<void> {
    const { key } = object;
    const lease = key.startsWith(EVENTS) ? this.#eventLease : 0n;
    for (let refusals = 0; ;)
      try {
        const { succeeded, header, responses } = await this.clientFor(key).swap(
          key,
          object.revision,
          value,
          lease,
        );
        object.revision = header!.revision;
        if (succeeded) return;
        const { response } = responses[0]!;
        if (response?.$case === 'response_range') object.revision = response.value.kvs[0]?.mod_revision ?? 0n;
      } catch (error) {
        if (!(error instanceof Refused) || ++refusals === REFUSALS_MAX) throw error;
        await sleep(RETRY_MS);
      }
  }
}

/** Works through `items` with 60 callers at a time. */
export async function inParallel<T>(items: readonly T[], work: (item: T) => Promise<unknown>): Promise<void> {
  const left = items.values();
  const caller = async (): Promise<void> => {
    for (const item of left) await work(item);
  };
  await Promise.all(Array.from({ length: 60 }, caller));
}
