import { describe, expect, test } from '@jest/globals';
import { gzipSync } from 'node:zlib';
import { Space } from '../replication/types.ts';
import { systemCommitter } from '../store/committer.ts';
import { A, B, Sites, type Json } from './testing.ts';

const C = 2;

function object(kind: string, path: string, uid: string, rest: Json = {}, more: Json = {}): Json {
  const [name, namespace] = path.split('/').reverse();
  return { kind, apiVersion: 'v1', metadata: { name, namespace, uid, ...more }, ...rest };
}
const namespace = (uid: string, more: Json = {}): Json =>
  object('Namespace', 'shop', uid, { spec: { finalizers: ['kubernetes'] } }, more);
const terminating = { deletionTimestamp: '2026-01-01T00:00:00Z' };
const claim = (name: string, uid: string, volumeName: string): Json =>
  object('PersistentVolumeClaim', `shop/${name}`, uid, { spec: { volumeName } });
const volume = (name: string, claimRef?: Json): Json =>
  object('PersistentVolume', name, name, { spec: { claimRef, persistentVolumeReclaimPolicy: 'Delete' } });
const ref = (name: string, uid: string): Json => ({ namespace: 'shop', name, uid });

const findings = (sites: Sites, slot: number) => sites.stores[slot]!.report.attention.findings;
const keys = (sites: Sites): string[][] =>
  sites.stores.map((_, slot) => findings(sites, slot).map(({ key }) => key.slice('/registry/'.length)));
const text = (sites: Sites): string =>
  findings(sites, A)
    .flatMap(({ what, cure }) => [what, ...cure])
    .join('\n');
const suspicions = (sites: Sites): string[] =>
  [...sites.stores[A]!.keyspace.system.entries()].flatMap(([key]) =>
    key.startsWith('attention/') ? key : [],
  );
const putText = (sites: Sites, slot: number, path: string, value: string): Promise<void> =>
  sites.write(slot, { space: Space.client, key: `/registry/${path}`, value: Buffer.from(value), lease: 0n });

/** Sites that share these objects, and are then cut apart. */
async function cutSites(objects: Record<string, Json> = {}, size = 2): Promise<Sites> {
  const sites = await Sites.start(size);
  for (const [path, value] of Object.entries(objects)) await sites.set(A, path, value);
  await sites.exchange(2, ...sites.stores.keys());
  await sites.cut();
  return sites;
}

describe('a ServiceAccount that both sites have created', () => {
  const path = 'serviceaccounts/shop/app';
  const pod = (creationTimestamp: string): Json =>
    object(
      'Pod',
      'shop/p',
      creationTimestamp,
      { spec: { serviceAccountName: 'app' } },
      { creationTimestamp },
    );
  async function created(size = 2): Promise<Sites> {
    const sites = await cutSites({}, size);
    for (const slot of [A, B]) await sites.set(slot, path, object('ServiceAccount', 'shop/app', `u${slot}`));
    return sites;
  }

  test('raises the alarm at every replica, over a restart, until it is dismissed at one', async () => {
    const sites = await created(3);
    await sites.heal();
    await sites.wait(sites.stores[C]!.maintenance.defragment());
    await sites.restart(C);
    await sites.clock.run(1_000);
    expect(keys(sites)).toEqual([[path], [path], [path]]);
    expect(sites.stores[C]!.raisedAlarms).toEqual(['needsPerson']);
    expect(sites.stores[C]!.problems).toEqual([expect.stringContaining('1 object needs a person')]);
    const { report, replica } = sites.stores[B]!;
    await sites.wait(systemCommitter(replica)(report.attention.dismissal([findings(sites, B)[0]!.id])));
    await sites.exchange(1, A, B, C);
    await sites.restart(A);
    await sites.clock.run(1_000);
    expect(sites.stores.flatMap((store) => store.raisedAlarms)).toEqual([]);
  });

  test('raises no alarm if it belongs to Kubernetes, and no pod uses it', async () => {
    const sites = await cutSites();
    for (const name of ['kube-system/job-controller', 'default/default'])
      for (const slot of [A, B])
        await sites.set(slot, `serviceaccounts/${name}`, object('ServiceAccount', name, `u${slot}`));
    await sites.heal();
    expect([keys(sites), suspicions(sites)]).toEqual([[[], []], []]);
  });

  test('names its pods, and leaves nothing behind once they are replaced', async () => {
    const sites = await created();
    await sites.set(B, 'pods/shop/p', pod('1960-01-01T00:00:00Z'));
    await sites.heal();
    expect(text(sites)).toContain('$ kubectl -n shop delete pod p');
    await sites.set(B, 'pods/shop/p', pod('2999-01-01T00:00:00Z'));
    await sites.exchange(2, A, B);
    expect([keys(sites), suspicions(sites)]).toEqual([[[], []], []]);
  });
});

