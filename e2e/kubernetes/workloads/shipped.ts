/** The flags that `edgestore site` writes, except for files and addresses, and with shorter waiting times. */
import { controlPlane, replicaFlags } from '../../../datastore/cli/site/programs.ts';
import type { SiteSettings } from '../../../datastore/cli/site/settings.ts';
import type { ControlPlaneOptions } from '../control-plane.ts';

/** Kubernetes' default. With less, leaders lose their Leases on a busy machine. */
export const ELECTION_SECONDS = 15;
/** Kubernetes has 50 and 40 s. */
export const NODE_GRACE_SECONDS = 10;
export const NODE_LEASE_SECONDS = 10;

const CONTROLLER_WAITS = [
  '--node-monitor-period=1s',
  `--node-monitor-grace-period=${NODE_GRACE_SECONDS}s`,
  '--node-eviction-rate=10',
  '--pvclaimbinder-sync-period=3s',
];
const OF_THE_MACHINE =
  /=\/(etc|var)\/|https:\/\/\d|^--(name|slot|secure-port|advertise-address|service-account-issuer|initial-)|cert-auth/;

const settingsOf = (slot: number): SiteSettings => ({
  name: 'site',
  address: '192.0.2.1',
  slot,
  cluster: '0',
  layout: 'systemd',
  serviceRange: '10.96.0.0/16',
  maxSites: 8,
  image: '',
  kubernetesVersion: '',
  statefulSets: true,
  peers: [],
});

const portable = (flags: readonly string[]): string[] => flags.filter((flag) => !OF_THE_MACHINE.test(flag));

export const storeFlags = (): string[] => portable(replicaFlags(settingsOf(0)));

export const flagsOf = (program: string, slot = 0): string[] =>
  portable(
    controlPlane(settingsOf(slot))
      .find(({ name }) => name === program)!
      .command.slice(1),
  );

/** The rates are Kubernetes' defaults, which the control plane of other tests raises. */
export const planeFlags = (slot: number): Partial<ControlPlaneOptions> => ({
  apiserverFlags: flagsOf('kube-apiserver', slot),
  controllerFlags: [
    ...flagsOf('kube-controller-manager'),
    '--kube-api-qps=20',
    '--kube-api-burst=30',
    ...CONTROLLER_WAITS,
  ],
  schedulerFlags: [...flagsOf('kube-scheduler'), '--kube-api-qps=50', '--kube-api-burst=100'],
});
