/** Writes at all sites, for the promises that hold whatever happens: nothing is lost, and nothing returns. */
import { check } from '../../checks/violation.ts';
import type { Version } from '../checks/history.ts';
import type { World } from '../world.ts';
import type { Client } from './client.ts';

export class Ledger {
  /** Keys that were written once, with an acknowledgement. */
  readonly #written: string[] = [];
  readonly #deleted: string[] = [];
  readonly #local: string[] = [];

  async step(client: Client): Promise<void> {
    const { world } = client;
    const draw = world.random.float();
    if (draw < 0.2 && this.#written.length > 0) {
      const key = this.#written.splice(world.random.below(this.#written.length), 1)[0]!;
      world.trace.add(client.name, `deletes ${key}`);
      if ((await client.call('delete', { key: Buffer.from(key) }))?.deleted === 1n) this.#deleted.push(key);
    } else if (draw < 0.65) await this.#create(client, 'ledger/', this.#written);
    else if (draw < 0.8)
      await client.call('put', { key: Buffer.from('contended'), value: Buffer.from(world.unique()) });
    else await editObject(client);
  }

  /** Creates a local key of the client's group. */
  stepLocally(client: Client): Promise<void> {
    return this.#create(client, 'ledger/local/', this.#local);
  }

  check(keys: readonly Version[]): void {
    const present = new Set(keys.map(({ key }) => key));
    for (const key of this.#written) check(present.has(key), () => `the acknowledged ${key} is lost`);
    for (const key of this.#deleted) check(!present.has(key), () => `the deleted ${key} is back`);
  }

  /** The part of a split group that yields may lose local keys, but must list them. */
  checkLocal(world: World, keys: readonly Version[]): void {
    const listed = world.machines.flatMap(({ parts }) => parts!.store.conflicts.entries);
    const known = new Set([...keys, ...listed].map(({ key }) => key));
    for (const key of this.#local)
      check(known.has(key), () => `the acknowledged ${key} is lost, and not listed`);
  }

  async #create(client: Client, prefix: string, acknowledged: string[]): Promise<void> {
    const { world } = client;
    const key = prefix + world.unique();
    const value = Buffer.from(key.padEnd(world.random.pick([0, 0, 0, 600]), '.'));
    world.trace.add(client.name, `creates ${key}`);
    if ((await client.call('put', { key: Buffer.from(key), value })) !== null) acknowledged.push(key);
  }
}

/** Changes a field of an object that all sites edit, so that primaries have something to merge. */
async function editObject(client: Client): Promise<void> {
  const key = Buffer.from('/registry/configmaps/shop/shared');
  const read = await client.call('range', { key });
  if (read === null) return;
  const { data } = JSON.parse(read.kvs[0]?.value.toString() ?? '{}') as { data?: object };
  const object = {
    kind: 'ConfigMap',
    apiVersion: 'v1',
    metadata: { name: 'shared', namespace: 'shop', uid: 'shared' },
    data: { ...data, [client.name]: client.world.unique() },
  };
  await client.call('put', { key, value: Buffer.from(`${JSON.stringify(object)}\n`) });
}
