/** Requests that write. Each response is compared with the replica's history. */
import type { TxnRequest } from '../../../kv/txn/types.ts';
import { sameVersion } from '../checks/history.ts';
import { LOCAL_KEYS } from '../checks/local-keys.ts';
import { check } from '../checks/violation.ts';
import { checkAcknowledged } from './acknowledgement.ts';
import { MERGED_KEYS, type MergedKey } from './objects.ts';
import { KEYS, putRequest, randomRange, rangeRequest } from './requests.ts';
import type { ClientSession, RequestTarget } from './session.ts';
import { expectedWrites, randomTxn } from './transactions.ts';

export async function put(client: ClientSession, to: RequestTarget): Promise<void> {
  const key = client.random.pick(KEYS);
  const value = client.uniqueValue();
  const lease = client.randomLease();
  const { revision, prevKv } = await to.kv.put(putRequest(key, value, lease, true));
  if (!checkAcknowledged(client, to, revision, [{ key, value, lease }])) return;
  check(
    sameVersion(prevKv, to.node.history.at(key, revision - 1)),
    () => `${to.node.name}: the previous value in the response to a put of ${key} at ${revision} is wrong`,
  );
}

/** Updates an object as kube-apiserver does: reads it, and writes it if it has not changed since. */
export async function putObject(
  client: ClientSession,
  to: RequestTarget,
  { key, update, expires = false, deleteShare = 0.15 }: MergedKey = client.random.pick(MERGED_KEYS),
): Promise<void> {
  const { store, node } = to;
  const { random } = client;
  const [current] = store.kv.range(rangeRequest({ start: key })).kvs;
  const value =
    current !== undefined && random.chance(deleteShare)
      ? null
      : update(random, current?.value ?? null, () => client.uniqueText());
  const lease = expires && value !== null ? client.randomLease() : 0n;
  const request: TxnRequest = {
    compare: [
      {
        range: { start: key },
        result: 'equal',
        target: 'mod',
        number: current?.modRevision ?? 0,
        lease: 0n,
        value: new Uint8Array(0),
      },
    ],
    success: [
      value === null
        ? { type: 'delete', request: { range: { start: key }, prevKv: false } }
        : { type: 'put', request: putRequest(key, value, lease) },
    ],
    failure: [],
  };
  const { succeeded, revision } = await to.kv.txn(request);
  if (!succeeded || to.process.dead) return;
  checkAcknowledged(client, to, revision, [{ key, value, lease }]);
  check(
    node.history.changesOf(revision).length === 1,
    () => `${node.name} does not show the write of ${key} at revision ${revision}`,
  );
}

export async function deleteRange(client: ClientSession, to: RequestTarget): Promise<void> {
  const range = randomRange(client.random);
  const { revision, deleted, prevKvs } = await to.kv.deleteRange({ range, prevKv: true });
  if (to.process.dead) return;
  const { history, name } = to.node;
  const keys = history.keysIn(range, deleted > 0 ? revision - 1 : revision);
  const answered = prevKvs.map((kv) => kv.key);
  check(
    keys.join() === answered.join() && deleted === keys.length,
    () => `${name} deleted ${answered.join()} at revision ${revision}; expected: ${keys.join()}`,
  );
  for (const kv of prevKvs)
    check(
      sameVersion(kv, history.at(kv.key, revision - 1)),
      () => `${name}: the previous value in the response to a deletion of ${kv.key} at ${revision} is wrong`,
    );
  if (deleted > 0)
    checkAcknowledged(
      client,
      to,
      revision,
      keys.map((key) => ({ key, value: null, lease: 0n })),
    );
}

export async function txn(client: ClientSession, to: RequestTarget): Promise<void> {
  const { history, name } = to.node;
  const request = randomTxn(
    client.random,
    history,
    () => client.uniqueValue(),
    () => client.randomLease(),
  );
  const result = await to.kv.txn(request);
  if (to.process.dead) return;
  const committed = to.process.observer!.expected.has(result.revision);
  const writes = expectedWrites(history, request, result);
  if (writes.length > 0) {
    check(committed, () => `${name}: a transaction wrote at ${result.revision}, which has no record`);
    checkAcknowledged(client, to, result.revision, writes);
  }
  client.cluster.counters.add('check txn');
}

/** None with earlier releases, which replicate the local keys of a lease when it ends. */
const anyLease = ({ cluster }: ClientSession): bigint =>
  cluster.mixesReleases ? 0n : ([...cluster.leaseModel.leases.keys()].at(-1) ?? 0n);

/** Writes a key that is not replicated. One of them has a lease, like the address of a kube-apiserver. */
export async function putLocal(client: ClientSession, to: RequestTarget): Promise<void> {
  const { cluster } = client;
  if (cluster.options.localKeys.length === 0) return;
  const key = client.random.pick(LOCAL_KEYS);
  const deletes = client.random.chance(0.25);
  const value = client.uniqueValue();
  const { revision } = deletes
    ? await to.kv.deleteRange({ range: { start: key }, prevKv: false })
    : await to.kv.put(putRequest(key, value, key === 'j1' ? anyLease(client) : 0n));
  if (to.process.dead) return;
  const seen = to.node.history.at(key, revision);
  check(
    deletes ? seen === null : seen?.value?.equals(value) === true,
    () => `${to.node.name} does not show the write of the local key ${key} at revision ${revision}`,
  );
  for (const other of cluster.reachable) {
    if (other !== to.node)
      check(
        other.history.at(key, Infinity)?.value?.equals(value) !== true,
        () => `${other.name} shows ${key}, which is a local key of ${to.node.name}`,
      );
  }
  cluster.counters.add('check local key');
}
