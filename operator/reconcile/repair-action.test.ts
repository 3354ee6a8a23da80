import { expect, test } from '@jest/globals';
import { silent } from '../../datastore/host/log.ts';
import { SimClock } from '../../datastore/testing/sim-clock.ts';
import { SimRandom } from '../../datastore/testing/sim-random.ts';
import { kinds } from '../desired/kinds.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { FakeApiserver } from '../runtime/testing.ts';
import type { ScalePlan } from '../scale/plan.ts';
import { edgestore, report } from '../testing.ts';
import { Informers } from './informers.ts';
import { RepairPlanner } from './repair-action.ts';
import { liveStatefulSet } from './stateful-set.ts';

const metadata = (name: string, uid: string) => ({
  name,
  uid,
  namespace: 'edge',
  labels: { 'app.kubernetes.io/instance': 'shop' },
});
const pod = (ordinal: number, condition: object): KubeObject => ({
  metadata: metadata(`shop-${ordinal}`, `p${ordinal}`),
  spec: { containers: [] },
  status: { conditions: [condition] },
});

test('the operator itself measures the wait for a volume, whatever the scheduler has recorded', async () => {
  const clock = new SimClock();
  const informers = new Informers({
    client: new FakeApiserver(),
    namespaces: [],
    clock,
    random: new SimRandom(1),
    log: silent,
    onChange: () => {},
    onList: () => {},
  });
  for (const ordinal of [0, 1])
    informers.cacheOf(kinds.claim)?.set({ metadata: metadata(`data-shop-${ordinal}`, `c${ordinal}`) });
  const { storage } = edgestore().spec;
  const store = edgestore({ storage: { ...storage, replaceAfter: '10m' } });
  const observed = {
    live: liveStatefulSet({ metadata: { name: 'shop' }, spec: { replicas: 2 } }),
    pods: new Map([
      [0, pod(0, { type: 'Ready', status: 'True' })],
      [
        1,
        pod(1, {
          type: 'PodScheduled',
          status: 'False',
          reason: 'Unschedulable',
          message: '0/2 nodes are available: 2 node(s) had volume node affinity conflict.',
          lastTransitionTime: '1970-01-01T00:00:09Z',
        }),
      ],
    ]),
    volumes: new Map<number, string>(),
    reports: new Map([[0, report(0, [0, 1])]]),
    desired: 2,
    autoscaler: undefined,
    deletedClaims: null,
  };
  const planner = new RepairPlanner(informers, clock);
  const action = () =>
    planner.plan('edge/shop', store, true, observed, { replicas: 2, drain: null } as ScalePlan).action;
  expect(action()).toBeNull();
  await clock.run(599_000);
  expect(action()).toBeNull();
  await clock.run(1_000);
  expect(action()).toMatchObject({ type: 'replace', ordinal: 1, claimUid: 'c1' });
  planner.forget('edge/shop');
  expect(action()).toBeNull();
});
