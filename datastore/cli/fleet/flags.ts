/** The flags and the help of `edgestore fleet`. */
import { parseArgs } from 'node:util';
import { ConfigError } from '../../config/errors.ts';
import { GATEWAY_PORT } from '../../config/fleet-options.ts';
import { helpFlag, outputFlag, usage } from '../flags.ts';
import { endpointsFlags } from '../target.ts';

export const DEMO_DIRECTORY = '.data/fleet';

const flags = {
  etcd: {
    type: 'string',
    value: 'URL,...',
    help: 'The store of the hub: etcd, one EdgeStore replica, or a quorum group. Another name for --endpoints.',
  },
  listen: {
    type: 'string',
    value: 'HOST:PORT',
    default: `0.0.0.0:${GATEWAY_PORT}`,
    help: 'Address at which sites connect.',
  },
  'listen-metrics': {
    type: 'string',
    value: 'HOST:PORT',
    default: `127.0.0.1:${GATEWAY_PORT + 1}`,
    help: 'Address for /metrics, /livez and /readyz; empty for none.',
  },
  'local-resources': {
    type: 'string',
    value: 'NAME,...',
    default: '',
    help: 'Further resources that are not synchronized, such as secrets or example.com/widgets.',
  },
  'protect-sites': {
    type: 'boolean',
    default: false,
    help: "Keep commands for the whole fleet off the sites' objects, and let deletions of their data need confirmation. Give it to all gateways.",
  },
  'audit-log': {
    type: 'string',
    value: 'FILE',
    default: 'stderr',
    help: 'File that gets a line for each change by a site. Also stdout or off.',
  },
  label: {
    type: 'string',
    multiple: true,
    value: 'KEY=VALUE',
    help: 'A label of the site. Repeatable.',
  },
  ttl: { type: 'string', value: 'DURATION', default: '24h', help: 'How long the token is valid.' },
  token: { type: 'string', value: 'TOKEN', help: 'The token. Without one, only the URL changes.' },
  site: { type: 'string', value: 'NAME', help: 'The name that this site takes with an enrolment token.' },
  revoke: { type: 'boolean', default: false, help: 'Revoke all enrolment tokens, and print no new one.' },
  fingerprint: {
    type: 'string',
    value: 'HEX',
    help: 'Approve the site only if it has enrolled with the key of this fingerprint.',
  },
  file: {
    type: 'string',
    value: 'FILE',
    help: 'Approve the sites in this list of names and fingerprints; - for standard input.',
  },
  'logs-socket': {
    type: 'string',
    value: 'FILE',
    help: `A Unix socket on which the hub's apiserver passes "kubectl logs" to a gateway.`,
  },
  'token-file': { type: 'string', value: 'FILE', help: 'A file with the token.' },
  show: {
    type: 'string',
    value: 'ID',
    help: 'Print this lost version, for "kubectl apply -f -".',
  },
  timeout: {
    type: 'string',
    value: 'DURATION',
    help: 'Stop waiting after this time. Without it, rollout waits until the end, and others up to a minute.',
  },
  'dry-run': { type: 'boolean', default: false, help: 'Only print what would be done.' },
  'keep-objects': { type: 'boolean', default: false, help: "Leave the site's objects at the hub." },
  'data-dir': {
    type: 'string',
    value: 'DIRECTORY',
    help: `Where the data are kept. Default of "fleet dev": ${DEMO_DIRECTORY}.`,
  },
  prefix: {
    type: 'string',
    value: 'PREFIX',
    default: '/registry/',
    help: "The hub apiserver's --etcd-prefix.",
  },
  ...endpointsFlags,
  ...outputFlag,
  ...helpFlag,
} as const;

const TLS = ['cacert', 'cert', 'key', 'user'] as const;
const STORE = [...TLS, 'endpoints', 'endpoint', 'etcd', 'prefix'] as const;
const OBJECT = 'OBJECT is like deployments/shop/web, or a namespace for all in it. Default: all objects.';

