/** Conflicts that no rule can resolve without a loss. `edgestore conflicts` must name them. */
import { writeFileSync } from 'node:fs';
import { output } from '../../../support/output.ts';
import { tool } from '../../../tools/tools.ts';
import { alarmEnds, alarmFor, cure, shell } from '../cures.ts';
import { SITES, pathOf, type SiteName } from '../objects.ts';
import type { Schedule } from '../scene.ts';
import { Workload, deployIntoDoomed, useClaim } from '../workloads.ts';

export const deletedNamespace: Schedule = {
  name: 'deleted-namespace',
  description: 'a namespace that a has deleted ends with all that b has put into it, and that is listed',
  async run(scene) {
    // a removes the first completely. The second waits for its pods at b.
    const [empty, busy] = await Promise.all([scene.scratch('empty'), scene.scratch('busy')]);
    await Workload.create(busy, 'Deployment', 'early', { replicas: 2, pinned: 'b' });
    await busy.reachGoals();
    await scene.separate();
    for (const doomed of [empty, busy]) {
      await scene.sites.api('a').remove(pathOf('Namespace', '', doomed.namespace));
      await deployIntoDoomed(scene, doomed, 'b');
      await useClaim(doomed, 'b', 'data', true);
    }
    await scene.until(
      'a has removed the empty namespace',
      () => !scene.seen('a', 'Namespace', empty.namespace),
    );
    await scene.heal();
    for (const { namespace } of [empty, busy]) {
      const alarm = await alarmFor(scene, `namespaces/${namespace}`);
      await scene.expectListed(namespace, new RegExp(`${namespace} while .*deployments/late.*secrets/late`));
      const volume = () => scene.seen('a', 'PersistentVolume', `${namespace}-data-b`);
      const policy = volume()?.spec?.persistentVolumeReclaimPolicy;
      scene.expect(policy === 'Retain', namespace, 'the volume that a did not know is kept');
      await cure(scene, alarm);
      await scene.until('the volume has a claim again', () => volume()?.status?.phase === 'Bound');
      const read = `kubectl -n ${namespace} get deploy/late secret/late -o 'jsonpath={..data.password}'`;
      scene.expect(atob(await shell(scene, 'b', read)) === 'secret', namespace, 'the objects are back');
      await alarmEnds(scene, alarm);
    }
  },
};

export const droppedVersion: Schedule = {
  name: 'dropped-version',
  description: 'an object in a version that the other site has dropped stays readable, or is listed',
  // A kind that cannot be listed keeps every namespace from being deleted.
  alone: true,
  async run(scene) {
    const name = 'widgets.example.test';
    const definition = pathOf('CustomResourceDefinition', '', name);
    const widgets = (version: string): string =>
      `/apis/example.test/${version}/namespaces/${scene.namespace}/widgets`;
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
    const version = (name: string, storage: boolean): object => ({ name, served: true, storage, schema });
    const names = { kind: 'Widget', plural: 'widgets' };
    await scene.create('a', 'CustomResourceDefinition', name, {
      spec: { group: 'example.test', scope: 'Namespaced', names, versions: [version('v1alpha1', true)] },
    });
    const [a, b] = [scene.sites.api('a'), scene.sites.api('b')];
    await scene.until('b serves the kind', async () => Boolean(await b.list(widgets('v1alpha1'))));
    await scene.cut();
    await a.patch(definition, { spec: { versions: [version('v1alpha1', false), version('v1', true)] } });
    await a.patch(`${definition}/status`, { status: { storedVersions: ['v1'] } });
    await a.patch(definition, { spec: { versions: [version('v1', true)] } });
    await b.create(widgets('v1alpha1'), {
      apiVersion: 'example.test/v1alpha1',
      kind: 'Widget',
      metadata: { name: 'made-at-b' },
    });
    await scene.heal();
    const alarm = await alarmFor(scene, name);
    await scene.expectListed('made-at-b', /made-at-b/, /v1alpha1/);
    const isReadable = async (): Promise<boolean> => {
      const lists = await Promise.all([a, b].map((api) => api.list(`${widgets('v1')}?timeout=5s`)));
      return lists.every(({ items }) => items.length === 1);
    };
    await cure(scene, alarm, /replace/);
    await scene.until('the kind can be listed', isReadable);
    await alarmEnds(scene, alarm);
    await cure(scene, alarm, /patch/);
    await a.patch(definition, { spec: { versions: [version('v1', true)] } });
    await scene.sites.exchange();
    await scene.until('the kind can be listed without the old version', isReadable);
    await alarmEnds(scene, alarm);
  },
};

export const sameAccount: Schedule = {
  name: 'same-account',
  description: 'both sites create the same ServiceAccount; that tokens of one are refused is listed',
  async run(scene) {
    await scene.separate();
    for (const site of SITES) await scene.create(site, 'ServiceAccount', 'robot');
    await scene.heal();
    const alarm = await alarmFor(scene, 'same-account/robot');
    await scene.expectListed('robot', /same-account\/robot/, /token/i);
    await cure(scene, alarm);
    await shell(scene, 'a', `edgestore conflicts --dismiss ${alarm.id}`);
    await alarmEnds(scene, alarm);
  },
};

export const helmUpgrades: Schedule = {
  name: 'helm-upgrades',
  description: 'both sites upgrade a Helm release; the revision that has lost is listed',
  async run(scene) {
    const { dir } = scene.sites;
    const chart = dir.mkdir('chart');
    writeFileSync(dir.join('chart', 'Chart.yaml'), 'apiVersion: v2\nname: shop\nversion: 1.0.0\n');
    writeFileSync(
      `${dir.mkdir('chart', 'templates')}/settings.yaml`,
      'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: settings-{{ .Values.from }}\n',
    );
    const upgrade = (site: SiteName, from: string): Promise<string> =>
      output(tool('helm'), [
        ...['upgrade', '--install', 'shop', chart, `--set=from=${from}`],
        ...[`--kubeconfig=${scene.sites.kubeconfig(site)}`, `--namespace=${scene.namespace}`],
      ]);
    await upgrade('a', 'start');
    await scene.cut();
    for (const site of SITES) await upgrade(site, site);
    await scene.heal();
    const alarm = await alarmFor(scene, 'sh.helm.release.v1.shop.v2');
    await scene.expectListed('shop', /shop/, /helm upgrade/, /delete .*configmap\/settings-b/);
    await cure(scene, alarm, /jq/);
    await alarmEnds(scene, alarm);
    const left = await shell(scene, 'b', `kubectl -n ${scene.namespace} get configmaps -o name`);
    scene.expect(
      left.match(/settings-\w+/g)?.join() === 'settings-a',
      'settings',
      "only a's objects are left",
    );
  },
};
