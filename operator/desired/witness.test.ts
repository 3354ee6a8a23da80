import { expect, test } from '@jest/globals';
import { edgestore } from '../testing.ts';
import { disruptionBudget } from './disruption-budget.ts';
import { quorumVariables } from './quorum.ts';
import { witnessParts } from './witness.ts';

const spec = { group: 'a', witness: { hub: true } };

test('the hub needs one flag', () =>
  expect(witnessParts(spec)).toEqual({ args: ['--witness=hub'], env: [], mounts: [], volumes: [] }));

test('exactly the files that the flags name are mounted', () => {
  const secrets = { caSecretName: 'ca', certificateSecretName: 'tls', userSecretName: 'user' };
  const { args, mounts, volumes } = witnessParts({
    witness: { endpoints: ['https://a:1', 'https://b:1'], key: '/k', ...secrets },
  });
  const files = volumes.flatMap(({ secret }, at) =>
    secret.items.map(({ path }) => `${mounts[at].mountPath}/${path}`),
  );
  expect(args).toEqual([
    '--witness=https://a:1,https://b:1',
    '--witness-key=/k',
    ...['cacert', 'cert', 'cert-key', 'password-file'].map((flag, at) => `--witness-${flag}=${files[at]}`),
  ]);
  expect(files).toHaveLength(4);
});

test('two replicas vote, also under an autoscaler', () => {
  const store = edgestore({ ...spec, autoscaling: { minReplicas: 2, maxReplicas: 5 } });
  expect(quorumVariables(store).map(({ value }) => value)).toEqual(['stop', '2']);
});

test('by default, no ready pod is evicted while the next fault would stop the group', () => {
  const budget = (problem, more) =>
    disruptionBudget(edgestore({ ...spec, ...more }, { witness: { inSync: [], problem } })).object.spec;
  expect(budget().maxUnavailable).toBe(1);
  expect(budget('down')).toMatchObject({ maxUnavailable: 0, unhealthyPodEvictionPolicy: 'AlwaysAllow' });
  expect(budget('down', { podDisruptionBudget: { enabled: true, maxUnavailable: 1 } }).maxUnavailable).toBe(
    1,
  );
});
