/** Requests that read, and compactions. Each response is compared with the replica's history. */
import { Code, errClientMemory, EtcdError } from '../../../base/errors.ts';
import { counterLimit } from '../../../replication/commit/counter-limit.ts';
import type { RangeRequest, RangeResult } from '../../../kv/txn/types.ts';
import { CONNECTION_RESET } from '../api/connection.ts';
import { sameVersion } from '../checks/history.ts';
import { check } from '../checks/violation.ts';
import { expectWritesOfPeers } from './linearizable.ts';
import { KEYS, randomRange, rangeRequest } from './requests.ts';
import type { ClientSession, RequestTarget } from './session.ts';

const DAY_MS = 86_400_000;
const COMPACTED = 'etcdserver: mvcc: required revision has been compacted';
const FUTURE = 'etcdserver: mvcc: required revision is a future revision';

export async function range(client: ClientSession, to: RequestTarget): Promise<void> {
  const request = rangeRequest(randomRange(client.random), 0, client.random.below(4));
  const { visible } = to.node.history;
  const checkWritesOfPeers = expectWritesOfPeers(client, to);
  const result = await to.kv.read(request);
  if (to.process.dead) return;
  const { revision } = result;
  check(
    revision >= visible,
    () => `${to.node.name} read at revision ${revision}, but had shown ${visible} before`,
  );
  checkRange(client, to, { ...request, revision }, result);
  checkWritesOfPeers();
  client.saw(to.node, revision);
}

export async function rangeAtRevision(client: ClientSession, to: RequestTarget): Promise<void> {
  const { history, name } = to.node;
  const { changes } = history;
  const { random } = client;
  if (changes.length === 0) return;
  const revision = random.chance(0.7) ? random.pick(changes).after.revision : history.visible;
  const compacted = to.store.keyspace.compactedRevision;
  const request = rangeRequest(randomRange(random), revision, random.below(4));
  try {
    const result = await to.kv.read(request);
    if (to.process.dead) return;
    checkRange(client, to, request, result);
    check(
      revision >= compacted,
      () => `${name} answered a read at revision ${revision}, though it has compacted ${compacted}`,
    );
  } catch (error) {
    if (!isAnswer(error)) throw error;
    check(
      error.message === COMPACTED && (revision < compacted || revision < to.store.replica.revisions.floor),
      () => `${name} refused a read at revision ${revision} (compacted: ${compacted}): ${error.message}`,
    );
  }
}

function checkRange(
  client: ClientSession,
  to: RequestTarget,
  request: RangeRequest,
  { kvs, count }: RangeResult,
): void {
  const { history, name } = to.node;
  const { revision } = request;
  const keys = history.keysIn(request.range, revision);
  check(
    count === keys.length,
    () => `${name} counts ${count} keys in a range at revision ${revision}; expected: ${keys.length}`,
  );
  const expected = (request.limit > 0 ? keys.slice(0, request.limit) : keys).join();
  const read = kvs.map((kv) => kv.key).join();
  check(
    read === expected,
    () => `${name} returns the keys ${read} of a range at revision ${revision}; expected: ${expected}`,
  );
  for (const kv of kvs)
    check(
      sameVersion(kv, history.at(kv.key, revision)),
      () => `${name} returns another version of ${kv.key} at revision ${revision} than it has shown before`,
    );
  client.cluster.counters.add('check read');
}

/** Whether the replica has answered the request with an error, and not merely refused to serve it. */
const isAnswer = (error: unknown): error is EtcdError =>
  error instanceof EtcdError &&
  error.message !== errClientMemory().message &&
  error.message !== CONNECTION_RESET;

/** Whether a revision is above the speed limit of a replica, which then refuses it without moving. */
const isTooHigh = ({ store }: RequestTarget, revision: number): boolean =>
  revision / 512 + 1 > store.replica.counterLimit.clientLimit;

/** Reads at a revision of another replica, as a client does that has moved to this one. */
export async function rangeAtForeignRevision(client: ClientSession, to: RequestTarget): Promise<void> {
  const others = client.revisions.filter((seen) => seen.node !== to.node);
  if (others.length === 0) return;
  const { node, revision } = client.random.pick(others);
  if (!to.node.knows(node)) return;
  const foreign = `revision ${revision} of ${node.name}`;
  const tooHigh = isTooHigh(to, revision);
  try {
    await to.kv.read(rangeRequest({ start: KEYS[0]! }, revision));
  } catch (error) {
    if (!isAnswer(error)) throw error;
    check(
      error.message === COMPACTED || (tooHigh && error.code === Code.UNAVAILABLE),
      () => `${to.node.name} answered a read at ${foreign} with another error: ${error.message}`,
    );
    if (to.process.dead || error.message !== COMPACTED) return;
    check(
      to.store.keyspace.visibleRevision > revision,
      () => `${to.node.name} answered a read at ${foreign} before its own revision was higher`,
    );
    client.cluster.counters.add('check foreign revision');
    return;
  }
  check(false, () => `${to.node.name} answered a read at ${foreign}; expected: ${COMPACTED}`);
}

/**
 * Reads at a revision that the client has made up. However often it does that, the counter must not run away
 * from the speed limit.
 */
export async function rangeAtInventedRevision(client: ClientSession, to: RequestTarget): Promise<void> {
  const { random } = client;
  const { replica, keyspace } = to.store;
  const counter = random.chance(0.7)
    ? Math.max(0, replica.highestCounter + random.below(2_000) - 1_000)
    : Math.floor(2 ** (random.float() * 44));
  const revision = counter * 512 + random.below(18);
  // Clocks differ by some hours.
  const limit = Math.max(counterLimit(client.cluster.clock.wallMs() + 5 * DAY_MS), replica.highestCounter);
  try {
    await to.kv.read(rangeRequest({ start: KEYS[0]! }, revision));
  } catch (error) {
    if (!isAnswer(error)) throw error;
    if (to.process.dead) return;
    check(
      error.message !== COMPACTED || keyspace.visibleRevision >= revision,
      () => `${to.node.name} answered a read at invented revision ${revision} before its own was higher`,
    );
  }
  check(
    replica.revisions.counter <= limit + 1_000,
    () => `a client raised the counter of ${to.node.name} to ${replica.revisions.counter}, above ${limit}`,
  );
  client.cluster.counters.add('check invented revision');
}

export async function compact(client: ClientSession, to: RequestTarget): Promise<void> {
  const { history, name } = to.node;
  const { changes } = history;
  if (changes.length === 0) return;
  const { random } = client;
  const revision = changes[Math.floor(changes.length * (0.3 + 0.6 * random.float()))]!.after.revision;
  try {
    await to.kv.compact(revision, random.chance(0.5));
  } catch (error) {
    if (!(error instanceof EtcdError) || to.process.dead) throw error;
    check(
      error.message !== FUTURE,
      () => `${name} refused to compact revision ${revision}, though ${history.visible} is visible`,
    );
    throw error;
  }
  if (!to.process.dead)
    check(
      to.store.keyspace.compactedRevision >= revision,
      () => `${name} answered a compaction of revision ${revision} without compacting it`,
    );
}
