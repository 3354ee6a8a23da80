/** The files that run the programs of a site: systemd units, static pods, or a configuration of K3s. */
import { createHash } from 'node:crypto';
import { basename } from 'node:path';
import { dump } from 'js-yaml';
import { staticPod } from '../manifest.ts';
import type { SiteFile } from './files.ts';
import { FLEET_FILES, KUBERNETES_PKI, STORE_PKI } from './keys.ts';
import {
  CLIENT_URL,
  DATA_DIR,
  EVICTION_ARG,
  controlPlane,
  kubeconfigPath,
  replicaFlags,
  tolerationArgs,
  type CellProgram,
} from './programs.ts';
import { PORTS, rangesOf, type SiteSettings } from './settings.ts';

/** Has the settings and the keys of the CAs. No program of the cell needs it. */
export const STATE_DIR = '/etc/edgestore/site';
export const UNITS = '/etc/systemd/system';
export const MANIFESTS = '/etc/kubernetes/manifests';
export const TARGET = 'edgestore-site.target';
export const K3S_CONFIG = '/etc/rancher/k3s/config.yaml.d/50-edgestore.yaml';
export const K3S_DATA_DIR = '/var/lib/rancher/k3s';
export const K3S_DB_DIR = `${K3S_DATA_DIR}/server/db`;
export const K3S_STATE_DB = `${K3S_DB_DIR}/state.db`;
const REPLICA = 'edgestore-replica.service';
const RENEW = 'edgestore-renew.service';

const yaml = (path: string, value: object): SiteFile => ({
  path,
  text: dump(value, { lineWidth: -1, noRefs: true }),
});

const unit = (name: string, sections: Record<string, readonly string[]>): SiteFile => ({
  path: `${UNITS}/${name}`,
  text: Object.entries(sections)
    .map(([section, lines]) => `[${section}]\n${lines.join('\n')}\n`)
    .join('\n'),
});

/** It does not wait for the network, since the site must start while it is offline. */
const service = (name: string, command: readonly string[], after: string, more: string[] = []): SiteFile =>
  unit(name, {
    Unit: [`PartOf=${TARGET}`, `After=network.target ${after}`, 'StartLimitIntervalSec=0'],
    Service: [
      `ExecStart=${[...command, '$EXTRA_FLAGS'].join(' \\\n  ')}`,
      'Environment=EXTRA_FLAGS=',
      'Restart=always',
      'RestartSec=1',
      'LimitNOFILE=65536',
      'NoNewPrivileges=yes',
      'CapabilityBoundingSet=',
      'ProtectHome=yes',
      `InaccessiblePaths=${STATE_DIR}`,
      ...more,
    ],
  });

const replicaService = (site: SiteSettings): SiteFile =>
  service(REPLICA, ['edgestore serve', ...replicaFlags(site)], RENEW, [
    `StateDirectory=${basename(DATA_DIR)}`,
    'StateDirectoryMode=0700',
    // The directory of the program, where the cache is by default, is read-only here.
    'CacheDirectory=edgestore-replica',
    'Environment=NODE_COMPILE_CACHE=/var/cache/edgestore-replica',
    'ProtectSystem=strict',
    'PrivateTmp=yes',
    'PrivateDevices=yes',
    'InaccessiblePaths=-/etc/kubernetes',
  ]);

const pod = ({ name, command, reads }: CellProgram, version: string): object => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: 'kube-system', labels: { component: name, tier: 'control-plane' } },
  spec: {
    hostNetwork: true,
    priorityClassName: 'system-node-critical',
    securityContext: { seccompProfile: { type: 'RuntimeDefault' }, runAsUser: 0 },
    containers: [
      {
        name,
        image: `registry.k8s.io/${command[0]}:${version}`,
        command,
        resources: { requests: { cpu: '100m' } },
        volumeMounts: reads.map((mountPath, i) => ({ name: `files-${i}`, mountPath, readOnly: true })),
      },
    ],
    volumes: reads.map((path, i) => ({ name: `files-${i}`, hostPath: { path } })),
  },
});

const filesOf = (user: string): typeof FLEET_FILES => ({
  kubeconfig: kubeconfigPath(user),
  pem: `${KUBERNETES_PKI}/${user}.pem`,
  ca: `${KUBERNETES_PKI}/ca.crt`,
});

/** It names the certificate's file, which clients read again after a renewal. */
function kubeconfig(
  { name }: SiteSettings,
  user: string,
  { kubeconfig: path, pem, ca } = filesOf(user),
): SiteFile {
  const server = `https://127.0.0.1:${PORTS.apiserver}`;
  return yaml(path, {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name, cluster: { server, 'certificate-authority': ca } }],
    users: [{ name: user, user: { 'client-certificate': pem, 'client-key': pem } }],
    contexts: [{ name, context: { cluster: name, user } }],
    'current-context': name,
  });
}

