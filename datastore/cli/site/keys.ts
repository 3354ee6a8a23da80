/** The keys that all sites share, and the certificates that each site issues to itself (decision 51). */
import { X509Certificate, createPublicKey, generateKeyPairSync } from 'node:crypto';
import { isIPv4 } from 'node:net';
import { join } from 'node:path';
import { ConfigError } from '../../config/errors.ts';
import {
  createCa,
  createCertificate,
  type CertificateSubject,
  type KeyPair,
  type Validity,
} from '../../host/certificates.ts';
import { readIfPresent, type SiteFile } from './files.ts';
import { WITNESS_FILES, rangesOf, slotsOf, type SiteSettings, type WitnessFile } from './settings.ts';

export interface ClusterKeys {
  readonly store: KeyPair;
  readonly kubernetes: KeyPair;
  readonly serviceAccountKey: string;
  /** The contents of the files with which a group reaches its witness. */
  readonly witness?: Readonly<Partial<Record<WitnessFile, string>>>;
}

export const STORE_PKI = '/etc/edgestore/pki';
export const KUBERNETES_PKI = '/etc/kubernetes/pki';
/** How the replica of a fleet's site reaches its apiserver. It may not read the keys in /etc/kubernetes. */
export const FLEET_FILES = {
  kubeconfig: `${STORE_PKI}/fleet.conf`,
  pem: `${STORE_PKI}/fleet.pem`,
  ca: `${STORE_PKI}/kubernetes-ca.crt`,
};

export const witnessPath = (flag: WitnessFile): string => `${STORE_PKI}/${flag}`;

export const DAY_MS = 86_400_000;
const CA_DAYS = 36_500;
const CERTIFICATE_DAYS = 365;
/** Certificates are renewed early, so that a failure can go unnoticed for months. */
export const RENEW_DAYS_LEFT = 240;

function validity(nowMs: number, days: number): Validity {
  if (nowMs < Date.UTC(2026, 0))
    throw new ConfigError(`cannot issue certificates: the clock shows ${new Date(nowMs).toISOString()}`);
  // A machine without a clock battery starts in 1970, and cannot ask for the time while it is offline.
  return { fromMs: 0, untilMs: nowMs + days * DAY_MS };
}

export async function createClusterKeys(nowMs: number): Promise<ClusterKeys> {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return {
    store: await createCa('edgestore-ca', validity(nowMs, CA_DAYS)),
    kubernetes: await createCa('kubernetes-ca', validity(nowMs, CA_DAYS)),
    serviceAccountKey: String(privateKey.export({ type: 'pkcs8', format: 'pem' })),
  };
}

interface SiteCertificate extends CertificateSubject {
  /** Has both certificate and key, so that one rename replaces them together. */
  readonly path: string;
  readonly ca: 'store' | 'kubernetes';
}

export function certificatesOf(site: SiteSettings): SiteCertificate[] {
  const hosts = [site.address, '127.0.0.1'];
  const ofStore: SiteCertificate[] = [
    { ca: 'store', path: `${STORE_PKI}/replica.pem`, name: site.name, hosts },
    { ca: 'store', path: `${STORE_PKI}/client.pem`, name: 'kube-apiserver', hosts: [] },
  ];
  if (site.layout === 'k3s') return ofStore;
  const service = [
    ...['', '.default', '.default.svc', '.default.svc.cluster.local'].map((end) => `kubernetes${end}`),
    // The Service gets its address from the apiserver that starts first.
    ...(site.group === undefined ? slotsOf(site) : [0]).map(
      (slot) => rangesOf({ ...site, slot }).firstService,
    ),
    ...(site.sharedAddress === undefined ? [] : [site.sharedAddress]),
  ];
  const subjects = {
    apiserver: { name: 'kube-apiserver', hosts: [...hosts, ...service] },
    health: { name: 'health', hosts },
    admin: { name: 'admin', organization: 'system:masters' },
    'apiserver-kubelet-client': { name: 'kube-apiserver-kubelet-client', organization: 'system:masters' },
    'controller-manager': { name: 'system:kube-controller-manager' },
    scheduler: { name: 'system:kube-scheduler' },
    kubelet: { name: `system:node:${site.name}`, organization: 'system:nodes' },
  };
  const ofFleet: SiteCertificate = {
    ca: 'kubernetes',
    path: FLEET_FILES.pem,
    name: 'edgestore-fleet',
    organization: 'system:masters',
    hosts: [],
  };
  return [
    ...ofStore,
    ...(site.isInFleet === true ? [ofFleet] : []),
    ...Object.entries(subjects).map(([file, subject]): SiteCertificate => ({
      ca: 'kubernetes',
      path: `${KUBERNETES_PKI}/${file}.pem`,
      hosts: [],
      ...subject,
    })),
  ];
}

/** null: the file is missing or has no certificate. */
export function readCertificate(path: string): X509Certificate | null {
  const pem = readIfPresent(path);
  try {
    return pem === null ? null : new X509Certificate(pem);
  } catch {
    return null;
  }
}

/** The files of the shared keys, and new certificates for those below `root` that are missing or due. */
export async function keyFiles(
  root: string,
  site: SiteSettings,
  keys: ClusterKeys,
  nowMs: number,
): Promise<SiteFile[]> {
  const files: SiteFile[] = [{ path: `${STORE_PKI}/ca.crt`, text: keys.store.certPem }];
  if (site.layout !== 'k3s') {
    const publicKey = createPublicKey(keys.serviceAccountKey).export({ type: 'spki', format: 'pem' });
    files.push(
      { path: `${KUBERNETES_PKI}/ca.crt`, text: keys.kubernetes.certPem },
      { path: `${KUBERNETES_PKI}/ca.key`, text: keys.kubernetes.keyPem, secret: true },
      { path: `${KUBERNETES_PKI}/sa.pub`, text: String(publicKey) },
      { path: `${KUBERNETES_PKI}/sa.key`, text: keys.serviceAccountKey, secret: true },
    );
    if (site.isInFleet === true) files.push({ path: FLEET_FILES.ca, text: keys.kubernetes.certPem });
  }
  if (site.group !== undefined)
    for (const flag of WITNESS_FILES)
      files.push({ path: witnessPath(flag), text: keys.witness?.[flag] ?? null, secret: true, bare: true });
  for (const { path, ca, ...subject } of certificatesOf(site)) {
    const present = readCertificate(join(root, path));
    const isCurrent =
      present !== null &&
      present.verify(createPublicKey(keys[ca].certPem)) &&
      present.subject.endsWith(`CN=${subject.name}`) &&
      subject.hosts.every((host) => (isIPv4(host) ? present.checkIP(host) : present.checkHost(host))) &&
      Date.parse(present.validTo) - nowMs > RENEW_DAYS_LEFT * DAY_MS;
    if (isCurrent) continue;
    const { certPem, keyPem } = await createCertificate(keys[ca], subject, validity(nowMs, CERTIFICATE_DAYS));
    files.push({ path, text: certPem + keyPem, secret: true });
  }
  return files;
}
