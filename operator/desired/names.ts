/** Names, labels and URLs of the objects of an EdgeStore. */
import type { EdgeStore } from '../resource/edgestore.ts';
import { hashOf } from '../runtime/apply.ts';

export const CLIENT_PORT = 2379;
export const PEER_PORT = 2380;
/** The ports that can have a certificate. */
export type TlsPort = 'client' | 'peer';

/** Serves only /metrics and the probes, over plain HTTP. */
export const METRICS_PORT = 2381;

/** The admin API (`edgestore serve --listen-admin-urls`), for the operator. */
export const ADMIN_PORT = 2382;

/** Where the pods of backups and of the bootstrap tell their progress. */
export const PROGRESS_PORT = 2383;

/** Name of the volume and of the claim template: the claims are called `data-NAME-N`. */
export const VOLUME = 'data';
export const CONTAINER = 'edgestore';
export const MANAGED_BY = 'edgestore-operator';
/** Selects all objects that the operator has created. */
export const MANAGED_SELECTOR = `app.kubernetes.io/managed-by=${MANAGED_BY}`;
export const INSTANCE_LABEL = 'app.kubernetes.io/instance';
/** Kubernetes sets it on the pods of a StatefulSet. */
export const POD_NAME_LABEL = 'statefulset.kubernetes.io/pod-name';

export const headlessName = (name: string): string => `${name}-headless`;
export const clientServiceName = (name: string): string => `${name}-client`;
export const primaryServiceName = (name: string): string => `${name}-primary`;
export const podName = (name: string, ordinal: number): string => `${name}-${ordinal}`;
export const claimName = (name: string, ordinal: number): string => `${VOLUME}-${podName(name, ordinal)}`;
export const peersConfigMapName = (name: string): string => `${name}-peers`;
/** This Secret outlives the EdgeStore, like the volumes. */
export const identitySecretName = (name: string): string => `${name}-identity`;
/** The Secret with a certificate that the operator issues. */
export const tlsSecretName = (name: string, port: TlsPort): string => `${name}-${port}-tls`;
/**
 * Name of the Certificate for cert-manager and of its Secret. It differs from `tlsSecretName`, so that the
 * operator and cert-manager never write to the same Secret after the source has been changed.
 */
export const certificateName = (name: string, port: TlsPort): string => `${name}-${port}-cert`;
export const caSecretName = (name: string, port: TlsPort): string => `${name}-${port}-ca`;
/** The Secret with a certificate for clients, which cannot pass for that of a replica. */
export const credentialsSecretName = (name: string): string => `${name}-client-credentials`;
/** The ConfigMap with the CA certificate of the client port, and no key. */
export const caBundleName = (name: string): string => `${name}-ca-bundle`;
/** The copy of the clients' CA, which outlives an EdgeStore with backups. */
export const retainedCaSecretName = (name: string): string => `${name}-retained-ca`;

/** The name of a Job becomes the value of a label, so it has at most 63 characters. */
export const backupJobName = (backup: string): string =>
  `${backup.length <= 56 ? backup : backup.slice(0, 40) + hashOf(backup)}-backup`;
export const bootstrapJobName = (name: string): string => `${name}-bootstrap`;

/** The Secret with the token of the admin API, under the key `token`. */
export const adminSecretName = (name: string): string => `${name}-admin-token`;

/**
 * The number at the end of the name of a pod or claim; null if there is none. The random end of the
 * name of a Job's pod has five characters, so it never counts.
 */
export function ordinalOf(podOrClaim: string): number | null {
  const digits = /-(0|[1-9]\d{0,3})$/.exec(podOrClaim)?.[1];
  return digits === undefined ? null : Number(digits);
}

/** Must never change: the selector of a StatefulSet is immutable. */
export const selectorLabels = (name: string): Record<string, string> => ({
  'app.kubernetes.io/name': 'edgestore',
  [INSTANCE_LABEL]: name,
});

export const labelsOf = (name: string): Record<string, string> => ({
  ...selectorLabels(name),
  'app.kubernetes.io/managed-by': MANAGED_BY,
});

/** Services, the disruption budget and the autoscaler do not select pods with these labels. */
export const workerLabels = (name: string, task: 'backup' | 'bootstrap'): Record<string, string> => ({
  'app.kubernetes.io/name': `edgestore-${task}`,
  [INSTANCE_LABEL]: name,
});

/** The selector as a string: status.selector, which autoscalers read through the scale subresource. */
export const selectorText = (name: string): string =>
  Object.entries(selectorLabels(name))
    .map(([key, value]) => `${key}=${value}`)
    .join(',');

const IPV4 = /^(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(\.(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)){3}$/;

/** Tells IP addresses from host names. */
export const isIpAddress = (host: string): boolean =>
  host.includes(':') ? URL.canParse(`http://[${host}]`) : IPV4.test(host);

/** The fully qualified DNS name of a replica. */
export const podHost = ({ metadata: { name, namespace } }: EdgeStore, pod: string, domain: string): string =>
  `${pod}.${headlessName(name)}.${namespace}.svc.${domain}`;

/** The Secret with the certificate that the pods mount; null without TLS. */
export function mountedSecretName({ spec, metadata: { name } }: EdgeStore, port: TlsPort): string | null {
  const { source, secretName } = spec.tls[port];
  switch (source) {
    case 'None':
      return null;
    case 'SelfSigned':
      return tlsSecretName(name, port);
    case 'CertManager':
      return certificateName(name, port);
    case 'Secret':
      return secretName ?? '';
  }
}

export const clientScheme = ({ spec }: EdgeStore): string =>
  spec.tls.client.source === 'None' ? 'http' : 'https';
export const peerScheme = ({ spec }: EdgeStore): string =>
  spec.tls.peer.source === 'None' ? 'http' : 'https';

/** The URL at which other replicas reach this one. The member ID is derived from it. */
export function peerUrl(store: EdgeStore, pod: string, domain: string): string {
  const { federation } = store.spec;
  return federation === undefined
    ? `${peerScheme(store)}://${podHost(store, pod, domain)}:${PEER_PORT}`
    : federation.advertisePeerURL.replace('{pod}', pod);
}
