/** Kubernetes' own controller rewrites all objects of a custom resource: from v1 in JSON to v2 in CBOR. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseExposition } from '../../../datastore/cli/exposition.ts';
import { decode } from '../../../datastore/merge/codec/codec.ts';
import { nodeAt } from '../../../datastore/merge/tree.ts';
import { fetch } from '../../support/fetch.ts';
import { until } from '../../support/until.ts';
import type { Cell, Cells } from '../cells.ts';
import { definition } from '../merge/custom.ts';
import { inParallel } from '../merge/pairs.ts';

const GROUP = 'migration.example.test';
const NAME = `recipes.${GROUP}`;
const PREFIX = `/registry/${GROUP}/`;
const OBJECTS = `/apis/${GROUP}/v1/namespaces/default/recipes`;
const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const MIGRATIONS = '/apis/storagemigration.k8s.io/v1/storageversionmigrations';
/** A cell that is cut off during the migration edits every such object. */
const EDIT_EVERY = 20;
/** Replicas that answered writes with writes would do so within this time. */
const QUIET_MS = 15_000;

const versions = (storage: string): object[] =>
  ['v1', 'v2'].map((name) => ({ ...definition.spec.versions[0], name, storage: name === storage }));

async function metric({ store }: Cell, name: string, labels: Record<string, string> = {}): Promise<number> {
  return parseExposition(await (await fetch(`${store.endpoint}/metrics`)).text())
    .filter(
      (series) =>
        series.name === name && Object.entries(labels).every(([key, value]) => series.labels[key] === value),
    )
    .reduce((sum, { value }) => sum + value, 0);
}

/** The objects at a replica. The version of a key counts the events that its watchers get. */
async function objectsAt({ store }: Cell): Promise<{ value: Buffer; version: number }[]> {
  const body = JSON.stringify({ key: btoa(PREFIX), range_end: btoa(`${PREFIX}~`) });
  const response = await fetch(`${store.endpoint}/v3/kv/range`, { method: 'POST', body });
  const { kvs } = (await response.json()) as { kvs: { value: string; version: string }[] };
  return kvs.map(({ value, version }) => ({ value: Buffer.from(value, 'base64'), version: Number(version) }));
}

async function prepare(cells: Cells, numbers: readonly number[]): Promise<void> {
  const { api } = cells.cells.at(-1)!;
  await api.create(DEFINITIONS, {
    ...definition,
    metadata: { name: NAME },
    spec: { ...definition.spec, group: GROUP, versions: versions('v1') },
  });
  await until('the resource is served', 60, () => api.list(OBJECTS).then(() => true));
  await inParallel(numbers, (n) =>
    api.create(OBJECTS, {
      apiVersion: `${GROUP}/v1`,
      kind: 'Recipe',
      metadata: { name: `r${n}` },
      spec: { n, text: 'x'.repeat(500) },
    }),
  );
  await api.patch(`${DEFINITIONS}/${NAME}`, { spec: { versions: versions('v2') } });
  for (const prefix of [PREFIX, '/registry/apiextensions.k8s.io/']) await cells.converged(prefix, 120);
  for (const cell of cells.cells)
    await until('the resource is served', 120, () => cell.api.list(`${OBJECTS}?limit=1`).then(() => true));
}

/**
 * The controllers of cell a migrate. For the first part of that time the links are cut, and cell b edits
 * some of the objects.
 */
export async function migrate(cells: Cells, count: number): Promise<string> {
  const { a, b } = cells;
  const numbers = Array.from({ length: count }, (_, n) => n);
  const edited = numbers.filter((n) => n % EDIT_EVERY === 0);
  const total = async (name: string): Promise<number> =>
    (await Promise.all(cells.cells.map((cell) => metric(cell, name)))).reduce((sum, value) => sum + value);
  const growthOf = async (name: string): Promise<() => Promise<number>> => {
    const before = await total(name);
    return async () => (await total(name)) - before;
  };
  await prepare(cells, numbers);
  a.plane.startControllers();
  const sentBytes = await growthOf('etcd_network_peer_sent_bytes_total');
  const fullSyncs = await growthOf('edgestore_full_syncs_total');
  const cpuSeconds = await growthOf('process_cpu_seconds_total');

  cells.cut();
  await inParallel(edited, (n) => b.api.patch(`${OBJECTS}/r${n}`, { spec: { edited: true } }));
  const written = await growthOf('etcd_mvcc_put_total');
  await a.api.create(MIGRATIONS, {
    apiVersion: 'storagemigration.k8s.io/v1',
    kind: 'StorageVersionMigration',
    metadata: { name: 'recipes' },
    spec: { resource: { group: GROUP, resource: 'recipes' } },
  });
  await until('a quarter is migrated', 600, async () => (await sleep(1_000), (await written()) > count / 4));
  cells.heal();
  await until('the migration has succeeded', 900, async () => {
    await sleep(1_000);
    const { status } = (await a.api.get(`${MIGRATIONS}/recipes`)) as {
      status: { conditions?: { type: string; status: string }[] };
    };
    return status.conditions?.some((each) => each.type === 'Succeeded' && each.status === 'True') === true;
  });
  await cells.converged(PREFIX, 120);
  await sleep(QUIET_MS);

  const [sent, cpu] = [await sentBytes(), await cpuSeconds()];
  const events: number[] = [];
  let bytes = 0;
  for (const cell of cells.cells) {
    const found = await objectsAt(cell);
    const objects = found.map(({ value }) => decode(value));
    const migrated = objects.filter(
      (object) => object?.format === 'cbor' && object.apiVersion === `${GROUP}/v2`,
    );
    assert.equal(migrated.length, count, `cell ${cell.name} has ${migrated.length} migrated objects`);
    const kept = objects.filter((object) => nodeAt(object?.tree, 'spec', 'edited') !== undefined);
    assert.equal(
      kept.length,
      edited.length,
      `cell ${cell.name} has ${kept.length} of ${edited.length} edits`,
    );
    events.push(found.reduce((sum, { version }) => sum + version - 1, 0));
    bytes = found.reduce((sum, { value }) => sum + value.length, 0);
  }
  const needed = bytes * (cells.cells.length - 1);
  const summary =
    `${count} objects, ${edited.length} edits; events at the replicas: ${events.join(', ')}; ` +
    `${sent} bytes sent for ${needed} bytes of values; ${cpu.toFixed(1)} s of CPU at all replicas`;
  assert.ok(Math.max(...events) <= count + edited.length, `more than one event for each write: ${summary}`);
  assert.ok(sent > 0 && sent < 2 * needed, `objects were sent repeatedly: ${summary}`);
  assert.equal(await fullSyncs(), 0, 'a replica has copied the whole store');
  return summary;
}

/** Restarts the apiserver, so that it fills its caches again. */
export async function checkRangeStream(cell: Cell, count: number): Promise<string> {
  const streams = (): Promise<number> =>
    metric(cell, 'grpc_server_handled_total', { grpc_method: 'RangeStream', grpc_code: 'OK' });
  await cell.plane.moveTo(cell.store.endpoint);
  const before = await streams();
  await until(
    'the cache has all objects',
    120,
    async () => (await cell.api.list(`${OBJECTS}?resourceVersion=0`)).items.length === count,
  );
  assert.ok((await streams()) > before, 'the apiserver has not used RangeStream');
  return `${await streams()} streams`;
}
