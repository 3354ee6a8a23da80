/** How often the heartbeats of another site make a replica flush its disk (protocol rule 26). */
import { expect, test } from '@jest/globals';
import { limits } from '../../../base/limits.ts';
import { put, renewal, start } from './metered-cluster.ts';
import type { ScriptedCluster } from './scripted-cluster.ts';

const HEARTBEATS = 40;
const SECONDS = 20;
/** Enough for a whole queue in one bundle. */
const BYTES_PER_S = 1_000_000;

/** r0 has no clients, and the other replicas take turns to renew the Leases of nodes. */
async function flushesOfR0(cluster: ScriptedCluster): Promise<number> {
  const { replica } = cluster.store(0);
  let flushes = 0;
  cluster.node(0).diskFault = (kind) => {
    // The simulation also compacts every few seconds. Those flushes contain nothing of the peers.
    const hasWritesOfPeers = [...replica.logs.docs].some(
      ([log, { clock }]) => log !== replica.log && clock > (replica.durable.vector.get(log)?.clock ?? 0),
    );
    if (kind === 'writeDurable' && hasWritesOfPeers) flushes++;
    return undefined;
  };
  for (let beat = 0; beat < HEARTBEATS; beat++) {
    const writer = 1 + (beat % (cluster.nodes.length - 1));
    await put(cluster, writer, ...renewal(cluster, { name: `node-${beat}`, durationS: 40 }));
    await cluster.advance((SECONDS * 1_000) / HEARTBEATS);
  }
  await cluster.everywhere('lacks the last heartbeat', ({ keyspace }) => {
    return keyspace.get(`/registry/leases/node-${HEARTBEATS - 1}`) !== null;
  });
  return flushes;
}

test('on an ordinary link each heartbeat is flushed when it arrives', async () => {
  expect(await flushesOfR0(await start({ peerBandwidths: [] }))).toBeGreaterThanOrEqual(HEARTBEATS);
});

test.each([1, 2])(
  'the heartbeats of %i replicas behind metered links share a flush per bundle',
  async (others) => {
    const bundles = others * Math.ceil((SECONDS * 1_000) / limits.metered_delay_ms + 1);
    expect(await flushesOfR0(await start({ replicas: 1 + others }, BYTES_PER_S))).toBeLessThanOrEqual(
      bundles,
    );
  },
);
