/** A replica whose node is lost for much longer than history is kept. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { until } from '../../support/until.ts';
import { DeployedStore } from '../store.ts';
import { podOf, setSize, waitForWrite, type CaseContext } from './case.ts';
import { claims } from './disks.ts';
import { loseNode, waitForReplacement, setSchedulable } from './disruptions.ts';

/** The compaction retention of this EdgeStore. */
export const RETENTION_SECONDS = 5;
/** An hour would be six times the default retention. */
const AWAY_SECONDS = 24 * RETENTION_SECONDS;

const PREFIX = '/deleted-meanwhile/';
const KEYS = 200;

export async function outpost({ cluster, store, step }: CaseContext): Promise<void> {
  await step(
    'away',
    'after the loss of a node for many times the retention, the same replica returns, serves at once ' +
      'and catches up',
    async () => {
      const pod = await podOf(store, 2);
      const replica = async <T>(ordinal: number, work: (rpc: Rpc) => Promise<T>): Promise<T> => {
        const rpc = new Rpc(`http://${(await podOf(store, ordinal)).status.podIP}:2379`);
        try {
          return await work(rpc);
        } finally {
          rpc.close();
        }
      };
      // The replica has these keys, but will not receive their deletion as an event.
      await replica(2, async (rpc) => {
        for (let i = 0; i < KEYS; i++) await rpc.put(`${PREFIX}${i}`, 'x');
      });
      await until('the other replicas have all keys', 60, () =>
        replica(0, async (rpc) => (await rpc.range(PREFIX, `${PREFIX}~`)).kvs.length === KEYS),
      );
      const from = Date.now();
      await loseNode(cluster, store, pod);
      await replica(0, async (rpc) => {
        for (let i = 0; i < KEYS; i++) await rpc.delete(`${PREFIX}${i}`);
      });
      while (Date.now() - from < AWAY_SECONDS * 1000) {
        await sleep(1_000);
        const [size, { status }, disks] = await Promise.all([
          setSize(store),
          store.get(),
          claims(cluster, store),
        ]);
        assert.ok(
          size === 3 && status?.drain === undefined && disks === '0,1,2',
          `while the node is away, expected 3 replicas, no drain and the claims 0,1,2; ` +
            `found ${size} replicas, drain ${JSON.stringify(status?.drain)}, claims ${disks}`,
        );
      }
      const awaySeconds = (Date.now() - from) / 1000;
      assert.equal(
        (await store.condition('Available'))?.status,
        'True',
        'Available is not True, although two replicas are ready',
      );
      const { items } = await cluster.api.list(`/api/v1/namespaces/${store.namespace}/pods`);
      assert.ok(
        items.some(
          ({ metadata }) => metadata.name === pod.metadata.name && metadata.uid !== pod.metadata.uid,
        ),
        'no pod is waiting for a node',
      );
      await setSchedulable(cluster, store.name, true);
      await waitForReplacement(cluster, pod, 240);
      await waitForWrite(store, 2);
      await store.ready(3, 180);
      await store.waitFor('Synced', 'True', 120);
      for (const { pod: name, url } of await store.endpoints()) {
        const { size } = await DeployedStore.list(url, PREFIX);
        assert.equal(size, 0, `${name} still has ${size} keys that were deleted while it was away`);
      }
      return (
        `away for ${awaySeconds.toFixed(0)} s, ${(awaySeconds / RETENTION_SECONDS).toFixed(0)} ` +
        'times the retention'
      );
    },
  );
}
