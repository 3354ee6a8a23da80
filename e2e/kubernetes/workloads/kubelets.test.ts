import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { Containers } from './containers.ts';
import { RUN_SECONDS, SimulatedKubelets } from './kubelets.ts';
import { nodesOf } from './objects.ts';

/** A site whose node boots with the pod of a Job, which works for one second. */
async function siteWithJob(context) {
  context.mock.timers.enable({ apis: ['setTimeout', 'setInterval'] });
  const [node] = nodesOf('a');
  const pod = {
    metadata: { name: 'work', namespace: 'jobs', uid: '1', annotations: { [RUN_SECONDS]: '1' } },
    spec: { nodeName: node, containers: [] },
  };
  const view = Object.assign(new EventEmitter(), { list: () => [pod], get: () => undefined });
  const api = { patchStrategic: async () => {} };
  const containers = new Containers();
  const kubelets = new SimulatedKubelets('a', api, view, containers);
  const started = new Promise((resolve) => containers.once('start', resolve));
  kubelets.boot(node);
  return { kubelets, container: await started };
}

test('the pod of a Job completes when its time is over', async (context) => {
  const { kubelets, container } = await siteWithJob(context);
  context.mock.timers.tick(1_000);
  kubelets.stop();
  assert.equal(container.ending, 'completed');
});

test('stopped kubelets report nothing more, because the history may be gone', async (context) => {
  const { kubelets, container } = await siteWithJob(context);
  kubelets.stop();
  context.mock.timers.tick(1_000);
  assert.equal(container.ending, undefined);
});
