/** The flags of the programs of a machine. docs/guides/cells.md gives the reasons for those of cells. */
import { ConfigError } from '../../config/errors.ts';
import { settingsFrom } from '../../config/settings.ts';
import { fromFlags } from '../../config/sources.ts';
import { FLEET_FILES, KUBERNETES_PKI, STORE_PKI, witnessPath } from './keys.ts';
import { PORTS, TOLERATION_SECONDS, rangesOf, type SiteMember, type SiteSettings } from './settings.ts';

export const DATA_DIR = '/var/lib/edgestore';
export const CLIENT_URL = `https://127.0.0.1:${PORTS.client}`;

/** Keys that describe a single apiserver. */
export const LOCAL_KEYS = [
  'masterleases/',
  'peerserverleases/',
  'services/endpoints/default/kubernetes',
  'endpointslices/default/kubernetes',
  'servicecidrs/',
  'ranges/',
].map((key) => `/registry/${key}`);

export function tolerationArgs({ group, tolerationSeconds }: SiteSettings): string[] {
  if (group !== undefined && tolerationSeconds === undefined) return [];
  const seconds = tolerationSeconds ?? TOLERATION_SECONDS;
  return ['unreachable', 'not-ready'].map((taint) => `default-${taint}-toleration-seconds=${seconds}`);
}

/**
 * By default Kubernetes stops evicting when 55 % of the nodes are unreachable, as they are for most sites in a
 * partition. The pods of a node that dies there would never move.
 */
export const EVICTION_ARG = 'unhealthy-zone-threshold=1';

export const kubeconfigPath = (user: string): string => `/etc/kubernetes/${user}.conf`;

/** @throws ConfigError if the replica would not start with them */
export function replicaFlags(site: SiteSettings): string[] {
  const own = ownFlags(site);
  const further = site.replicaFlags ?? [];
  const reserved = [
    ...fromFlags(own).values.keys(),
    // With this flag, the client port would not answer `site status`.
    'listen-client-http-urls',
    ...(site.group === undefined ? [] : ['witness']),
    'config-file',
    'help',
    'version',
  ];
  for (const flag of further) {
    // It may come from another machine. In a unit, spaces, quotes, $ and % have a meaning.
    if (!/^--[a-z][a-z0-9-]*(=[\w.,:/=*@+-]*)?$/.test(flag))
      throw new ConfigError(
        '--replica-flag must be like --NAME=VALUE, with letters, digits and _.,:/=*@+- only, not ' +
          JSON.stringify(flag),
      );
    const name = reserved.find((one) => fromFlags([flag]).values.has(one));
    if (name !== undefined) throw new ConfigError(`--replica-flag cannot set --${name} of a site`);
  }
  settingsFrom(fromFlags([...own, ...further]).values);
  return [...own, ...further];
}

function witnessFlags({ witness }: SiteSettings): string[] {
  if (witness === undefined) return [];
  const { store, key, user, files } = witness;
  return [
    `--witness=${store}`,
    ...(key === '' ? [] : [`--witness-key=${key}`]),
    ...(user === '' ? [] : [`--witness-user=${user}`]),
    ...files.map((flag) => `--${flag}=${witnessPath(flag)}`),
  ];
}

function ownFlags(site: SiteSettings): string[] {
  const peerUrl = ({ address }: SiteMember): string => `https://${address}:${PORTS.peer}`;
  return [
    `--name=${site.name}`,
    `--slot=${site.slot}`,
    `--data-dir=${DATA_DIR}`,
    ...(site.group === undefined
      ? ['--strided-revisions', '--recover-from-peers', `--local-keys=${LOCAL_KEYS.join(',')}`]
      : ['--recover-from-peers', `--group=${site.group}`, '--without-quorum=stop', ...witnessFlags(site)]),
    `--listen-client-urls=${CLIENT_URL}`,
    `--advertise-client-urls=${CLIENT_URL}`,
    // A machine that starts without a link may not have its address.
    `--listen-peer-urls=https://0.0.0.0:${PORTS.peer}`,
    `--initial-advertise-peer-urls=${peerUrl(site)}`,
    `--initial-cluster=${[site, ...site.peers].map((one) => `${one.name}=${peerUrl(one)}`).join(',')}`,
    `--initial-cluster-state=${site.peers.length === 0 ? 'new' : 'existing'}`,
    `--initial-cluster-token=${site.cluster}`,
    ...['--', '--peer-'].flatMap((prefix) => [
      `${prefix}cert-file=${STORE_PKI}/replica.pem`,
      `${prefix}key-file=${STORE_PKI}/replica.pem`,
      `${prefix}trusted-ca-file=${STORE_PKI}/ca.crt`,
      `${prefix}client-cert-auth`,
    ]),
    ...(site.isInFleet === true
      ? [`--fleet-kubeconfig=${site.layout === 'k3s' ? '/etc/rancher/k3s/k3s.yaml' : FLEET_FILES.kubeconfig}`]
      : []),
  ];
}

