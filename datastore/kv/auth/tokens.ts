import { errAuthFailed } from '../../base/errors.ts';
import type { Identity } from './types.ts';

/** Issues and checks the tokens with which clients name their user. */
export interface Tokens {
  /** @throws EtcdError if this replica issues none */
  issue(user: string): string;
  /** The user that a token names; null: the token is not valid. */
  identify(token: string): Identity | null;
}

/** --auth-token='': users authenticate with certificates only. */
export const noTokens: Tokens = {
  issue() {
    throw errAuthFailed();
  },
  identify: () => null,
};

/**
 * The text by which a valid token may be kept in memory. It is a copy, because a part of a string keeps the
 * whole header. Null if the signature is not spelled as it was issued: decoders skip padding, so a client
 * could make any number of long tokens from one.
 */
export function textToKeep(token: string): string | null {
  const signature = token.slice(token.lastIndexOf('.') + 1);
  const isExact = Buffer.from(signature, 'base64url').toString('base64url') === signature;
  return isExact ? Buffer.from(token).toString() : null;
}
