/** The options with which a replica joins a fleet by itself. */
import { duration } from './durations.ts';
import { ConfigError } from './errors.ts';
import { grouped } from './option.ts';
import { boolean, file, invalid, refined, text } from './value-types.ts';

/** The port on which gateways listen by default. */
export const GATEWAY_PORT = 2390;

/** Just below the four minutes after which common load balancers forget an idle connection. */
export const PING_INTERVAL_MS = 232_000;

/** @throws ConfigError */
export function parseHubUrl(given: string): { host: string; port: number } {
  const url = URL.parse(given);
  if (url?.protocol !== 'wss:' || url.href !== `wss://${url.host}/`)
    throw new ConfigError(`the URL of a hub must be like wss://hub.example:${GATEWAY_PORT}, not "${given}"`);
  return { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || 443) };
}

export const fleetOptions = grouped('Replication', {
  fleetHub: {
    name: 'fleet-hub',
    type: refined(text, (url) => {
      if (url !== '') parseHubUrl(url);
      return url;
    }),
    default: '',
    help: `
      URL of the hub of a fleet, such as wss://hub.example:${GATEWAY_PORT}. It takes precedence over the URL
      that "edgestore fleet join" has stored.`,
  },
  fleetTokenFile: {
    name: 'fleet-token-file',
    type: file,
    default: '',
    help: `
      Path to a file with the token of "edgestore fleet add" or "edgestore fleet token", to join the hub of
      --fleet-hub. All replicas of a site may have the same. It is read only while the site has no
      certificate that the hub accepts.`,
  },
  fleetSite: {
    name: 'fleet-site',
    type: text,
    default: '',
    help: 'The name of this site, if --fleet-token-file has an enrolment token. The same on all replicas.',
  },
  fleetKubeconfig: {
    name: 'fleet-kubeconfig',
    type: file,
    default: '',
    help: `
      Path to a kubeconfig with the rights of cluster-admin, for a kube-apiserver that uses this replica. What
      the hub sends is then written through it, so that the site's validation, admission, allocation and
      encryption apply. The file and the apiserver may appear later.`,
  },
  fleetSendEncrypted: {
    name: 'fleet-send-encrypted',
    type: boolean,
    default: 'false',
    help: `
      Also send the objects that the site's apiserver encrypts to the hub, which stores them in clear text.
      Needs --fleet-kubeconfig.`,
  },
  fleetLogs: {
    name: 'fleet-logs',
    type: boolean,
    default: 'false',
    help: 'Answer "kubectl logs" at the hub for the pods of this site. Needs --fleet-kubeconfig.',
  },
  fleetPingIntervalMs: {
    name: 'fleet-ping-interval',
    type: refined(duration(), (ms, option) => {
      if (ms < 5_000 || ms > 300_000) throw invalid(`${ms / 1_000}s`, option, 'it must be from 5s to 5m');
      return ms;
    }),
    default: `${PING_INTERVAL_MS / 1_000}s`,
    help: `
      Time between pings on an idle link to the hub, from 5s to 5m. Lower it if a proxy or a NAT ends idle
      connections sooner. A ping with its answer takes about 260 bytes.`,
  },
});
