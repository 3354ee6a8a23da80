/** The Service NAME-primary while its replica goes away. The EdgeStore has three replicas and no TLS. */
import assert from 'node:assert/strict';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { until } from '../../support/until.ts';
import { podOf } from '../cases/case.ts';
import { processesOf } from '../cases/disruptions.ts';
import { SYSTEM } from '../install.ts';
import { ordinal, type DeployedStore } from '../store.ts';
import { Counter, Locks } from '../traffic/contenders.ts';
import { Watcher } from '../traffic/watcher.ts';

const primaryOf = (store: DeployedStore, except?: string): Promise<string> =>
  until(`the status names a primary${except === undefined ? '' : ` other than ${except}`}`, 120, async () => {
    const primary = (await store.get()).status?.primary;
    return primary === except ? undefined : primary;
  });

/** Whether the replica that answers a client is the one that the status names. */
async function isAtPrimary(store: DeployedStore, client: Rpc): Promise<boolean> {
  const { status } = await store.get();
  const named = status?.replicaStatus?.find(({ name }) => name === status.primary);
  return (await client.range('a', '')).header?.member_id.toString(16) === named?.memberId;
}

async function evict({ cluster, namespace }: DeployedStore, pod: string): Promise<void> {
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: pod, namespace } };
  await until(`the disruption budget allows the eviction of ${pod}`, 60, () =>
    cluster.api.create(`/api/v1/namespaces/${namespace}/pods/${pod}/eviction`, eviction).then(() => true),
  );
}

/**
 * Moves the primary in each planned way, while clients compete through the Service.
 * @param image another image to upgrade to
 * @param directory a path that does not exist
 */
export async function plannedMoves(store: DeployedStore, image: string, directory: string): Promise<string> {
  const isGroup = (await store.settled(120)).status?.group !== undefined;
  const url = await store.clientUrl(`${store.name}-${isGroup ? 'client' : 'primary'}`);
  const prefix = `/counter/${image}/`;
  const watchers = Array.from({ length: isGroup ? 3 : 0 }, () => new Watcher(() => url, prefix));
  const primaries = [await primaryOf(store)];
  const eventsBefore = (await store.events()).length;
  const locks = await Locks.start(url, directory, 2);
  const counter = new Counter(url, prefix, 4);
  const progress = async (): Promise<void> => {
    const [increments, turns] = [counter.acknowledged.length, locks.turns];
    await until('the clients make progress', 60, () =>
      Promise.resolve(counter.acknowledged.length > increments + 20 && locks.turns > turns + 1),
    ).catch((error: unknown) => {
      throw new Error(
        `${String(error)}; ${counter.acknowledged.length - increments} increments (${counter.lastError}), ` +
          `${locks.turns - turns} turns (${locks.lastError})`,
      );
    });
  };
  const moved = async (): Promise<void> => {
    primaries.push(await primaryOf(store, primaries.at(-1)));
    await progress();
  };
  try {
    await progress();
    await store.neverDegraded(async () => {
      await store.patch({ image });
      await moved();
      assert.equal((await store.settled(180)).status?.image, image);
    });
    await store.ready(3, 180);
    primaries.push(await primaryOf(store));
    // The first replica is never removed.
    if (ordinal(primaries.at(-1)!) === 0) {
      await evict(store, primaries.at(-1)!);
      await moved();
    }
    await store.scale(1);
    await moved();
    await store.ready(1, 180);
    // The primary may first have moved to the replica that was removed next.
    if (ordinal(primaries.at(-1)!) !== 0) await moved();
    await store.scale(3);
    await store.ready(3, 180);
    await progress();
    const afterScaleOut = await primaryOf(store);
    assert.equal(afterScaleOut, primaries.at(-1), `scaling out has moved the primary to ${afterScaleOut}`);
    await evict(store, afterScaleOut);
    await moved();
    await store.ready(3, 180);
    await progress();
    await counter.stop();
    await counter.check(store);
    await locks.check(store);
    const keys = await store.converged(prefix, 60);
    for (const watcher of watchers) await watcher.checkUnbroken(keys);
  } finally {
    await Promise.all([counter, locks, ...watchers].map((client) => client.stop()));
  }
  const warnings = (await store.events())
    .slice(eventsBefore)
    .filter((event) => /^(PrimaryFailedOver|LostCompareAndSwap|GroupSplit):/.test(event));
  assert.equal(warnings.length, 0, warnings.join('\n'));
  return (
    `${counter.acknowledged.length} increments and ${locks.turns} turns at the lock, at ` +
    `${primaries.filter((name, i) => name !== primaries[i - 1]).join(', ')}; the longest pause was ` +
    `${(counter.longestPauseMs / 1000).toFixed(1)} s`
  );
}

