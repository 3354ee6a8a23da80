/** Both sites edit one object. */
import { isDeepStrictEqual } from 'node:util';
import { SITES, pathOf, type Kind } from '../objects.ts';
import type { Schedule } from '../scene.ts';
import { Workload, image } from '../workloads.ts';

export const secretKeys: Schedule = {
  name: 'secret-keys',
  description: "changes of different keys of a Secret are both kept, unless the Secret's type ties them",
  async run(scene) {
    const stringData = { username: 'old', password: 'old' };
    await scene.create('a', 'Secret', 'opaque', { stringData });
    await scene.create('a', 'Secret', 'tied', { type: 'kubernetes.io/basic-auth', stringData });
    await scene.cut();
    for (const name of ['opaque', 'tied']) {
      await scene.patch('a', 'Secret', name, { stringData: { username: 'a' } });
      await scene.patch('b', 'Secret', name, { stringData: { password: 'b' } });
    }
    await scene.heal();
    for (const site of SITES) {
      const login = async (name: string): Promise<string> => {
        const { data = {} } = await scene.read(site, 'Secret', name);
        return `${atob(data['username'] ?? '')}:${atob(data['password'] ?? '')}`;
      };
      const [opaque, tied] = [await login('opaque'), await login('tied')];
      scene.expect(opaque === 'a:b', 'opaque', `both changes at ${site}, not ${opaque}`);
      scene.expect(['a:old', 'old:b'].includes(tied), 'tied', `one site's pair at ${site}, not ${tied}`);
    }
  },
};

export const generation: Schedule = {
  name: 'generation',
  description: "the generation rises whenever a site's spec changes, and never falls",
  async run(scene) {
    scene.onChange(({ site, kind, item, before, removed }) => {
      if (kind !== 'Deployment' || before === undefined || removed) return;
      const rise = item.metadata.generation! - before.metadata.generation!;
      const least = isDeepStrictEqual(item.spec, before.spec) ? 0 : 1;
      scene.expect(rise >= least, item.metadata.name, `the generation at ${site} rises by ${least} or more`);
    });
    const edits = { even: 'ab', 'more-at-a': 'aaab', 'more-at-b': 'bbba' };
    for (const name of Object.keys(edits)) await Workload.create(scene, 'Deployment', name, { replicas: 0 });
    await scene.separate();
    for (const [name, order] of Object.entries(edits))
      for (const [i, site] of [...order].entries())
        await scene.patch(site as 'a' | 'b', 'Deployment', name, { spec: { revisionHistoryLimit: 20 + i } });
    await scene.heal();
  },
};

const inPod = (spec: object): object => ({ spec: { template: { spec } } });
const inContainer = (fields: object): object => inPod({ containers: [{ name: 'main', ...fields }] });
const extra = [{ name: 'extra', image: image('1') }];
const large = 'x'.repeat(600_000);

/** Edits at a and at b that are valid alone, and not together. */
const CLASHES: readonly (readonly [Kind, string, object, object])[] = [
  [
    'Deployment',
    'ports',
    inContainer({ ports: [{ name: 'web', containerPort: 81 }] }),
    inContainer({ ports: [{ name: 'web', containerPort: 82 }] }),
  ],
  [
    'Deployment',
    'privileged',
    inContainer({ securityContext: { privileged: true } }),
    inContainer({ securityContext: { allowPrivilegeEscalation: false } }),
  ],
  ['Deployment', 'containers', inPod({ containers: extra }), inPod({ initContainers: extra })],
  ['Deployment', 'deadline', { spec: { minReadySeconds: 300 } }, { spec: { progressDeadlineSeconds: 100 } }],
  ['ConfigMap', 'large', { data: { a: large } }, { data: { b: large } }],
];

export const validEdits: Schedule = {
  name: 'valid-edits',
  description: 'edits that are valid alone do not merge to an invalid object',
  async run(scene) {
    const main = {
      name: 'main',
      image: image('1'),
      ports: [{ containerPort: 80 }],
      securityContext: { runAsUser: 1 },
    };
    for (const [kind, name] of CLASHES)
      if (kind === 'Deployment')
        await Workload.create(scene, kind, name, { replicas: 0, pod: { containers: [main] } });
      else await scene.create('a', kind, name, { data: { first: '' } });
    await scene.cut();
    for (const [kind, name, atA, atB] of CLASHES) {
      await scene.patch('a', kind, name, atA);
      await scene.patch('b', kind, name, atB);
    }
    await scene.heal();
    for (const site of SITES)
      for (const [kind, name] of CLASHES) {
        // As a new object, because an update may keep what is invalid already.
        const copy = { ...(await scene.read(site, kind, name)), metadata: { name: `${name}-copy` } };
        await scene.sites
          .api(site)
          .create(`${pathOf(kind, scene.namespace)}?dryRun=All`, copy)
          .catch((error: unknown) => scene.checks.report('invalid', [name], String(error).slice(0, 400)));
      }
  },
};
