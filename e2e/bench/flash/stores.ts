/** The stores that are compared, each with its data directory on a device of its own. */
import { parseExposition } from '../../../datastore/cli/exposition.ts';
import { LOCAL_KEYS } from '../../../datastore/cli/site/programs.ts';
import { edgestoreLauncher } from '../../support/edgestore.ts';
import { etcdLauncher } from '../../support/etcd.ts';
import { Cluster, type Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { createKine, type Synchronous } from '../kine.ts';
import { Device } from './device.ts';

export interface Server {
  readonly endpoint: string;
  readonly device: Device;
  /** How many snapshots it has made. */
  readonly snapshots: () => Promise<number>;
}

/** Starts one server for each site. `stack` stops them and removes their devices. */
export type StartStore = (stack: AsyncDisposableStack, sites: number) => Promise<Server[]>;

export async function metric(endpoint: string, name: string): Promise<number> {
  const series = parseExposition(await (await fetch(`${endpoint}/metrics`)).text());
  return series.find((one) => one.name === name)?.value ?? 0;
}

/** @param snapshotCounter the name of a metric */
const cluster =
  (launcher: () => Launcher, snapshotCounter: string, flags: readonly string[]): StartStore =>
  async (stack, members) => {
    const dir = stack.use(TempDir.create('flash'));
    const store = await Cluster.create(launcher(), { dir, members, flags });
    const servers = store.members.map(({ endpoint, dataDir }) => {
      const snapshots = () => metric(endpoint, snapshotCounter);
      return { endpoint, snapshots, device: stack.use(new Device(dataDir)) };
    });
    await stack.use(store).start();
    return servers;
  };

export const etcd = cluster(etcdLauncher, 'etcd_snap_fsync_duration_seconds_count', []);

export const edgestore = (flags: readonly string[] = [], launcher = edgestoreLauncher): StartStore =>
  cluster(launcher, 'edgestore_snapshot_duration_seconds_count', [
    `--local-keys=${LOCAL_KEYS.join(',')}`,
    ...flags,
  ]);

export const kine =
  (synchronous: Synchronous): StartStore =>
  async (stack) => {
    const store = await createKine({ dir: stack.use(TempDir.create('flash')) }, synchronous);
    const { endpoint, dataDir } = store.members[0]!;
    const device = stack.use(new Device(dataDir));
    await stack.use(store).start();
    return [{ endpoint, device, snapshots: () => Promise.resolve(0) }];
  };
