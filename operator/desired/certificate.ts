/** Host names of the replicas' certificates, and the Certificate for cert-manager. */
import type { EdgeStore } from '../resource/edgestore.ts';
import { kinds, owned, type DesiredObject } from './kinds.ts';
import {
  certificateName,
  clientServiceName,
  headlessName,
  isIpAddress,
  primaryServiceName,
  type TlsPort,
} from './names.ts';

/**
 * The host names that a certificate must be valid for: those of all replicas, of the Services, and additional
 * ones, which may be IP addresses.
 */
export function hostNames(store: EdgeStore, port: TlsPort, clusterDomain: string): string[] {
  const { name, namespace } = store.metadata;
  const { federation, service, replicas } = store.spec;
  const suffixes = [`${namespace}.svc.${clusterDomain}`, `${namespace}.svc`, namespace, ''];
  const each = (host: string): string[] =>
    suffixes.map((suffix) => (suffix === '' ? host : `${host}.${suffix}`));
  // Each Service of a replica is listed by name: a wildcard for `NAME-0.NAMESPACE.svc` would cover all
  // Services in the namespace.
  const perReplica =
    port === 'client' && service.perReplica
      ? Array.from(
          { length: Math.max(replicas, store.spec.autoscaling?.maxReplicas ?? 0) },
          (_, i) => `${name}-${i}`,
        )
      : [];
  return [
    'localhost',
    ...each(headlessName(name)),
    ...each(headlessName(name)).map((host) => `*.${host}`),
    ...(port === 'client' ? [primaryServiceName(name), clientServiceName(name)].flatMap(each) : []),
    ...perReplica.flatMap(each),
    ...(federation === undefined
      ? []
      : [new URL(federation.advertisePeerURL.replace('{pod}', 'pod')).hostname.replace(/^pod(?=\.)/, '*')]),
    ...(store.spec.tls[port].extraNames ?? []),
  ];
}

/** Returns null unless the source is CertManager. */
export function certManagerCertificate(
  store: EdgeStore,
  port: TlsPort,
  clusterDomain: string,
): DesiredObject | null {
  const { source, issuerRef } = store.spec.tls[port];
  if (source !== 'CertManager' || issuerRef === undefined) return null;
  const name = certificateName(store.metadata.name, port);
  const hosts = hostNames(store, port, clusterDomain);
  return owned(store, kinds.certificate, name, {
    spec: {
      secretName: name,
      issuerRef: { name: issuerRef.name, kind: issuerRef.kind, group: 'cert-manager.io' },
      commonName: `${store.metadata.name}-${port}`,
      dnsNames: hosts.filter((host) => !isIpAddress(host)),
      ipAddresses: ['127.0.0.1', '::1', ...hosts.filter(isIpAddress)],
      usages: ['server auth', 'client auth', 'digital signature', 'key encipherment'],
      privateKey: { algorithm: 'ECDSA', size: 256, rotationPolicy: 'Always' },
    },
  });
}