test('a volume that has lost its claim needs a person until it has another', async () => {
  const sites = await cutSites();
  for (const slot of [A, B]) {
    await sites.set(slot, 'persistentvolumeclaims/shop/data', claim('data', `u${slot}`, `v${slot}`));
    await sites.set(slot, `persistentvolumes/v${slot}`, volume(`v${slot}`, ref('data', `u${slot}`)));
  }
  await sites.heal();
  expect(keys(sites)).toEqual([['persistentvolumes/v1'], ['persistentvolumes/v1']]);
  await sites.set(A, 'persistentvolumes/v1', volume('v1', ref('other', 'x')));
  await sites.exchange(2, A, B);
  expect(keys(sites)).toEqual([[], []]);
});

test('a claim that has lost its volume needs a person until it is gone', async () => {
  const sites = await cutSites({ 'persistentvolumes/v': volume('v') });
  for (const slot of [A, B]) {
    await sites.set(slot, `persistentvolumeclaims/shop/c${slot}`, claim(`c${slot}`, `u${slot}`, 'v'));
    await sites.set(slot, 'persistentvolumes/v', volume('v', ref(`c${slot}`, `u${slot}`)));
  }
  await sites.heal();
  const [[lost = ''] = [], atB] = keys(sites);
  expect([lost, atB]).toEqual([expect.stringMatching(/^persistentvolumeclaims\/shop\/c/), [lost]]);
  expect(JSON.stringify(sites.object(A, 'persistentvolumes/v'))).not.toContain(`"${lost.slice(-2)}"`);
  await sites.set(A, lost, null);
  await sites.exchange(2, A, B);
  expect(keys(sites)).toEqual([[], []]);
});

test.each([
  ['its version', ['v2'], 'removed v1 from the definition widgets.example.com'],
  ['its definition', null, 'deleted the definition widgets.example.com'],
])('an object needs a person while %s is missing', async (_, versions, expected) => {
  const path = 'apiextensions.k8s.io/customresourcedefinitions/widgets.example.com';
  const definition = (names: string[]): Json => ({
    ...object('CustomResourceDefinition', 'widgets.example.com', 'd'),
    apiVersion: 'apiextensions.k8s.io/v1beta1',
    spec: { versions: names.map((name) => ({ name })) },
  });
  const sites = await cutSites({ [path]: definition(['v1']) });
  await sites.set(A, path, definition(['v1', 'v2']));
  await sites.pull(sites.stores[B]!, sites.stores[A]!);
  await sites.set(A, path, versions && definition(versions));
  await sites.set(B, 'example.com/widgets/shop/w', {
    ...object('Widget', 'shop/w', 'w'),
    apiVersion: 'example.com/v1',
  });
  await sites.heal();
  expect(text(sites)).toContain(`${expected} while another stored shop/w`);
  expect(keys(sites)).toEqual([[path], [path]]);
  await sites.set(A, path, definition(['v1', 'v2']));
  await sites.exchange(2, A, B);
  expect(keys(sites)).toEqual([[], []]);
});

test.each(['plain', 'encrypted'])(
  'a lost %s revision of Helm needs a later one that knows it',
  async (how) => {
    const sites = await cutSites();
    const upgrade = (slot: number, revision: number): Promise<void> => {
      const path = `secrets/shop/sh.helm.release.v1.web.v${revision}`;
      const secret = `kind: Secret\nmetadata: {name: "of ${slot}"}`;
      const precious = [
        `kind: PersistentVolumeClaim\nmetadata: {name: data-${slot}}`,
        `kind: Secret\nmetadata: {name: key-${slot}, annotations: {helm.sh/resource-policy: keep}}`,
      ];
      const manifest = `kind: Service\nmetadata: {name: web}\n---\n${[secret, ...precious].join('\n---\n')}`;
      const data = { release: btoa(gzipSync(JSON.stringify({ manifest })).toString('base64')) };
      return how === 'plain'
        ? sites.set(slot, path, object('Secret', path, `${slot}-${revision}`, { data }))
        : putText(sites, slot, path, `k8s:enc:aescbc:v1:${slot}`);
    };
    await upgrade(A, 2);
    await upgrade(A, 3);
    await upgrade(B, 2);
    await sites.heal();
    expect(text(sites)).toContain('$ helm -n shop rollback web 3');
    expect(text(sites).match(/\$ kubectl.*/g)).toEqual(
      how === 'plain' ? ["$ kubectl -n shop delete --ignore-not-found 'secret/of 1'"] : null,
    );
    expect(/claim\/data-1 in shop, which may[^]*secret\/key-1/.test(text(sites))).toBe(how === 'plain');
    await upgrade(B, 4);
    await sites.exchange(2, A, B);
    expect(keys(sites)).toEqual([[], []]);
  },
);

