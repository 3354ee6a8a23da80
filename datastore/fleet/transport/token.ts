/**
 * The token with which a site joins: `SITE.SECRET.PIN`. The pin is a hash of the key of the fleet's CA. An
 * enrolment token has `fleet` in place of a site, and its user chooses the name.
 */
import { createHash, X509Certificate } from 'node:crypto';
import { ConfigError } from '../../config/errors.ts';
import { FLEET, problemOfSiteName } from '../objects/names.ts';

export interface JoinToken {
  readonly site: string;
  readonly secret: string;
  readonly pin: string;
}

export const hashOf = (data: Uint8Array | string): string => createHash('sha256').update(data).digest('hex');

export const keyHashOf = ({ publicKey }: X509Certificate): string =>
  hashOf(publicKey.export({ type: 'spki', format: 'der' }));

/** What a person compares before approving a site. */
export const fingerprintOfKey = (keyHash: string): string => keyHash.slice(0, 20);

export const pinOf = (caPem: string): string => keyHashOf(new X509Certificate(caPem));

export const tokenText = ({ site, secret, pin }: JoinToken): string => `${site}.${secret}.${pin}`;

/** @throws ConfigError, which does not repeat the text */
export function parseToken(text: string): JoinToken {
  const [, site, secret, pin] = /^([a-z0-9-]{1,40})\.([0-9a-f]{32})\.([0-9a-f]{64})$/.exec(text.trim()) ?? [];
  if (site === undefined)
    throw new ConfigError(
      'the token is damaged or incomplete: it must be as "edgestore fleet add" prints it',
    );
  return { site, secret: secret!, pin: pin! };
}

export const isEnrolmentToken = ({ site }: JoinToken): boolean => site === FLEET;

/**
 * The token as a site of this name uses it.
 * @param name '' if `flag` was not given
 * @throws ConfigError
 */
export function tokenFor(token: JoinToken, name: string, flag: string): JoinToken {
  if (!isEnrolmentToken(token)) {
    if (name === '' || name === token.site) return token;
    throw new ConfigError(`${flag} is ${name}, but the token is for ${token.site}`);
  }
  const problem = name === '' ? 'an enrolment token needs the name of this site' : problemOfSiteName(name);
  if (problem !== null) throw new ConfigError(`${flag}: ${problem}`);
  return { ...token, site: name };
}
