/** The CRD: what the apiserver refuses, accepts and prunes. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { loadAll } from 'js-yaml';
import { API_VERSION, KIND, customResourceDefinition } from '../../../operator/resource/edgestore.ts';
import type { KubeApi, KubeObject } from '../../kubernetes/kube-api.ts';
import { ROOT } from '../../support/edgestore.ts';
import { step } from '../../support/steps.ts';
import { until } from '../../support/until.ts';
import { EdgeStores } from './edge-stores.ts';
import { accepted, refusals } from './refusals.ts';

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

interface Schema {
  readonly properties: Readonly<Record<string, Schema>>;
  default: unknown;
}

/** The CRD as it was when clients used plain HTTP by default, and there was no NetworkPolicy. */
function withEarlierDefaults(): object {
  const crd = structuredClone(customResourceDefinition()) as {
    spec: { versions: { schema: { openAPIV3Schema: Schema } }[] };
  };
  const at = (...path: readonly string[]): Schema => {
    let schema = crd.spec.versions[0]?.schema.openAPIV3Schema;
    for (const name of path) schema = schema?.properties[name];
    assert.ok(schema !== undefined, `the CRD has no field ${path.join('.')}`);
    return schema;
  };
  const client = { source: 'None', clientCertAuth: false };
  const networkPolicy = { enabled: false };
  const tls = { client, peer: { source: 'SelfSigned' } };
  // The default of an object contains those of its fields.
  at('spec').default = { ...(at('spec').default as object), tls, networkPolicy };
  at('spec', 'tls').default = tls;
  at('spec', 'tls', 'client').default = client;
  at('spec', 'tls', 'client', 'source').default = client.source;
  at('spec', 'networkPolicy').default = networkPolicy;
  at('spec', 'networkPolicy', 'enabled').default = false;
  return crd;
}

export async function crdSteps(api: KubeApi): Promise<void> {
  const stores = new EdgeStores(api, 'rules');

  await step('the apiserver accepts the CRD with a structural schema', async () => {
    await api.create(CRDS, withEarlierDefaults());
    await until('the CRD is established', 30, async () => {
      const { status } = (await api.get(`${CRDS}/edgestores.edgestore.dev`)) as {
        status?: { conditions?: { type: string; status: string; message: string }[] };
      };
      const conditions = (status?.conditions ?? []).filter((condition) => condition.status === 'True');
      const problem = conditions.find(({ type }) => type === 'NonStructuralSchema');
      assert.equal(problem, undefined, problem?.message ?? '');
      return (
        conditions.some(({ type }) => type === 'Established') &&
        (await api.list(stores.path).then(
          () => true,
          () => false,
        ))
      );
    });
  });

  await stores.createNamespace();
  await step('an EdgeStore keeps the defaults of the version that it was created with', async () => {
    const transport = async (name: string): Promise<string> => {
      const { spec } = (await stores.get(name)) as unknown as {
        spec: { tls: { client: { source: string } }; networkPolicy: { enabled: boolean } };
      };
      return `${spec.tls.client.source} ${spec.networkPolicy.enabled}`;
    };
    const create = (name: string): Promise<unknown> =>
      api.create(stores.path, { apiVersion: API_VERSION, kind: KIND, metadata: { name }, spec: {} });
    await create('earlier');
    await api.patch(`${CRDS}/edgestores.edgestore.dev`, customResourceDefinition());
    await until('new EdgeStores have the new defaults', 30, async () => {
      const name = `later-${Date.now()}`;
      await create(name);
      return (await transport(name)) === 'SelfSigned true';
    });
    await stores.patch('earlier', { spec: { replicas: 2 } });
    const kept = await transport('earlier');
    assert.equal(kept, 'None false', `the defaults have changed to ${kept}`);
  });
  for (const [i, { name, before, spec, metadata, error }] of refusals.entries()) {
    await step(`refused: ${name}`, async () => {
      const store = `refused-${i}`;
      const request =
        before === undefined
          ? stores.create(store, spec, metadata)
          : stores.create(store, before).then(() => stores.patch(store, { spec }));
      const answer = await request.then(
        () => 'it was accepted',
        (refusal: Error) => refusal.message,
      );
      assert.ok(answer.includes(error), `expected the error "${error}", got: ${answer}`);
    });
  }
  for (const [i, { name, before, spec }] of accepted.entries()) {
    await step(`accepted: ${name}`, async () => {
      const store = `accepted-${i}`;
      await stores.create(store, before ?? spec);
      if (before !== undefined) await stores.patch(store, { spec });
    });
  }
  for (const file of readdirSync(`${ROOT}/crds/samples`)) {
    await step(`accepted: the sample ${file}`, async () => {
      for (const sample of loadAll(readFileSync(`${ROOT}/crds/samples/${file}`, 'utf8')) as KubeObject[]) {
        const path = stores.path.replace(/edgestores$/, `${String(sample.kind).toLowerCase()}s`);
        const created = (await api.create(`${path}?fieldValidation=Strict`, sample)) as KubeObject;
        assert.equal(created.metadata.name, sample.metadata.name, JSON.stringify(created));
        await api.remove(`${path}/${created.metadata.name}`);
      }
    });
  }

  await step('unknown fields are removed', async () => {
    await stores.create('unknown', { replicas: 1, shards: 9, storage: { disks: 3 } });
    const { spec } = (await stores.get('unknown')) as unknown as {
      spec: { shards?: number; storage: { disks?: number; size: string } };
    };
    assert.ok(
      spec.shards === undefined && spec.storage.disks === undefined && spec.storage.size === '1Gi',
      `the stored specification is ${JSON.stringify(spec)}`,
    );
  });

  await step('/scale has the number of replicas before the operator has seen the EdgeStore', async () => {
    const scale = (await api.get(`${stores.path}/unknown/scale`)) as { spec: { replicas: number } };
    assert.equal(scale.spec.replicas, 1, `expected 1 replica: ${JSON.stringify(scale)}`);
  });
  await api.remove(stores.path);
}
