import { expect, test } from '@jest/globals';
import { alarmParagraphs } from '../../datastore/cli/alarm-text.ts';
import { isHealthy, storesText } from './render.ts';
import type { StoreSummary } from './summary.ts';

const condition = {
  type: 'Available',
  status: 'True' as const,
  reason: 'ReplicasReady',
  message: '2 of 2 serve',
  lastTransitionTime: '',
  observedGeneration: 1,
};
const store: StoreSummary = {
  namespace: 'edge',
  name: 'shop',
  desired: 2,
  ready: 2,
  phase: 'Ready',
  clusterId: 'c1',
  conditions: [condition],
  replicas: [
    {
      pod: 'shop-0',
      node: 'a',
      ready: true,
      name: 'shop-0',
      slot: 0,
      version: '0.2.0',
      revision: 512,
      keys: 3,
      dbSizeBytes: 2048,
      serving: true,
      alarms: [],
      links: [{ peer: 'shop-1', connected: true, lagSeconds: 0.5, unackedWrites: 1 }],
    },
    {
      pod: 'shop-1',
      node: 'b',
      ready: true,
      name: 'shop-1',
      slot: 1,
      version: '0.2.0',
      revision: 514,
      keys: 3,
      dbSizeBytes: 2048,
      serving: true,
      alarms: ['NOSPACE'],
      links: [{ peer: 'shop-0', connected: false, lagSeconds: 9, unackedWrites: 1 }],
    },
  ],
};

test('the status of an EdgeStore with its replicas and the lag of each pair', () => {
  expect(storesText([store])).toBe(`edge/shop: Ready, 2 of 2 replicas ready, cluster c1

CONDITION  STATUS  REASON         MESSAGE
Available  True    ReplicasReady  2 of 2 serve

POD     NODE  SLOT  VERSION  REVISION  KEYS  DB SIZE  PEERS  LAG S  STATE
shop-0  a        0    0.2.0       512     3  2.0 KiB  1/1      0.5  ready
shop-1  b        1    0.2.0       514     3  2.0 KiB  0/1      9.0  ready, alarm NOSPACE

Lag of each pair in seconds: age of the oldest write that the other replica does not hold on disk

WRITTEN AT  shop-0  shop-1
shop-0      -          0.5
shop-1      9.0 x        -

${alarmParagraphs([{ name: 'shop-1', alarms: ['NOSPACE'] }]).join()}`);
  expect(isHealthy(store)).toBe(true);
});

test('an EdgeStore without status, a replica without metrics, and one that drains', () => {
  const fresh: StoreSummary = {
    namespace: 'a',
    name: 'b',
    desired: 3,
    ready: 0,
    conditions: [],
    replicas: [],
  };
  expect(storesText([fresh])).toBe('a/b: no status yet (is the operator running?), 0 of 3 replicas ready');
  expect(isHealthy(fresh)).toBe(false);
  const broken: StoreSummary = {
    ...store,
    draining: 'shop-1',
    replicas: [
      { pod: 'shop-0', ready: false, error: 'pending' },
      store.replicas[1] ?? { pod: '', ready: false },
    ],
  };
  expect(storesText([broken])).toContain('metrics unavailable: pending');
  const viewed: StoreSummary = {
    ...store,
    replicas: [
      { pod: 'shop-0', ready: true, slot: 0, version: '0.2.0', lag: 'CaughtUp', error: 'forbidden' },
    ],
  };
  expect(storesText([viewed])).toMatch(
    /shop-0 +0 +0\.2\.0 .*ready, CaughtUp; metrics unavailable: forbidden/,
  );
  const problem = 'ErrImagePull: not found';
  const stuck = {
    ...store,
    replicas: [{ pod: 'shop-0', ready: false, problem, error: 'the pod is Pending' }],
  };
  expect(storesText([stuck])).toContain('not ready: ErrImagePull: not found');
  expect(storesText([broken])).toContain('draining, alarm NOSPACE');
  expect(isHealthy(broken)).toBe(false);
});

test('a status that the operator has not kept up to date is not shown as Ready', () => {
  const outdated: StoreSummary = { ...store, ready: 0, replicas: [], outdated: true };
  expect(storesText([outdated])).toMatch(
    /^edge\/shop: the status is outdated \(is the operator running\?\), 0 of 2/,
  );
  expect(isHealthy(outdated)).toBe(false);
});

test('the witness has a line', () =>
  expect(storesText([{ ...store, witness: { inSync: ['shop-0'], problem: 'shop-1 is behind' } }])).toContain(
    'In sync at the witness: shop-0. No failover: shop-1 is behind',
  ));
