/** `--write-acks` together with drains, lost disks and repeated requests. */
import { expect, test } from '@jest/globals';
import { ScriptedCluster } from './scripted-cluster.ts';

test('a drained replica does not count if its report arrives through another member', async () => {
  const cluster = await ScriptedCluster.start({ writeAcks: 3 });
  await cluster.synchronize();
  cluster.net.cut('r0', 'r2');
  await cluster.answer(cluster.node(2).process!.drainController!.drain());
  // Reports are relayed only now and then.
  for (let n = 0; n < 20; n++) await expect(cluster.write(0, 'k', `${n}`)).rejects.toThrow('timed out');
});
