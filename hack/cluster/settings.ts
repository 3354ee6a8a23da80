/** The settings of a cluster: name, directory and addresses. `up` writes them to settings.json. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

export type Mode = 'full' | 'light';
/** `group`: three replicas of EdgeStore; otherwise there is one member. */
export type StoreKind = 'etcd' | 'edgestore' | 'group';

export interface Settings {
  readonly name: string;
  readonly mode: Mode;
  readonly store: StoreKind;
  /** The directory with all files of the cluster. */
  readonly folder: string;
  /** The address of the node, kube-apiserver and all other programs. */
  readonly address: string;
  readonly ports: {
    readonly apiserver: number;
    readonly store: number;
    readonly peer: number;
    readonly controllers: number;
    readonly scheduler: number;
  };
  /** The networks within 10.N.0.0/16. Only with mode full. */
  readonly net?: Networks;
}

export interface Networks {
  /** N, which differs between all clusters of this machine (network.ts). */
  readonly number: number;
  /** The whole range, for the route of the host. */
  readonly all: string;
  readonly pods: string;
  readonly services: string;
  readonly dnsService: string;
  readonly metricsService: string;
  /** The host's end of the link to the cluster's network namespace. */
  readonly hostAddress: string;
  readonly hostDevice: string;
}

const ROOT = join(import.meta.dirname, '../..');

/**
 * The paths of Unix sockets may have 107 bytes. The longest one is that of the kubelet for device plugins.
 */
const FOLDER_BYTES_MAX = 107 - '/kubelet/device-plugins/kubelet.sock'.length - 12;

/**
 * The directory of a cluster: EDGESTORE_CLUSTERS/NAME, by default in .data of the checkout. Throws if the
 * path is too long.
 */
export function folderOf(name: string): string {
  if (!/^[a-z][a-z0-9-]{0,10}$/.test(name))
    throw new Error(
      `--name ${name}: must have at most 11 lowercase letters, digits and dashes, and start with a letter`,
    );
  const folder = resolve(process.env['EDGESTORE_CLUSTERS'] ?? join(ROOT, '.data/clusters'), name);
  if (Buffer.byteLength(folder) > FOLDER_BYTES_MAX)
    throw new Error(
      `${folder} is too long for the sockets in it (${FOLDER_BYTES_MAX} bytes at most). ` +
        'Set EDGESTORE_CLUSTERS to a shorter path',
    );
  return folder;
}

/**
 * The networks with number `n` (1 to 250): 10.N.0.0/17 for pods, 10.N.128.0/18 for Services, and the last
 * four addresses for the link.
 */
export const networks = (n: number): Networks => ({
  number: n,
  all: `10.${n}.0.0/16`,
  pods: `10.${n}.0.0/17`,
  services: `10.${n}.128.0/18`,
  dnsService: `10.${n}.128.10`,
  metricsService: `10.${n}.128.11`,
  hostAddress: `10.${n}.255.1`,
  hostDevice: `es-${n}`,
});

export const nodeAddress = (n: number): string => `10.${n}.255.2`;

const fileOf = (folder: string): string => join(folder, 'settings.json');

export function writeSettings(settings: Settings): void {
  writeFileSync(fileOf(settings.folder), `${JSON.stringify(settings, null, 2)}\n`);
}

/** Returns undefined if there is no such cluster. */
export function readSettings(folder: string): Settings | undefined {
  return existsSync(fileOf(folder))
    ? (JSON.parse(readFileSync(fileOf(folder), 'utf8')) as Settings)
    : undefined;
}

export const apiserverUrl = ({ address, ports }: Settings): string => `https://${address}:${ports.apiserver}`;

/** The cluster IP of the apiserver's own Service, which is the first address of the range. */
export const apiserverService = ({ net }: Settings): string =>
  net === undefined ? '10.96.0.1' : net.services.replace('.0/18', '.1');
