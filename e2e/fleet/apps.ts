/**
 * Helm and kubectl at the hub deliver an unchanged chart to a site with a real control plane.
 *
 *   node e2e/fleet/apps.ts
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { SimulatedNode } from '../../datastore/cli/fleet/simulated-node.ts';
import { ControlPlane } from '../kubernetes/control-plane.ts';
import { output } from '../support/output.ts';
import { step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { tool } from '../tools/tools.ts';
import { fleet, Hub, kubectl } from './hub.ts';
import { PATIENCE_SECONDS, SiteStore } from './site.ts';

const CHART = `${import.meta.dirname}/apps-chart`;
const GROUPS = ['system:masters', 'edgestore:share'];
const WAIT = ['--wait', `--timeout=${PATIENCE_SECONDS}s`];

await using dir = TempDir.create('fleet-apps');
await using hub = await Hub.start(dir);
await using store = await SiteStore.start(hub, [`--fleet-kubeconfig=${dir.join('a', 'kubeconfig')}`]);
const alone = ['--leader-elect=false'];
await using plane = await ControlPlane.create({
  dir,
  name: 'a',
  etcd: store.replica.endpoint,
  controllerFlags: alone,
  schedulerFlags: alone,
  kwok: false,
});
await Promise.all([hub.plane.start(PATIENCE_SECONDS), plane.start(PATIENCE_SECONDS), store.join(hub, 'a')]);
const node = new SimulatedNode(dir.join('a', 'kubeconfig'));
// Nobody asks for logs, so the node needs no certificate.
await node.run({ certPem: '', keyPem: '' });

/** Each takes the words of a command line. */
const atSite = (line: string, ...more: string[]): Promise<string> =>
  kubectl(dir, 'a', [...line.split(' '), ...more]);
const atHub = (line: string, ...more: string[]): Promise<string> => hub.kubectl(...line.split(' '), ...more);
const sharing = (line: string, ...more: string[]): Promise<string> =>
  atHub(line, ...more, '--as=admin', ...GROUPS.map((group) => `--as-group=${group}`));
const helm = (...args: string[]): Promise<string> =>
  output(tool('helm'), [
    ...args,
    '--namespace=shop',
    `--kubeconfig=${dir.join('hub', 'kubeconfig')}`,
    '--kube-as-user=admin',
    ...GROUPS.map((group) => `--kube-as-group=${group}`),
  ]);

const eventually = (what: string, check: () => Promise<unknown>): Promise<unknown> =>
  until(what, PATIENCE_SECONDS, () => check().then(() => true), 250);
const running = (): Promise<string> =>
  atSite(
    '-n shop get deployment till',
    '-o=jsonpath={..image} {.status.updatedReplicas}/{.status.replicas} {.status.availableReplicas}',
  );

await step(
  'helm install --wait runs its hook once, and gives the site what a direct install would',
  async () => {
    await helm('install', 'till', CHART, '--create-namespace', ...WAIT);
    assert.equal(await running(), 'till:1 1/1 1');
    assert.match(
      await fleet(hub.etcd, 'rollout', 'shop', '--timeout=3m'),
      /1 ready\n\nThe rollout of shop is complete/,
    );
    // It fails if applying the manifest at the site would change or create anything.
    const manifest = (await helm('get', 'manifest', 'till')).replace(
      /^metadata:\n {2}name: \w+\n(?! {2}namespace)/gm,
      '$&  namespace: shop\n',
    );
    writeFileSync(dir.join('manifest.yaml'), manifest);
    assert.equal(await atSite('diff --server-side --force-conflicts -f', dir.join('manifest.yaml')), '');
    assert.equal(await atSite('-n shop get secrets,jobs -o name'), 'secret/bank\n');
    const runs =
      '-n shop get events -o name --field-selector=involvedObject.name=migrate,reason=SuccessfulCreate';
    await eventually('the hook has run once', async () => assert.match(await atSite(runs), /^\S+\n$/));
    assert.match(await helm('test', 'till'), /Phase: +Succeeded/);
  },
);

