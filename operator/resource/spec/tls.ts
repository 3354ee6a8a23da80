/** `spec.tls`: certificates of the client port and of the peer port. */
import { boolean, choice, list, object, optional, text } from '../schema.ts';

const issuerRef = object(
  'The cert-manager issuer that signs the certificate. Required when source is CertManager.',
  {
    name: text('Name of the issuer.', { minLength: 1 }),
    kind: choice(
      `Kind of the issuer. An Issuer must be in the namespace of the EdgeStore; a ClusterIssuer has no
       namespace. Defaults to Issuer.`,
      ['Issuer', 'ClusterIssuer'],
      { default: 'Issuer' },
    ),
  },
);

const secretName = text(
  `Name of a Secret in the same namespace with the keys tls.crt, tls.key and ca.crt. Required when source is
   Secret. Replicas use the certificate both as servers and as clients; it must be valid for
   *.NAME-headless.NAMESPACE.svc and, for commands that run in the pod, for 127.0.0.1. Until the Secret is
   complete, the condition Degraded names what is missing.`,
  { minLength: 1 },
);

const extraNames = list(
  `Additional DNS names and IP addresses that the certificate is valid for, such as those of a load balancer.
   Only for the sources SelfSigned and CertManager.`,
  text('A DNS name, which may start with *., or an IP address.', {
    pattern: '^(\\*\\.)?[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?$|^[0-9a-fA-F:.]+$',
    minLength: 1,
  }),
  { maxItems: 64 },
);

const tlsRules = [
  {
    rule: "self.source != 'Secret' || has(self.secretName)",
    message: 'secretName is required when source is Secret',
    fieldPath: '.secretName',
  },
  {
    rule: "self.source != 'CertManager' || has(self.issuerRef)",
    message: 'issuerRef is required when source is CertManager',
    fieldPath: '.issuerRef',
  },
];

export const clientTls = object(
  'TLS on the client port (2379).',
  {
    source: choice(
      `Where the certificate comes from. None: no TLS. SelfSigned: the operator creates a CA for this
       EdgeStore, issues the certificate and renews it. Secret: an existing Secret. CertManager: a
       Certificate that cert-manager issues. Defaults to SelfSigned. EdgeStores that were created when the
       default was None keep it.`,
      ['None', 'SelfSigned', 'Secret', 'CertManager'],
      { default: 'SelfSigned' },
    ),
    secretName: optional(secretName),
    issuerRef: optional(issuerRef),
    extraNames: optional(extraNames),
    clientCertAuth: boolean(
      `Whether clients must present a certificate signed by the same CA. Unless users and roles are enabled
       (etcdctl auth enable), every client that can connect has full access. With the source SelfSigned, the
       operator keeps a certificate for clients in the Secret NAME-client-credentials. Defaults to false.`,
      { default: false },
    ),
  },
  {
    default: {},
    rules: [
      ...tlsRules,
      {
        rule: "!self.clientCertAuth || self.source != 'None'",
        message: 'clientCertAuth requires TLS: source must not be None',
        fieldPath: '.source',
      },
    ],
  },
);

export const peerTls = object(
  'TLS between replicas (port 2380). Both sides of a connection always present a certificate.',
  {
    source: choice(
      `Where the certificate comes from; the values are those of tls.client.source. Cannot be changed from or
       to None. Before a change to a source with another CA, install certificates that trust both CAs: during
       the rolling update, replicas with the old and with the new certificate must accept each other.
       Defaults to SelfSigned.`,
      ['None', 'SelfSigned', 'Secret', 'CertManager'],
      { default: 'SelfSigned' },
    ),
    secretName: optional(secretName),
    issuerRef: optional(issuerRef),
    extraNames: optional(extraNames),
  },
  {
    default: {},
    rules: [
      ...tlsRules,
      {
        rule: "(self.source == 'None') == (oldSelf.source == 'None')",
        message: `TLS between replicas cannot be enabled or disabled: during the rolling update, updated
                  replicas could not reach the others`,
        fieldPath: '.source',
      },
    ],
  },
);
