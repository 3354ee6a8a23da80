/** A member has restarted, and the others wait whether its old links still answer before they admit it. */
import { expect, jest, test } from '@jest/globals';
import { limits } from '../../../base/limits.ts';
import { memberId } from '../cluster/node-settings.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

test('a configuration that is decided while an admission waits reaches the member', async () => {
  const cluster = await ScriptedCluster.start();
  await cluster.synchronize();
  cluster.net.crash('r2', 'silent');
  // Killing the process would reset its links.
  jest.spyOn(cluster.net, 'crash').mockImplementationOnce(() => {});
  cluster.node(2).kill('process');
  cluster.node(2).start();
  await cluster.advance(limits.clone_probe_ms / 2);
  await cluster.answer(cluster.store(0).cluster.update(memberId(1), ['http://r1:2380', 'http://r1:2381']));
  await cluster.advance(10_000);
  expect(cluster.store(2).membership.number).toBe(cluster.store(0).membership.number);
});
