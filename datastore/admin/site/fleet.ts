/** Lets the cluster of this machine join a fleet. The certificate is kept in the store, for all machines. */
import { ConfigError } from '../../config/errors.ts';
import { parseHubUrl } from '../../config/fleet-options.ts';
import { join, moveHub, readCredentials } from '../../fleet/link/join.ts';
import { RejectedError } from '../../fleet/transport/dial.ts';
import { parseToken } from '../../fleet/transport/token.ts';
import type { JoinToken } from '../../fleet/transport/token.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { RemoteKv } from '../fleet/remote-kv.ts';
import { readIfPresent } from './files.ts';
import { localTarget } from './status.ts';

export interface FleetAccess {
  readonly url: string;
  readonly token: JoinToken;
}

/** @returns null if neither flag is given @throws ConfigError */
export function fleetAccess(url: string | undefined, tokenFile: string | undefined): FleetAccess | null {
  if (url === undefined && tokenFile === undefined) return null;
  if (url === undefined || tokenFile === undefined)
    throw new ConfigError('--fleet-hub and --fleet-token-file must be given together');
  parseHubUrl(url);
  const text = readIfPresent(tokenFile);
  if (text === null) throw new ConfigError(`--fleet-token-file: ${tokenFile} does not exist`);
  return { url, token: parseToken(text) };
}

/** The replica must be serving. @throws ConfigError */
export async function joinFleet(root: string, { url, token }: FleetAccess): Promise<void> {
  const { endpoint, credentials } = localTarget(root);
  const kv = new RemoteKv(endpoint, credentials);
  try {
    await join(kv, url, token, 'command', nodeClock).catch(async (error: unknown) => {
      if (!(error instanceof RejectedError) || (await readCredentials(kv)) === null) throw error;
      // An earlier run has used the token. This fails unless the hub accepts the certificate of that run.
      await moveHub(kv, url, nodeClock);
    });
  } catch (error) {
    const reason = (error as Error).message;
    throw new ConfigError(`the site is set up, but cannot join ${url}: ${reason}. Run this command again`);
  } finally {
    kv.close();
  }
}
