/** The Secrets with certificates that the operator issues (source SelfSigned). */
import type { V1Secret } from '@kubernetes/client-node';
import { hostNames } from '../desired/certificate.ts';
import { kinds, owned, type DesiredObject } from '../desired/kinds.ts';
import { caSecretName, credentialsSecretName, tlsSecretName, type TlsPort } from '../desired/names.ts';
import { RENEW_SHARE } from '../limits.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { Plain } from '../plain.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { issue, issueForClient, makeCa, renewalReason } from './issue.ts';

export interface IssuedCertificates {
  readonly secrets: readonly DesiredObject[];
  /** Why new certificates were needed, for the Event. */
  readonly reason: string;
}

const encode = (values: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(
    Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString('base64')]),
  );

/** The decoded value of a key; '' if the Secret or the key does not exist. */
export const secretText = (secret: KubeObject | undefined, key: string): string =>
  Buffer.from((secret as Plain<V1Secret> | undefined)?.data?.[key] ?? '', 'base64').toString('utf8');

/**
 * Issues new certificates for a port if necessary; otherwise returns null.
 * @param find returns the existing Secret with the given name
 */
export async function issueIfNeeded(
  store: EdgeStore,
  port: TlsPort,
  clusterDomain: string,
  find: (name: string) => KubeObject | undefined,
  nowMs: number,
): Promise<IssuedCertificates | null> {
  if (store.spec.tls[port].source !== 'SelfSigned') return null;
  const { name } = store.metadata;
  const hosts = hostNames(store, port, clusterDomain);
  const [caName, tlsName] = [caSecretName(name, port), tlsSecretName(name, port)];
  const [caSecret, tlsSecret] = [find(caName), find(tlsName)];
  const kept = { certPem: secretText(caSecret, 'ca.crt'), keyPem: secretText(caSecret, 'ca.key') };
  const caReason =
    caSecret === undefined
      ? 'there was none'
      : renewalReason(kept.certPem, kept.certPem, [], nowMs, RENEW_SHARE);
  const reason =
    caReason ??
    (tlsSecret === undefined
      ? 'there was none'
      : renewalReason(secretText(tlsSecret, 'tls.crt'), kept.certPem, hosts, nowMs, RENEW_SHARE));
  if (reason === null) return null;
  const ca = caReason === null ? kept : await makeCa(`${name} ${port} CA`, nowMs);
  const made = await issue(ca, name, hosts, nowMs);
  // Replicas also trust the previous CA, so that those with an old and those with a new certificate can
  // connect to each other.
  const previousCa = caReason !== null && kept.certPem !== '' ? kept.certPem : '';
  const secret = (secretName: string, type: string, data: Readonly<Record<string, string>>): DesiredObject =>
    owned(store, kinds.secret, secretName, { type, data: encode(data) });
  return {
    reason,
    secrets: [
      ...(caReason === null ? [] : [secret(caName, 'Opaque', { 'ca.crt': ca.certPem, 'ca.key': ca.keyPem })]),
      secret(tlsName, 'kubernetes.io/tls', {
        'tls.crt': made.certPem,
        'tls.key': made.keyPem,
        'ca.crt': ca.certPem + previousCa,
      }),
    ],
  };
}

/**
 * The Secret NAME-client-credentials, if it must be created or renewed; otherwise null. An open EdgeStore has
 * it, too, so that its clients can get their certificate before the store is closed.
 * @param find returns the existing Secret with the given name
 */
export async function credentialsIfNeeded(
  store: EdgeStore,
  find: (name: string) => KubeObject | undefined,
  nowMs: number,
): Promise<DesiredObject | null> {
  const { name } = store.metadata;
  const caSecret = find(caSecretName(name, 'client'));
  const trusted = secretText(find(tlsSecretName(name, 'client')), 'ca.crt');
  if (store.spec.tls.client.source !== 'SelfSigned' || caSecret === undefined || trusted === '') return null;
  const ca = { certPem: secretText(caSecret, 'ca.crt'), keyPem: secretText(caSecret, 'ca.key') };
  const present = secretText(find(credentialsSecretName(name)), 'tls.crt');
  if (renewalReason(present, ca.certPem, [], nowMs, RENEW_SHARE) === null) return null;
  const { certPem, keyPem } = await issueForClient(ca, `${name}-client`, nowMs);
  return owned(store, kinds.secret, credentialsSecretName(name), {
    type: 'kubernetes.io/tls',
    data: encode({ 'tls.crt': certPem, 'tls.key': keyPem, 'ca.crt': trusted }),
  });
}
