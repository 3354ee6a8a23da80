/**
 * No merged object is invalid. Two sites make edits that kube-apiserver accepts, the merge code combines
 * them, and kube-apiserver judges the result in a dry run. The edits are those of themes, which follow the
 * rules in Kubernetes' source, and random ones.
 *
 *   node e2e/kubernetes/validity/main.ts [--seed N] [--rounds N] [--only KIND] [--alpha] [--released]
 *
 * `--rounds` random rounds are made for each kind, with about 50 pairs each. `--alpha` turns all features of
 * Kubernetes on. `--released` merges by the policy of the last release, which fails.
 */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { defaultMergerOptions, Merger } from '../../../datastore/merge/merger.ts';
import { groupKindOf } from '../../../datastore/merge/policy/compiled-policy.ts';
import { defaultPolicy } from '../../../datastore/merge/policy/default-policy.ts';
import { releasedPolicy } from '../../../datastore/merge/policy/released-policy.ts';
import { apiGroupOf } from '../../../datastore/merge/codec/api-group.ts';
import { SimRandom } from '../../../datastore/testing/sim-random.ts';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { ControlPlane } from '../control-plane.ts';
import { customSubjects } from './custom-subjects.ts';
import { collectionOf, groupPathOf, Judge } from './judge.ts';
import { RandomEdits, type OpenApi } from './random-edits.ts';
import { randomRound, themeRound, type Round, type Tally } from './round.ts';
import { builtinSubjects } from './subjects.ts';

const { values: flags } = parseArgs({
  options: {
    seed: { type: 'string', default: String(randomInt(2 ** 31)) },
    rounds: { type: 'string', default: '1' },
    only: { type: 'string' },
    alpha: { type: 'boolean', default: false },
    released: { type: 'boolean', default: false },
  },
});
const [seed, rounds] = [Number(flags.seed), Number(flags.rounds)];
assert.ok(Number.isInteger(seed) && Number.isInteger(rounds), '--seed and --rounds must be integers');
console.log(`seed ${seed}`);
runOnly(flags.only);

const merger = new Merger({
  ...defaultMergerOptions,
  policy: flags.released ? releasedPolicy : defaultPolicy,
});
const subjects = [...builtinSubjects, ...customSubjects];

await step('every kind that merges by field is tested', () => {
  const tested = subjects.map(({ object }) =>
    groupKindOf({ group: apiGroupOf(object.apiVersion), kind: object.kind }),
  );
  const byField = defaultPolicy.kinds.flatMap(({ merge, kinds }) => (merge === 'field' ? kinds : []));
  assert.deepEqual(
    byField.filter((kind) => kind !== 'custom' && !tested.includes(kind)),
    [],
  );
});

await using dir = TempDir.create('validity');
await using store = await edgestoreCluster({ dir });
await store.start();
await using plane = await ControlPlane.create({
  dir,
  name: 'judge',
  etcd: store.endpoints[0]!,
  apiserverOnly: true,
  apiserverFlags: [
    '--allow-privileged',
    // No controller creates the accounts that pods need.
    '--disable-admission-plugins=ServiceAccount',
    '--service-node-port-range=20000-50000',
    ...(flags.alpha
      ? [
          '--runtime-config=api/all=true',
          '--feature-gates=AllAlpha=true,AllBeta=true,CBORServingAndStorage=false',
        ]
      : []),
  ],
});
await plane.start();
const { api } = plane;
for (const { definition } of customSubjects)
  await api.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', definition);

const schemas = new Map<string, OpenApi>();
for (const subject of subjects) {
  const { kind } = subject.object;
  await step(`merged objects are valid: ${kind}`, async () => {
    const tally: Tally = { pairs: 0, judged: 0, whole: 0, invalid: [] };
    const round = (name: string): Round => ({
      subject,
      merger,
      tally,
      judge: new Judge({ api, store: store.endpoints[0]! }, subject, name),
    });
    const group = groupPathOf(subject);
    const sourceOf = async (random: SimRandom): Promise<RandomEdits> => {
      if (!schemas.has(group)) schemas.set(group, (await api.get(`/openapi/v3/${group}`)) as OpenApi);
      return new RandomEdits(schemas.get(group)!, kind, random);
    };
    await until(`kube-apiserver serves ${kind} and its schema`, 60, async () => {
      await api.list(collectionOf(subject));
      return sourceOf(new SimRandom(seed)).catch(() => !schemas.delete(group) && undefined);
    });
    for (const [i, theme] of (subject.themes ?? []).entries()) await themeRound(round(`theme-${i}`), theme);
    for (let i = 0; i < rounds; i++) {
      const random = new SimRandom(seed).fork(`${kind} ${i}`);
      await randomRound(round(`random-${i}`), await sourceOf(random), random);
    }
    const { pairs, judged, whole, invalid } = tally;
    for (const problem of invalid) console.log(`INVALID ${problem}`);
    assert.equal(
      invalid.length,
      0,
      `${invalid.length} of ${judged} merged objects are invalid (seed ${seed})`,
    );
    return `${pairs} pairs: ${judged} new objects are valid, and of ${whole} pairs the later write won`;
  });
}