export const fleetUsage = usage(
  'edgestore fleet COMMAND [flags]',
  [
    `
      Each site of a fleet is a Kubernetes cluster of its own. A hub shows and edits the objects of all
      sites.`,
    `
      The commands talk to the store at --endpoints: join and leave to that of a site, status to either, and
      the others to that of the hub.`,
  ],
  flags,
  {
    hub: {
      words: '[-- FLAGS]',
      summary: 'Run a fleet gateway and, without --etcd, a replica with FLAGS of "serve".',
      flags: [
        ...TLS,
        'etcd',
        'prefix',
        'listen',
        'listen-metrics',
        'local-resources',
        'protect-sites',
        'audit-log',
        'logs-socket',
        'data-dir',
      ],
    },
    'apiserver-flags': {
      words: 'FILE',
      summary: "Print the flags for the hub's kube-apiserver, and write a FILE that they name.",
      flags: ['logs-socket'],
    },
    add: {
      words: 'SITE',
      summary: 'Print a join token for one use. Run it again for a site that is replaced.',
      flags: [...STORE, 'label', 'ttl'],
    },
    token: {
      summary: 'Print an enrolment token for many sites, each of which then needs approval.',
      flags: [...STORE, 'label', 'ttl', 'revoke'],
    },
    approve: {
      words: '[SITE]',
      summary: 'Let in sites that have used an enrolment token, or list those that wait.',
      description: [
        `
          Each line of --file has a name and a fingerprint. It may also be a CSV file with the columns "site"
          and "fingerprint". A line that is wrong holds up no other, and makes the exit code 1.`,
      ],
      flags: [...STORE, 'fingerprint', 'file', 'output'],
    },
    status: {
      words: '[SITE]',
      summary: 'Show the links between the hub and its sites, and the version of each site.',
      description: [
        `
          At the hub, the exit code is 1 if a link is down. At a site, the command shows each replica, and
          the exit code is 1 if none of them carries the link.`,
      ],
      flags: [...STORE, 'output'],
    },
    rollout: {
      words: '[NAMESPACE]',
      summary: 'Follow the rollout of a namespace to its end, or list the rollouts of all.',
      description: [
        `
          It names the sites that fail, differ or are away. The exit code is 1 if a rollout has stopped, or if
          the one that it follows is not complete within --timeout.`,
      ],
      flags: [...STORE, 'output', 'timeout'],
    },
    undo: {
      words: 'NAMESPACE',
      summary: 'Give the shared objects of a namespace the values from before the last change.',
      flags: [...STORE, 'dry-run', 'timeout'],
    },
    diff: {
      words: '[SITE] [OBJECT]',
      summary: 'Show what sites have changed in their copies of shared objects.',
      description: [OBJECT, 'The exit code is 1 if there are changes.'],
      flags: [...STORE, 'output'],
    },
    reset: {
      words: 'SITE [OBJECT]',
      summary: 'Discard the changes of a site to its copies, and bring back those that it has deleted.',
      description: [OBJECT],
      flags: [...STORE, 'dry-run', 'timeout'],
    },
    withdraw: {
      words: 'SITE [OBJECT]',
      summary: 'Delete the copies that a site keeps only because they may own data.',
      description: [OBJECT],
      flags: [...STORE, 'dry-run', 'timeout'],
    },
    conflicts: {
      words: 'SITE',
      summary: 'Show the changes that have lost to one at the other end.',
      flags: [...STORE, 'output', 'show'],
    },
    takeover: {
      words: 'SITE',
      summary: 'Let a replica go on without the last changes of one that is gone.',
      flags: STORE,
    },
    remove: {
      words: 'SITE',
      summary: "Revoke a site's certificate and delete its objects at the hub. The site keeps them.",
      flags: [...STORE, 'keep-objects'],
    },
    join: {
      words: 'URL',
      summary: 'Join the hub at wss://HOST:PORT, with all replicas of this site.',
      flags: [...STORE, 'token', 'token-file', 'site'],
    },
    leave: {
      summary: 'End the link of this site. Both ends keep their objects.',
      flags: STORE,
    },
    dev: {
      summary: 'Run a hub and two sites on this machine.',
      flags: ['data-dir'],
    },
  },
);

export const parseFleetArguments = (args: readonly string[]) =>
  parseArgs({ args: [...args], options: flags, allowPositionals: true, tokens: true });

export type FleetValues = ReturnType<typeof parseFleetArguments>['values'];

export interface Invocation {
  readonly values: FleetValues;
  /** The arguments after the command. */
  readonly words: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly print: (text: string) => void;
}

/** With the final slash. @throws ConfigError */
export function prefixFrom({ prefix }: Pick<FleetValues, 'prefix'>): string {
  if (!/^\/[!-~]+$/.test(prefix)) throw new ConfigError(`--prefix must be like /registry/, not ${prefix}`);
  return prefix.replace(/\/*$/, '/');
}
