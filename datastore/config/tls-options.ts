/** The options of etcd that secure the connections of clients and peers. */
import { cipherSuites } from './cipher-suites.ts';
import { clientSecurity, grouped, peerSecurity } from './option.ts';
import {
  atMost,
  boolean,
  etcdChoice,
  file,
  goInteger,
  list,
  oneOf,
  origins,
  refined,
} from './value-types.ts';

export const tlsOptions = {
  ...grouped('Client security', {
    certFile: {
      name: 'cert-file',
      type: file,
      default: '',
      help: 'Path to the TLS certificate (PEM) for client connections.',
      file: clientSecurity('cert-file'),
    },
    keyFile: {
      name: 'key-file',
      type: file,
      default: '',
      help: 'Path to the TLS key (PEM) for client connections.',
      file: clientSecurity('key-file'),
    },
    trustedCaFile: {
      name: 'trusted-ca-file',
      type: file,
      default: '',
      help: 'Path to the CA certificate (PEM) that client certificates are verified against.',
      file: clientSecurity('trusted-ca-file'),
    },
    clientCertAuth: {
      name: 'client-cert-auth',
      type: boolean,
      default: 'false',
      help: `
        Enable client certificate authentication: reject clients without a certificate signed by
        --trusted-ca-file.`,
      file: clientSecurity('client-cert-auth'),
    },
    clientCrlFile: {
      name: 'client-crl-file',
      type: file,
      default: '',
      help: 'Path to a certificate revocation list (PEM or DER): reject clients whose certificate is on it.',
      file: clientSecurity('client-crl-file'),
    },
    clientCertAllowedCommonNames: {
      name: 'client-cert-allowed-cn',
      type: list,
      default: '',
      help: `
        List of allowed common names: reject client certificates with any other common name. etcd has this
        option only in its config file.`,
      file: clientSecurity('allowed-cn'),
    },
    clientCertAllowedHostnames: {
      name: 'client-cert-allowed-hostname',
      type: list,
      default: '',
      help: 'List of allowed host names: reject client certificates that are not valid for any of them.',
      file: clientSecurity('allowed-hostname'),
    },
    autoTls: {
      name: 'auto-tls',
      type: boolean,
      default: 'false',
      help: `
        Use a self-signed certificate for client connections, unless --cert-file is given. It is created in
        the data directory. Clients cannot verify it, so it protects only against eavesdropping.`,
      file: clientSecurity('auto-tls'),
    },
    selfSignedCertValidityYears: {
      name: 'self-signed-cert-validity',
      type: refined(atMost(goInteger(), 100), (years) => years || 1),
      default: '1',
      help: `
        Validity, in years, of the certificates of --auto-tls and --peer-auto-tls. The replica replaces an
        expired certificate when it starts.`,
    },
    tlsMinVersion: {
      name: 'tls-min-version',
      type: etcdChoice('TLS1.2', 'TLS1.3'),
      default: 'TLS1.2',
      help: 'Minimum TLS version, for clients and peers: TLS1.2 or TLS1.3.',
    },
    tlsMaxVersion: {
      name: 'tls-max-version',
      type: oneOf('', 'TLS1.2', 'TLS1.3'),
      default: '',
      help: 'Maximum TLS version, for clients and peers: TLS1.2 or TLS1.3. Default: the latest.',
    },
    cipherSuites: {
      name: 'cipher-suites',
      type: cipherSuites,
      default: '',
      help: `
        List of supported TLS 1.2 cipher suites, for clients and peers, by their IANA names. Default: those of
        Node.`,
    },
    corsOrigins: {
      name: 'cors',
      type: origins,
      default: '*',
      help: `
        List of origins, such as https://example.com, whose web pages may read the responses of the JSON
        gateway. * stands for all.`,
    },
    hostWhitelist: {
      name: 'host-whitelist',
      type: list,
      default: '*',
      help: `
        List of host names to which HTTP requests without TLS may be sent. Requests to other names are
        rejected, which protects against DNS rebinding by web pages. * stands for all.`,
    },
  }),

  ...grouped('Peer security', {
    peerCertFile: {
      name: 'peer-cert-file',
      type: file,
      default: '',
      help: 'Path to the TLS certificate (PEM) for peer connections, incoming and outgoing.',
      file: peerSecurity('cert-file'),
    },
    peerKeyFile: {
      name: 'peer-key-file',
      type: file,
      default: '',
      help: 'Path to the TLS key (PEM) for peer connections.',
      file: peerSecurity('key-file'),
    },
    peerClientCertFile: {
      name: 'peer-client-cert-file',
      type: file,
      default: '',
      help: 'Path to the TLS certificate (PEM) for outgoing peer connections, if not --peer-cert-file.',
      file: peerSecurity('client-cert-file'),
    },
    peerClientKeyFile: {
      name: 'peer-client-key-file',
      type: file,
      default: '',
      help: 'Path to the TLS key (PEM) of --peer-client-cert-file.',
      file: peerSecurity('client-key-file'),
    },
    peerTrustedCaFile: {
      name: 'peer-trusted-ca-file',
      type: file,
      default: '',
      help: 'Path to the CA certificate (PEM) that peer certificates are verified against.',
      file: peerSecurity('trusted-ca-file'),
    },
    peerClientCertAuth: {
      name: 'peer-client-cert-auth',
      type: boolean,
      default: 'false',
      help: `
        Enable peer certificate authentication: reject peers without a certificate signed by
        --peer-trusted-ca-file.`,
      file: peerSecurity('client-cert-auth'),
    },
    peerCrlFile: {
      name: 'peer-crl-file',
      type: file,
      default: '',
      help: 'Path to a certificate revocation list (PEM or DER): reject peers whose certificate is on it.',
      file: peerSecurity('crl-file'),
    },
    peerCertAllowedCommonNames: {
      name: 'peer-cert-allowed-cn',
      type: list,
      default: '',
      help: 'List of allowed common names: reject peer certificates with any other common name.',
      file: peerSecurity('allowed-cn'),
    },
    peerCertAllowedHostnames: {
      name: 'peer-cert-allowed-hostname',
      type: list,
      default: '',
      help: 'List of allowed host names: reject peer certificates that are not valid for any of them.',
      file: peerSecurity('allowed-hostname'),
    },
    peerSkipClientSanVerification: {
      name: 'peer-skip-client-san-verification',
      type: boolean,
      default: 'false',
      help: 'Accept a peer whose certificate names neither the member nor the host of its peer URL.',
      file: peerSecurity('skip-client-san-verification'),
    },
    peerAutoTls: {
      name: 'peer-auto-tls',
      type: boolean,
      default: 'false',
      help: `
        Use a self-signed certificate for peer connections, unless --peer-cert-file is given, and do not
        verify the certificates of other replicas. It is created in the data directory. If there are replicas
        on other hosts, --peer-secret-file is required, too.`,
      file: peerSecurity('auto-tls'),
    },
  }),
};
