/** A real kube-apiserver starts on, and lists, whatever a gateway admits of damaged objects. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { hubApiserverFlags, hubEgressConfiguration } from '../../datastore/fleet/hub/apiserver-flags.ts';
import { admit } from '../../datastore/fleet/gateway/admission.ts';
import { hubPathOf, toHub } from '../../datastore/fleet/objects/names.ts';
import { DEFINITIONS, pathOf, type StoredKind } from '../../datastore/fleet/objects/scope.ts';
import { encode } from '../../datastore/merge/codec/codec.ts';
import { mutants, poisons, sampleOf } from '../../datastore/testing/fleet/corpus.ts';
import { SimRandom } from '../../datastore/testing/sim-random.ts';
import { ControlPlane } from '../kubernetes/control-plane.ts';
import { etcdCluster } from '../support/etcd.ts';
import { fetch } from '../support/fetch.ts';
import { step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';

const TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io';
const PLURALS = new Map([
  ['minions', 'nodes'],
  ['controllers', 'replicationcontrollers'],
  ['ingress', 'ingresses'],
  ['services/specs', 'services'],
]);

const urlsOf = ({ name, apiVersions }: StoredKind): string[] =>
  apiVersions.map(
    (version) =>
      `/${version === 'v1' ? 'api' : 'apis'}/${version}/${PLURALS.get(name) ?? name.split('/').at(-1)}`,
  );

await using dir = TempDir.create('fleet-lists');
await using store = await etcdCluster({ dir });
await store.start();

async function put(values: (readonly [path: string, value: Uint8Array])[]): Promise<void> {
  while (values.length > 0) {
    const success = values.splice(0, 32).map(([path, value]) => ({
      request_put: { key: btoa(`/registry/${path}`), value: Buffer.from(value).toString('base64') },
    }));
    const response = await fetch(`${store.endpoints[0]}/v3/kv/txn`, {
      method: 'POST',
      body: JSON.stringify({ success }),
    });
    assert.equal(response.status, 200, await response.text());
  }
}

const counts = new Map<StoredKind, number>();
await step('the gateway admits some damaged objects', async () => {
  const all = mutants(new SimRandom(1)).filter(({ resource }) => resource.kind !== 'Wide');
  const admitted = all.flatMap(({ resource, path, value }) => {
    const object = admit(resource, path, value);
    if (typeof object === 'string') return [];
    counts.set(resource, (counts.get(resource) ?? 0) + 1);
    return [[pathOf(hubPathOf('berlin', path)), encode(toHub('berlin', path, object))] as const];
  });
  assert.ok(admitted.length > 1_000);
  const { path, value } = sampleOf('CustomResourceDefinition');
  await put([[`${DEFINITIONS}/${path.name}`, value], ...admitted]);
  return `${admitted.length} of ${all.length}`;
});

writeFileSync(dir.join('egress.yaml'), hubEgressConfiguration);
await using plane = await ControlPlane.create({
  dir,
  name: 'hub',
  etcd: store.endpoints[0]!,
  apiserverOnly: true,
  apiserverFlags: hubApiserverFlags(dir.join('egress.yaml')),
});
await step('kube-apiserver starts on them', async () => `${await plane.start()} s`);

for (const [resource, count] of counts)
  await step(`it lists all ${count} of the kind ${resource.kind}, also as a table`, async () => {
    for (const url of urlsOf(resource)) {
      const { items } = await until(url, 10, () => plane.api.list(url));
      assert.equal(
        items.filter(({ metadata }) => `${metadata.namespace}${metadata.name}`.includes('berlin--')).length,
        count,
      );
      const table = JSON.parse((await plane.api.bytes('GET', url, TABLE)).toString()) as { rows: unknown[] };
      assert.ok(table.rows.length >= count);
    }
  });

for (const [{ resource, path, object }] of poisons)
  await step(`a refused ${resource.kind} would have broken its list`, async () => {
    await put([[pathOf(hubPathOf('berlin', path)), encode(toHub('berlin', path, object))]]);
    await assert.rejects(plane.api.bytes('GET', urlsOf(resource).at(-1)!, TABLE));
  });
