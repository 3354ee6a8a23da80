/** Fills a replica of a release with each kind of data, and checks later that all of it is still there. */
import assert from 'node:assert/strict';
import { status, type ServiceError } from '@grpc/grpc-js';
import type { RangeResponse } from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { fetch } from '../../support/fetch.ts';
import type { EtcdLike } from '../../support/member.ts';
import { EVERYTHING, type Rpc } from '../shared/rpc.ts';

type KeyValue = RangeResponse['kvs'][number];

/** From one revision of a replica to its next, at least. A single replica counts by 1. */
const STRIDE = 512;

/** Calls the JSON gateway. */
async function call({ endpoint }: EtcdLike, path: string, body: object, token?: string): Promise<Response> {
  const headers = token === undefined ? {} : { authorization: token };
  return await fetch(`${endpoint}/v3/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
}

async function mustCall(member: EtcdLike, path: string, body: object): Promise<unknown> {
  const response = await call(member, path, body);
  assert.ok(response.ok, `${path}: ${await response.clone().text()}`);
  return await response.json();
}

/** A release makes a snapshot for it, and this checkout a checkpoint. */
export const defragment = (member: EtcdLike): Promise<unknown> =>
  mustCall(member, 'maintenance/defragment', {});

/** Writes keys with a history, and one with a lease. @returns the lease */
export async function addKeys(rpc: Rpc, expected: Map<string, string>): Promise<bigint> {
  const lease = (await rpc.grant(3_600)).ID;
  await rpc.put('leased', '1', lease);
  for (const value of ['1', '2']) for (const key of ['changed', 'deleted']) await rpc.put(key, value);
  await rpc.delete('deleted');
  expected.set('leased', '1').set('changed', '2');
  return lease;
}

export async function checkLease(rpc: Rpc, lease: bigint): Promise<void> {
  const { grantedTTL, keys } = await rpc.timeToLive(lease);
  assert.deepEqual([grantedTTL, keys.map((key) => Buffer.from(key).toString())], [3_600n, ['leased']]);
}

export async function addUsers(member: EtcdLike): Promise<void> {
  for (const name of ['root', 'reader']) {
    await mustCall(member, 'auth/user/add', { name, password: `password of ${name}` });
    await mustCall(member, 'auth/role/add', { name });
    await mustCall(member, 'auth/user/grant', { user: name, role: name });
  }
  await mustCall(member, 'auth/role/grant', {
    name: 'reader',
    perm: { permType: 'READ', key: btoa('changed') },
  });
}

/** Turns authentication on, so it comes last. */
export async function checkUsers(member: EtcdLike): Promise<void> {
  await mustCall(member, 'auth/enable', {});
  const login = { name: 'reader', password: 'password of reader' };
  const { token } = (await mustCall(member, 'auth/authenticate', login)) as { token: string };
  const statusOf = async (key: string): Promise<number> =>
    (await call(member, 'kv/range', { key: btoa(key) }, token)).status;
  assert.deepEqual([await statusOf('changed'), await statusOf('leased')], [200, 403]);
}

/** What a replica has shown up to a revision. */
export interface Past {
  readonly revision: number;
  /** All keys, with their revisions, versions and leases: at this revision, and after each earlier change. */
  readonly states: readonly (readonly KeyValue[])[];
}

/** @param upTo by default the present revision */
export async function pastOf(rpc: Rpc, upTo = 0): Promise<Past> {
  await rpc.connected(30_000);
  const revision = upTo || Number((await rpc.range('changed', '')).header!.revision);
  const states: KeyValue[][] = [];
  for (let at = revision; ;) {
    const response = await rpc.range(EVERYTHING.key, EVERYTHING.end, at).catch((error: ServiceError) => {
      // The history of an earlier incarnation counts as compacted.
      if (error.code === status.OUT_OF_RANGE && states.length > 0) return null;
      throw error;
    });
    if (response === null) return { revision, states };
    const { kvs } = response;
    states.push(kvs);
    // The first write of `addKeys`.
    const first = kvs.find(({ lease }) => lease !== 0n)!.mod_revision;
    const last = Math.max(...kvs.map(({ mod_revision }) => Number(mod_revision)));
    if (last <= first) return { revision, states };
    at = last - (last < STRIDE ? 1 : STRIDE);
  }
}

export async function checkPast(rpc: Rpc, past: Past): Promise<void> {
  assert.deepEqual(await pastOf(rpc, past.revision), past);
}

/**
 * Checks only the last state: values, revisions, versions and leases. A replica that starts while a member is
 * offline begins a new incarnation (protocol rule 13), and so refuses to read earlier revisions.
 */
export async function checkKeys(rpc: Rpc, past: Past, changedSince: readonly string[] = []): Promise<void> {
  await rpc.connected(30_000);
  for (const kv of past.states[0]!) {
    const key = Buffer.from(kv.key).toString();
    if (!changedSince.includes(key)) assert.deepEqual((await rpc.range(key, '')).kvs, [kv]);
  }
}
