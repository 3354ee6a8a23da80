import type { Hello } from '../replication/gossip/hello.ts';
import { logId } from '../replication/types.ts';

/** The hello of the member m1 of a `GossipCluster`, for tests that play that member themselves. */
export const hello = (change: Partial<Hello> = {}): Hello => ({
  versionMin: 1,
  versionMax: 1,
  clusterId: 'cluster',
  memberId: 101n,
  name: 'm1',
  slot: 1,
  log: logId(1, 1_001),
  run: 'by hand',
  startedWallMs: 0,
  configNumber: 1,
  state: 'ready',
  proof: new Uint8Array(0),
  ...change,
});