export interface CellProgram {
  readonly name: string;
  readonly command: readonly [string, ...string[]];
  /** The paths that it reads. */
  readonly reads: readonly string[];
  readonly disabled?: boolean;
}

const serving = (file: string): string[] => [
  `--tls-cert-file=${KUBERNETES_PKI}/${file}.pem`,
  `--tls-private-key-file=${KUBERNETES_PKI}/${file}.pem`,
];

function controller(user: string, flags: readonly string[]): CellProgram {
  return {
    name: `kube-${user}`,
    command: [`kube-${user}`, `--kubeconfig=${kubeconfigPath(user)}`, ...flags],
    reads: [KUBERNETES_PKI, kubeconfigPath(user)],
  };
}

export function controlPlane(site: SiteSettings): CellProgram[] {
  const { services, nodePorts } = rangesOf(site);
  const isCell = site.group === undefined;
  return [
    {
      name: 'kube-apiserver',
      reads: [KUBERNETES_PKI, STORE_PKI],
      command: [
        'kube-apiserver',
        `--etcd-servers=${CLIENT_URL}`,
        `--etcd-cafile=${STORE_PKI}/ca.crt`,
        `--etcd-certfile=${STORE_PKI}/client.pem`,
        `--etcd-keyfile=${STORE_PKI}/client.pem`,
        `--advertise-address=${site.address}`,
        ...serving('apiserver'),
        `--client-ca-file=${KUBERNETES_PKI}/ca.crt`,
        '--authorization-mode=Node,RBAC',
        '--enable-admission-plugins=NodeRestriction',
        '--enable-bootstrap-token-auth',
        '--allow-privileged',
        `--kubelet-client-certificate=${KUBERNETES_PKI}/apiserver-kubelet-client.pem`,
        `--kubelet-client-key=${KUBERNETES_PKI}/apiserver-kubelet-client.pem`,
        '--kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname',
        `--service-account-key-file=${KUBERNETES_PKI}/sa.pub`,
        `--service-account-signing-key-file=${KUBERNETES_PKI}/sa.key`,
        '--service-account-issuer=https://kubernetes.default.svc',
        `--service-cluster-ip-range=${isCell ? services : site.serviceRange}`,
        ...(isCell ? [`--service-node-port-range=${nodePorts}`] : []),
        ...tolerationArgs(site).map((flag) => `--${flag}`),
      ],
    },
    controller('controller-manager', [
      ...serving('health'),
      ...(isCell ? ['--controllers=*,-statefulset-controller', `--${EVICTION_ARG}`] : []),
      '--use-service-account-credentials',
      `--service-account-private-key-file=${KUBERNETES_PKI}/sa.key`,
      `--root-ca-file=${KUBERNETES_PKI}/ca.crt`,
      `--cluster-signing-cert-file=${KUBERNETES_PKI}/ca.crt`,
      `--cluster-signing-key-file=${KUBERNETES_PKI}/ca.key`,
    ]),
    controller('scheduler', serving('health')),
    {
      ...controller('controller-manager', [
        '--controllers=statefulset-controller',
        // The controller manager's own user may not create pods.
        '--use-service-account-credentials',
        '--leader-elect=false',
        // Without a lease, only this port tells `site status` where the controller runs.
        `--secure-port=${PORTS.statefulSets}`,
        ...serving('health'),
      ]),
      name: 'kube-statefulset-controller',
      disabled: !site.statefulSets,
    },
  ];
}
