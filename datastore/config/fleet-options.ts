/** The options with which a replica joins a fleet by itself. */
import { ConfigError } from './errors.ts';
import { grouped } from './option.ts';
import { file, refined, text } from './value-types.ts';

/** The port on which gateways listen by default. */
export const GATEWAY_PORT = 2390;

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
      Path to a file with the token of "edgestore fleet add", to join the hub of --fleet-hub. All replicas of
      a site may have the same. It is read only while the site has no certificate that the hub accepts.`,
  },
});