function kubernetesFiles(site: SiteSettings, fileOf: (program: CellProgram) => SiteFile): SiteFile[] {
  return [
    ...['admin', 'controller-manager', 'scheduler', 'kubelet'].map((user) => kubeconfig(site, user)),
    ...(site.isInFleet === true ? [kubeconfig(site, 'fleet', FLEET_FILES)] : []),
    ...controlPlane(site).map((one) =>
      one.disabled === true ? { ...fileOf(one), text: null } : fileOf(one),
    ),
  ];
}

const REPLICA_POD = { name: 'edgestore', namespace: 'kube-system', user: 0, cpu: '100m', memory: '256Mi' };

/**
 * The kubelet replaces a pod whose uid has changed, which stops the site's apiserver for about a minute. By
 * default the uid is a hash of the whole pod. This one leaves out the peers, which only matter at a start
 * with an empty disk, and the image, for which the kubelet restarts only the container.
 */
function replicaPod(site: SiteSettings): object {
  const podOf = (settings: SiteSettings): { metadata?: object } =>
    staticPod(replicaFlags(settings), { ...REPLICA_POD, image: settings.image });
  const hash = createHash('sha256').update(JSON.stringify(podOf({ ...site, peers: [], image: '' })));
  const whole = podOf(site);
  return { ...whole, metadata: { ...whole.metadata, uid: hash.digest('hex').slice(0, 32) } };
}

/** Without a range of Service addresses: K3s derives the address of its DNS from it, for all servers. */
const k3sOfCell = (site: SiteSettings): object => ({
  'service-node-port-range': rangesOf(site).nodePorts,
  // Its tunnels lead from an agent only to the server of its own site.
  'egress-selector-mode': 'disabled',
  'tls-san+': [site.address],
  'kube-apiserver-arg+': tolerationArgs(site),
  'kube-controller-manager-arg+': [EVICTION_ARG],
});

const k3sOfGroup = (site: SiteSettings): object => ({
  'tls-san+': [site.address, ...(site.sharedAddress === undefined ? [] : [site.sharedAddress])],
  ...(site.tolerationSeconds !== undefined && { 'kube-apiserver-arg+': tolerationArgs(site) }),
});

export const k3sConfig = (site: SiteSettings): SiteFile =>
  yaml(K3S_CONFIG, {
    'datastore-endpoint': CLIENT_URL,
    'datastore-cafile': `${STORE_PKI}/ca.crt`,
    'datastore-certfile': `${STORE_PKI}/client.pem`,
    'datastore-keyfile': `${STORE_PKI}/client.pem`,
    ...(site.group === undefined ? k3sOfCell(site) : k3sOfGroup(site)),
  });

const layouts: Record<SiteSettings['layout'], (site: SiteSettings) => SiteFile[]> = {
  systemd: (site) => [
    replicaService(site),
    ...kubernetesFiles(site, ({ name, command }) => service(`${name}.service`, command, REPLICA)),
  ],
  'static-pods': (site) => [
    yaml(`${MANIFESTS}/edgestore.yaml`, replicaPod(site)),
    ...kubernetesFiles(site, (one) =>
      yaml(`${MANIFESTS}/${one.name}.yaml`, pod(one, site.kubernetesVersion)),
    ),
  ],
  k3s: (site) => [
    replicaService(site),
    unit('k3s.service.d/edgestore.conf', { Unit: [`Wants=${REPLICA}`, `After=${REPLICA}`] }),
    ...(site.isTakingOver === true ? [] : [k3sConfig(site)]),
  ],
};

export function layoutFiles(site: SiteSettings): SiteFile[] {
  const files = [
    unit(RENEW, {
      Unit: ['Description=Renew the certificates of this EdgeStore site', 'Before=kubelet.service'],
      Service: ['Type=oneshot', 'ExecStart=edgestore site renew'],
    }),
    unit('edgestore-renew.timer', {
      Unit: [`PartOf=${TARGET}`],
      // OnCalendar would wait for time-sync.target, which a machine may never reach while it is offline.
      Timer: ['OnActiveSec=1h', 'OnUnitInactiveSec=1d', 'OnClockChange=yes'],
    }),
    ...layouts[site.layout](site),
  ];
  const wanted = files.filter(({ path, text }) => text !== null && /\.(service|timer)$/.test(path));
  const variables = [
    `ETCDCTL_CACERT=${STORE_PKI}/ca.crt`,
    `ETCDCTL_CERT=${STORE_PKI}/client.pem`,
    `ETCDCTL_KEY=${STORE_PKI}/client.pem`,
    ...(site.layout === 'k3s' ? [] : [`KUBECONFIG=${kubeconfigPath('admin')}`]),
  ];
  return [
    ...files,
    unit(TARGET, {
      Unit: ['Description=EdgeStore site', ...wanted.map(({ path }) => `Wants=${basename(path)}`)],
      Install: ['WantedBy=multi-user.target'],
    }),
    { path: '/etc/edgestore/env', text: variables.map((variable) => `export ${variable}\n`).join('') },
  ];
}
