import { expect, test } from '@jest/globals';
import { silent, type Logger } from '../../datastore/host/log.ts';
import { SimClock } from '../../datastore/testing/sim-clock.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { FakeApiserver } from '../runtime/testing.ts';
import { edgestore, report } from '../testing.ts';
import { createReplicaPoller } from './replica-poller.ts';

const store = edgestore({
  tls: { client: { source: 'None', clientCertAuth: false }, peer: { source: 'SelfSigned' } },
});
const pod = (ready: boolean): KubeObject => ({
  metadata: { name: 'shop-0', namespace: 'edge', uid: 'u' },
  spec: { containers: [{ name: 'edgestore', image: 'i:1' }] },
  status: {
    phase: 'Running',
    podIP: '10.0.0.1',
    conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }],
  },
});

function setUp() {
  const clock = new SimClock();
  const warnings: unknown[] = [];
  const log: Logger = { ...silent, warn: (message, fields) => void warnings.push([message, fields]) };
  const network = { blocked: true, requests: 0 };
  const unused = (): Promise<void> => Promise.reject(new Error('not used'));
  const replicas = {
    status: () => {
      network.requests++;
      return network.blocked ? Promise.reject(new Error('timeout')) : Promise.resolve(report(0, [0]));
    },
    drain: unused,
    undrain: unused,
    leave: unused,
  };
  const poller = createReplicaPoller(new FakeApiserver(), replicas, clock, log, 'cluster.local');
  return {
    warnings,
    network,
    /** Polls after so many seconds. */
    async poll(seconds: number, ready = true) {
      await clock.run(seconds * 1_000);
      return poller.poll(store, new Map([[0, pod(ready)]]), new Map(), 0);
    },
  };
}

test('a ready replica that does not answer for 30 s is a problem, and is logged once', async () => {
  const { warnings, network, poll } = setUp();
  expect((await poll(0)).problem).toBeNull();
  expect((await poll(20)).problem).toBeNull();
  expect(warnings).toEqual([]);
  expect((await poll(10)).problem).toEqual({
    reason: 'ReplicaUnreachable',
    message:
      'the operator cannot reach shop-0: NetworkPolicies must allow port 2382 ' +
      '(spec.networkPolicy.operatorFrom); its log has the error',
  });
  // It is asked again only after a while.
  const { requests } = network;
  expect((await poll(1)).problem).not.toBeNull();
  expect(network.requests).toBe(requests);
  expect((await poll(20)).problem).not.toBeNull();
  expect(warnings).toEqual([
    ['replica does not answer the operator', { key: 'edge/shop', ordinal: 0, error: new Error('timeout') }],
  ]);
  network.blocked = false;
  expect(await poll(20)).toEqual({ problem: null, reports: new Map([[0, report(0, [0])]]) });
});

test('a replica that is not ready need not answer', async () => {
  const { warnings, poll } = setUp();
  await poll(0, false);
  expect((await poll(60, false)).problem).toBeNull();
  expect((await poll(1)).problem).toBeNull();
  expect(warnings).toEqual([]);
});
