/** A cluster with mutual TLS, and what the kernel says that its members cost. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { certificate } from '../../../datastore/api/testing/certificates.ts';
import { Cluster, type ClusterOptions, type Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { cpuSecondsOf } from '../capacity/cpu-group.ts';
import { Device } from '../flash/device.ts';
import { createKine, type Servers } from '../kine.ts';
import { Apiserver } from './apiserver.ts';
import { KubeClient } from './client.ts';

const MEMORY_LOOK_MS = 50;

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
const anonymousMiB = (pid: number): number =>
  Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1_024;

export interface Testbed extends AsyncDisposable {
  readonly cluster: Servers;
  /** One for each member. */
  readonly apiservers: readonly Apiserver[];
  /** Of all threads of all members. */
  cpuSeconds(): number;
  /** The payload of TCP on the open links between the members, in both directions. */
  peerBytes(): number;
  /** The mean of the members. Needs `ownDisks`. */
  diskBytes(): Promise<number>;
  /** The most anonymous memory of any member during `work`. */
  peakMiB(work: () => Promise<unknown>): Promise<number>;
  /** Kills and starts all members. Nothing else can be measured afterwards. */
  restartSeconds(): Promise<number>;
}

export async function startTestbed(
  launcher: Launcher | 'kine',
  options: Omit<ClusterOptions, 'dir'> & { readonly ownDisks?: boolean },
): Promise<Testbed> {
  await using starting = new AsyncDisposableStack();
  const dir = starting.use(TempDir.create('traffic'));
  const authority = certificate('authority');
  const { certPem, keyPem } = certificate('member', authority);
  const tls = { ca: authority.certPem, cert: certPem, key: keyPem };
  for (const [name, pem] of Object.entries(tls)) writeFileSync(dir.join(name), pem);
  const mutualTls = { ca: dir.join('ca'), cert: dir.join('cert'), key: dir.join('key') };
  const cluster: Servers =
    launcher === 'kine'
      ? await createKine({ dir, mutualTls })
      : await Cluster.create(launcher, { ...options, dir, mutualTls });
  const disks = options.ownDisks
    ? cluster.members.map(({ dataDir }) => starting.use(new Device(dataDir)))
    : [];
  await starting.use(cluster).start();
  const kill = async (): Promise<void> =>
    void (await Promise.all(cluster.members.map((member) => member.kill())));
  // The last member of etcd would wait seconds for a successor.
  if (launcher === 'kine' || launcher.kind === 'etcd') starting.defer(kill);
  const clients = starting.use(new DisposableStack());
  const apiservers = await Promise.all(
    cluster.endpoints.map((endpoint) =>
      Apiserver.start(async () => clients.use(await KubeClient.open(endpoint, tls))),
    ),
  );
  const pids = cluster.members.map(({ pid }) => pid!);
  const running = starting.move();
  return {
    cluster,
    apiservers,
    cpuSeconds: () => sum(pids.map(cpuSecondsOf)),
    peerBytes() {
      if (pids.length === 1) return 0;
      const filter = cluster.peerPorts.map((port) => `sport = :${port}`).join(' or ');
      const sockets = execFileSync('ss', ['-tinH', filter], { encoding: 'utf8' });
      return sum([...sockets.matchAll(/bytes_(?:acked|received):(\d+)/g)].map((found) => Number(found[1])));
    },
    diskBytes: async () =>
      sum(await Promise.all(disks.map(async (disk) => (await disk.counters()).bytes))) / disks.length,
    async peakMiB(work) {
      let peak = 0;
      using _timer = setInterval(() => (peak = Math.max(peak, ...pids.map(anonymousMiB))), MEMORY_LOOK_MS);
      await work();
      return peak;
    },
    async restartSeconds() {
      clients.dispose();
      await kill();
      const startMs = performance.now();
      await cluster.start();
      return (performance.now() - startMs) / 1_000;
    },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
