/** Lets the cluster of this machine join a fleet. The certificate is kept in the store, for all machines. */
import { ConfigError } from '../../config/errors.ts';
import { parseHubUrl } from '../../config/fleet-options.ts';
import { approvalCommand, join, moveHub, readCredentials } from '../../fleet/link/join.ts';
import { RejectedError } from '../../fleet/transport/dial.ts';
import { isEnrolmentToken, parseToken, tokenFor, type JoinToken } from '../../fleet/transport/token.ts';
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

/**
 * The replica must be serving.
 * @param machine with an enrolment token, the site gets this name unless it has one
 * @returns what to tell the user
 * @throws ConfigError
 */
export async function joinFleet(root: string, { url, token }: FleetAccess, machine: string): Promise<string> {
  const { endpoint, credentials } = localTarget(root);
  const kv = new RemoteKv(endpoint, credentials);
  try {
    const before = await readCredentials(kv);
    const named = isEnrolmentToken(token) ? tokenFor(token, before?.site ?? machine, '--name') : token;
    const joined = await join(kv, url, named, 'command', nodeClock).catch(async (error: unknown) => {
      if (!(error instanceof RejectedError) || before === null) throw error;
      // An earlier run has used the token. This fails unless the hub accepts the certificate of that run.
      return moveHub(kv, url, nodeClock);
    });
    return isEnrolmentToken(token) && joined.cert !== before?.cert
      ? `This site has enrolled. It gets nothing until you run at the hub: ${approvalCommand(joined)}`
      : `This site is ${joined.site} in the fleet. "edgestore fleet status" shows its link.`;
  } catch (error) {
    const reason = (error as Error).message;
    throw new ConfigError(`the site is set up, but cannot join ${url}: ${reason}. Run this command again`);
  } finally {
    kv.close();
  }
}
