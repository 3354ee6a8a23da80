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
    help: 'hub: use this etcd, or this single EdgeStore replica. Otherwise another name for --endpoints.',
  },
  listen: { type: 'string', value: 'HOST:PORT', default: `0.0.0.0:${GATEWAY_PORT}`, help: 'hub: for sites.' },
  'listen-metrics': {
    type: 'string',
    value: 'HOST:PORT',
    default: `127.0.0.1:${GATEWAY_PORT + 1}`,
    help: 'hub: for /metrics, /livez and /readyz; empty for none.',
  },
  'local-resources': {
    type: 'string',
    value: 'NAME,...',
    default: '',
    help: 'hub: further resources that do not cross, such as secrets or example.com/widgets.',
  },
  'audit-log': {
    type: 'string',
    value: 'FILE',
    default: 'stderr',
    help: 'hub: gets a line for each change by a site. Also stdout or off.',
  },
  label: {
    type: 'string',
    multiple: true,
    value: 'KEY=VALUE',
    help: 'add: a label of the site. Repeatable.',
  },
  ttl: { type: 'string', value: 'DURATION', default: '24h', help: 'add: how long the token holds.' },
  token: { type: 'string', value: 'TOKEN', help: 'join: the token. Without one, only the URL changes.' },
  'token-file': { type: 'string', value: 'FILE', help: 'join: a file with the token.' },
  show: {
    type: 'string',
    value: 'ID',
    help: 'conflicts: print this lost version, for "kubectl apply -f -".',
  },
  'keep-objects': { type: 'boolean', default: false, help: "remove: leave the site's objects at the hub." },
  'data-dir': {
    type: 'string',
    value: 'DIRECTORY',
    help: `hub: of its replica. dev: for data and logs, by default ${DEMO_DIRECTORY}.`,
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

export const fleetUsage = usage(
  'edgestore fleet COMMAND [flags]',
  [
    `
      Each site of a fleet is a Kubernetes cluster of its own. A hub shows and edits the objects of all sites.
      The commands talk to the store of the hub or of the site, at --endpoints.`,
    `  At the hub:
  hub [-- FLAGS]        run a gateway and, without --etcd, a replica with FLAGS of "serve"
  apiserver-flags FILE  print the flags for the hub's kube-apiserver, and write a FILE that they name
  add SITE              print a token for one use; again for a site that is replaced
  status [SITE]         show the links; the exit code is 1 if one is down
  conflicts SITE        show the changes that have lost to one at the other end
  takeover SITE         let a replica go on without the last changes of one that is gone
  remove SITE           revoke its certificate and delete its objects at the hub; the site keeps them

  At a site:
  join URL              join the hub at wss://HOST:PORT, with all replicas
  status                show the link of each replica; the exit code is 1 if none carries it
  leave                 end the link; both ends keep their objects

  dev                   run a hub and two sites on this machine`,
  ],
  flags,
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
export function prefixFrom({ prefix }: FleetValues): string {
  if (!/^\/[!-~]+$/.test(prefix)) throw new ConfigError(`--prefix must be like /registry/, not ${prefix}`);
  return prefix.replace(/\/*$/, '/');
}
