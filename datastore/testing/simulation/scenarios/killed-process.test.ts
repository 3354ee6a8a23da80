import { expect, test } from '@jest/globals';
import { ScriptedCluster } from './scripted-cluster.ts';

test('a process that is killed while it reads its list of conflicts does not lock the disk', async () => {
  const cluster = await ScriptedCluster.start();
  const node = cluster.node(1);
  node.kill('process');
  let isReading = false;
  // The error of this call is only logged.
  node.disk.files.options.fault = ({ path }) => {
    if (isReading || !path.endsWith('conflicts.json')) return undefined;
    isReading = true;
    queueMicrotask(() => node.kill('process'));
  };
  node.start();
  await cluster.advance(1_000);
  expect([isReading, node.process]).toEqual([true, null]);
  node.start();
  await cluster.synchronize();
  expect(node.serving).toBe(true);
});