await step("the chart's webhook, APIService and rights act at the site, and not at the hub", async () => {
  const ingress = '-n shop create ingress web --rule=shop.example/=web:80 --dry-run=server';
  await assert.rejects(atSite(ingress), /failed calling webhook "till.example.com"/);
  await atHub(ingress);
  const backend = 'get apiservice v1.sales.example.com -o=jsonpath={.spec.service.name}';
  assert.deepEqual([await atSite(backend), await atHub(backend)], ['absent', '']);
  const secrets = 'get secrets -A --as=system:serviceaccount:shop:till';
  assert.match(await atSite(secrets), /bank/);
  await assert.rejects(atHub(secrets), /Forbidden/);
});

await step('sharing needs its own right, and binding admin needs the rights of admin', async () => {
  await atHub('-n shop create rolebinding dev --clusterrole=edit --user=dev');
  await atHub('-n shop create role binder --verb=create --resource=rolebindings');
  await atHub('-n shop create rolebinding binder --role=binder --user=dev');
  const asDev = (line: string): Promise<string> => atHub(`-n shop --as=dev ${line}`);
  await eventually('dev may edit', () => asDev('create configmap notes'));
  const annotate = 'annotate configmap notes edgestore.dev/sites=';
  for (const line of [
    annotate,
    'set image deployment/till till=x',
    'scale deployment till --replicas=0',
    'delete secret bank',
  ])
    await assert.rejects(asDev(line), /needs the verb "share"/, line);
  await assert.rejects(asDev('create rolebinding mine --clusterrole=admin --user=dev'), /not currently held/);
  await atHub('-n shop create rolebinding sharer --clusterrole=edgestore:share --user=dev');
  await eventually('dev may share', () => asDev(annotate));
  await eventually('the notes arrive', () => atSite('-n shop get configmap notes'));
});

await step('helm upgrade waits for the site; a bad image is named, undone, and Helm rolls back', async () => {
  await helm('upgrade', 'till', CHART, '--set=image=till:2', ...WAIT);
  assert.equal(await running(), 'till:2 1/1 1');
  await helm('upgrade', 'till', CHART, '--set=image=till:bad,key=second');
  await eventually('the hub shows the failure', async () =>
    assert.match(
      JSON.stringify(await hub.plane.api.get('/apis/apps/v1/namespaces/shop/deployments/till')),
      /"1 failing"/,
    ),
  );
  assert.match(
    await fleet(hub.etcd, 'status'),
    /a +failing +deployments\/shop\/till +pod .*ImagePullBackOff/,
  );
  await fleet(hub.etcd, 'undo', 'shop');
  await atHub('-n shop rollout status deployment till --timeout=3m');
  assert.equal(await running(), 'till:2 1/1 1');
  await fleet(hub.etcd, 'rollout', 'shop', '--timeout=3m');
  assert.equal(atob(await atSite('-n shop get secret bank -o=jsonpath={.data.key}')), 'first');
  await helm('rollback', 'till', '1', ...WAIT);
  assert.equal(await running(), 'till:1 1/1 1');
});

await step('server-side apply prunes at the site', async () => {
  for (const names of [['x', 'y'], ['y']]) {
    const items = names.map((name) => ({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name, labels: { set: 'offers' } },
    }));
    writeFileSync(dir.join('maps.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    process.env['KUBECTL_APPLYSET'] = 'true';
    await sharing(
      '-n shop apply --server-side --prune --applyset=configmaps/offers -f',
      dir.join('maps.json'),
    );
    await eventually(`the site has ${names.join()}`, async () =>
      assert.equal(
        await atSite('-n shop get configmaps -l set=offers -o=jsonpath={..metadata.name}'),
        names.join(' '),
      ),
    );
  }
});

await step('helm uninstall and the deletion of the namespace end, and withdraw the objects', async () => {
  await helm('uninstall', 'till', '--cascade=foreground', ...WAIT);
  await sharing('delete namespace shop --timeout=3m');
  await eventually('the site has none of them', async () => {
    assert.equal(
      await atSite(
        '-n shop get deployments,secrets,configmaps,validatingwebhookconfigurations -o name --field-selector=metadata.name!=kube-root-ca.crt',
      ),
      '',
    );
    await assert.rejects(atSite('-n kube-system get rolebinding till'), /NotFound/);
  });
});

node.stop();
