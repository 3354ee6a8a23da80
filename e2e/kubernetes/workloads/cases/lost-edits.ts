/** What `edgestore conflicts` shows of ordinary edits, and whether kube-apiserver takes what it prints. */
import { writeFileSync } from 'node:fs';
import { shell } from '../cures.ts';
import { SITES, type SiteName } from '../objects.ts';
import type { Schedule } from '../scene.ts';
import { Workload, image } from '../workloads.ts';

/** Objects that both sites create, each with its own name in it. */
function namesakes(site: SiteName): object[] {
  const metadata = { name: 'twice', labels: { site } };
  const schema = { openAPIV3Schema: { type: 'object', description: site } };
  const version = { name: 'v1', served: true, storage: true, schema, subresources: { status: {} } };
  const additionalPrinterColumns = [{ name: 'Site', type: 'string', jsonPath: '.metadata.labels.site' }];
  const many = Array.from({ length: 5_000 }, (_, i) => [`key-${i}`, site]);
  return [
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { ports: [{ port: 80, name: site }] } },
    { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { password: `hidden-${site}` } },
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: Object.fromEntries(many) as object },
    {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { ...metadata, name: 'gadgets.example.test' },
      spec: {
        ...{ group: 'example.test', scope: 'Namespaced', names: { kind: 'Gadget', plural: 'gadgets' } },
        versions: [{ ...version, additionalPrinterColumns }],
      },
    },
  ];
}

export const lostEdits: Schedule = {
  name: 'lost-edits',
  description: 'lost edits are listed without heartbeats, and can be applied again',
  async run(scene) {
    const { namespace } = scene;
    const kubectl = `kubectl -n ${namespace}`;
    await Workload.create(scene, 'Deployment', 'web', { replicas: 1, pinned: 'b' });
    await scene.separate();
    for (const site of SITES) {
      const containers = [{ name: 'main', env: [{ name: 'SITE', value: site }], image: image('1') }];
      const own = site === 'a' ? { revisionHistoryLimit: 3 } : { progressDeadlineSeconds: 300 };
      const spec = { ...own, paused: true, template: { spec: { containers } } };
      await scene.patch(site, 'Deployment', 'web', { spec });
      const file = scene.sites.dir.join(`namesakes-${site}.json`);
      writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items: namesakes(site) }));
      await shell(scene, site, `${kubectl} create -f ${file}`);
    }
    // A paused Deployment completes no rollout.
    scene.goals.clear();
    await scene.heal();
    await scene.expectListed('web', /lost-edits\/web +spec\/template/, /Taken back/, /heartbeats and status/);
    const screen = await scene.edgestore('b', 'conflicts');
    scene.expect(!/leases\/|hidden-/.test(screen), 'web', 'no Lease and no secret on the screen');
    const again = (key: string, verb = 'apply'): Promise<string> =>
      shell(scene, 'b', `edgestore conflicts --show /registry/${key} | ${kubectl} ${verb} -f -`);
    const read = (object: string, path: string): Promise<string> =>
      shell(scene, 'b', `${kubectl} get ${object} -o 'jsonpath=${path}'`);
    const fields = '{.spec..env[0].value} {.spec.revisionHistoryLimit} {.spec.progressDeadlineSeconds}';
    const loser = (await read('deploy/web', fields)).startsWith('a') ? 'b' : 'a';
    await again(`deployments/${namespace}/web`);
    const applied = await read('deploy/web', fields);
    scene.expect(applied === `${loser} 3 300`, 'web', `the lost field, and all other changes: ${applied}`);
    await again(`services/specs/${namespace}/twice`, 'replace');
    await again(`secrets/${namespace}/twice`);
    await again(`configmaps/${namespace}/twice`, 'replace');
    await again('apiextensions.k8s.io/customresourcedefinitions/gadgets.example.test');
    const values = await read(
      'svc/twice secret/twice cm/twice crd/gadgets.example.test',
      '{..ports[0].name} {..data.password} {..data.key-4999} {..openAPIV3Schema.description}',
    );
    scene.expect(values === `b ${btoa('hidden-b')} b b`, 'twice', `the objects of b: ${values}`);
  },
};