/** Sets or removes `spec.group` while clients of the Service increment a counter. */
export async function changeGroup(store: DeployedStore, group: string | null): Promise<string> {
  const counter = new Counter(await store.clientUrl(`${store.name}-primary`), `/group-${group}/`, 4);
  const progress = (from = counter.acknowledged.length): Promise<boolean> =>
    until('the clients make progress', 60, () => counter.acknowledged.length > from + 20);
  try {
    await progress();
    if (group === null && (await store.get()).status?.groupKind === 'Quorum') {
      await assert.rejects(store.patch({ group, withoutQuorum: null }), /first set spec.withoutQuorum/);
      await store.patch({ withoutQuorum: 'continue' });
      assert.equal((await store.settled(300)).status?.groupKind, 'Merging');
    }
    await store.patch({ group, withoutQuorum: null });
    assert.equal((await store.settled(300)).status?.group, group ?? undefined);
    await progress();
  } finally {
    await counter.stop();
  }
  await counter.check(store);
  return `${counter.acknowledged.length} increments; the longest pause was ${counter.longestPauseMs.toFixed(0)} ms`;
}

/** Ends the operator while the Service leads nowhere. Its successor must finish or cancel the move. */
export async function interruptedMove(store: DeployedStore): Promise<string> {
  const { cluster } = store;
  const counter = new Counter(await store.clientUrl(`${store.name}-primary`), '/interrupted/', 4);
  try {
    await evict(store, await primaryOf(store));
    await until('the move has begun', 60, async () => (await store.get()).status?.primary === undefined, 20);
    await cluster.kubectl(['delete', 'pod', '-n', SYSTEM, '-l', 'app.kubernetes.io/component=operator']);
    await primaryOf(store);
    await store.ready(3, 180);
    const increments = counter.acknowledged.length;
    await until('the clients make progress', 60, () =>
      Promise.resolve(counter.acknowledged.length > increments + 20),
    );
  } finally {
    await counter.stop();
  }
  await counter.check(store);
  return `${counter.acknowledged.length} increments`;
}

/** Freezes the primary, whose clients keep their connections, until another replica has taken its place. */
export async function failover(store: DeployedStore): Promise<string> {
  const old = await primaryOf(store);
  const url = await store.clientUrl(`${store.name}-primary`);
  const [oldClient, newClient] = [new Rpc(url), new Rpc(url)];
  const processes = processesOf(String((await podOf(store, ordinal(old))).metadata.uid));
  const from = performance.now();
  try {
    await until('a client reaches the primary', 60, () => isAtPrimary(store, oldClient));
    for (const pid of processes) process.kill(pid, 'SIGSTOP');
    try {
      await primaryOf(store, old);
      await until('a new client reaches the new primary', 60, () => isAtPrimary(store, newClient));
    } finally {
      for (const pid of processes) process.kill(pid, 'SIGCONT');
    }
    const seconds = (performance.now() - from) / 1000;
    await until('the old client has moved, too', 60, () => isAtPrimary(store, oldClient));
    const { status } = await podOf(store, ordinal(old));
    assert.equal(status.containerStatuses?.[0]?.restartCount, 0, 'a restart has closed the connection');
    const events = await store.events();
    assert.ok(
      events.some((event) => event.startsWith('PrimaryFailedOver:')),
      events.join('\n'),
    );
    await store.ready(3, 180);
    return `failed over after ${seconds.toFixed(0)} s`;
  } finally {
    oldClient.close();
    newClient.close();
  }
}