describe('a namespace that one site has deleted while the other wrote into it', () => {
  const [path, secret] = ['namespaces/shop', 'secrets/shop/late'];
  async function deleted(size = 2): Promise<Sites> {
    const sites = await cutSites({ [path]: namespace('old') }, size);
    await sites.set(A, path, null);
    await sites.set(B, secret, object('Secret', 'shop/late', 's'));
    return sites;
  }
  const ending = { metadata: { uid: 'old', deletionTimestamp: expect.any(String) } };

  test('is terminating again, once, keeps its volumes, and lists its objects at both sites', async () => {
    const sites = await deleted();
    await putText(sites, B, 'example.com/widgets/shop/w', 'k8s:enc:aescbc:v1:x');
    await sites.set(B, 'persistentvolumeclaims/shop/data', claim('data', 'u', 'v'));
    await sites.set(B, 'persistentvolumes/v', volume('v', ref('data', 'u')));
    await sites.heal();
    expect(text(sites)).toContain('widgets.example.com/w, persistentvolumeclaims/data, secrets/late into it');
    for (const slot of [A, B]) {
      expect(sites.object(slot, path)).toMatchObject({ ...ending, spec: { finalizers: ['kubernetes'] } });
      expect(JSON.stringify(sites.object(slot, 'persistentvolumes/v'))).toContain('"Retain"');
      expect(
        String(Buffer.from(sites.stores[slot]!.conflicts.lostVersion(`/registry/${secret}`)!.value!)),
      ).toContain('late');
    }
    await sites.set(A, path, null);
    await sites.exchange(4, A, B);
    expect([sites.object(B, path), keys(sites)]).toEqual([null, [[path], [path]]]);
  });

  test('keeps the volumes at the deleting site before the other has heard of the deletion', async () => {
    const sites = await cutSites({ [path]: namespace('old') });
    await sites.set(A, path, namespace('old', terminating));
    await sites.set(B, 'persistentvolumes/v', volume('v', ref('data', 'u')));
    await sites.pull(sites.stores[A]!, sites.stores[B]!);
    expect(JSON.stringify(sites.object(A, 'persistentvolumes/v'))).toContain('"Retain"');
  });

  test('is left alone if it was created again, even if that arrives later', async () => {
    const sites = await deleted(3);
    await sites.pull(sites.stores[C]!, sites.stores[A]!);
    await sites.set(C, path, namespace('new'));
    await sites.exchange(4, A, B);
    expect(sites.object(B, path)).toBeNull();
    await sites.heal();
    expect(sites.history(C, path).slice(-2)).toEqual([null, namespace('new')]);
    expect(text(sites)).toContain('$ kubectl -n shop delete secrets/late');
    await sites.set(A, secret, null);
    await sites.exchange(2, A, B, C);
    expect(keys(sites)).toEqual([[], [], []]);
  });

  test('is left to a person if it is encrypted', async () => {
    const sites = await Sites.start();
    await putText(sites, A, path, 'k8s:enc:aescbc:v1:x');
    await sites.exchange(1, A, B);
    await sites.set(A, path, null);
    await sites.set(B, secret, object('Secret', 'shop/late', 's'));
    await sites.heal();
    expect(sites.object(B, path)).toBeNull();
    expect(text(sites)).toContain('$ kubectl create namespace shop && kubectl delete namespace shop');
  });

  test('does not own what only has its name in the key, or what the deleting site knew', async () => {
    const known = { [path]: namespace('old'), 'secrets/shop/known': object('Secret', 'shop/known', 'k') };
    const sites = await cutSites(known);
    await sites.set(A, path, null);
    await sites.set(B, 'second/secrets/shop/s', object('Secret', 'shop/s', '1'));
    await sites.set(B, 'third.example/secrets/shop/s', object('Secret', 'shop/s', '4'));
    await sites.set(B, 'secrets/shop-2/s', object('Secret', 'shop-2/s', '2'));
    await sites.set(B, 'example.com/shop/wide', object('Shop', 'wide', '3'));
    await putText(sites, B, 'notes/shop/text', 'not an object');
    await sites.heal();
    expect([sites.object(B, path), keys(sites), suspicions(sites)]).toEqual([null, [[], []], []]);
  });

  test('is not one that both sites have created', async () => {
    const sites = await cutSites();
    for (const slot of [A, B]) await sites.set(slot, path, namespace(`u${slot}`));
    await sites.set(B, secret, object('Secret', 'shop/late', 's'));
    await sites.heal();
    expect([sites.object(B, path), keys(sites)]).toEqual([namespace('u0'), [[], []]]);
  });
});

test('what one replica has taken back is known at the other, also after a restart', async () => {
  const sites = await Sites.start();
  for (let i = 0; i < 2; i++)
    sites.stores[B]!.report.takenBack({ key: '/registry/pods/a/p', what: 'a wish' });
  await sites.exchange(2, A, B);
  await sites.restart(A);
  expect(sites.stores[A]!.report.changes.of(B)).toMatchObject([
    { key: '/registry/pods/a/p', what: 'a wish' },
  ]);
});
