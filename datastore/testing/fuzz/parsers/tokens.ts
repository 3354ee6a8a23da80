/** Tokens with which clients name their user: JSON Web Tokens. */
import { JsonWebTokens } from '../../../kv/auth/jwt.ts';
import { jwtKey } from '../../../kv/auth/jwt-key.ts';
import { mutate } from '../mutate.ts';
import type { Parser } from '../runner.ts';

const encode = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString('base64url');

export const tokens: Parser = {
  name: 'tokens',
  description: 'JSON Web Tokens of clients; no forged one is accepted',
  open() {
    const keyOf = (secret: string) =>
      jwtKey({ publicKey: null, privateKey: Buffer.from(secret), signMethod: 'HS256' });
    const options = { signMethod: 'HS256', ttlMs: 60_000, clock: { wallMs: () => 0 }, revision: () => 1 };
    const own = new JsonWebTokens({ ...options, key: keyOf('the secret of the cluster') });
    const genuine = own.issue('alice');
    const forged = new JsonWebTokens({ ...options, key: keyOf('another secret') }).issue('root');
    const unsigned = `${encode({ alg: 'none' })}.${encode({ username: 'root', revision: 1 })}.`;
    const all = [genuine, forged, unsigned].map((token) => Buffer.from(token));
    const signatures = new Set([genuine.split('.')[2]]);
    return {
      feed(random) {
        const token = mutate(random, random.pick(all), all).toString('latin1');
        const identity = own.identify(token);
        if (identity === null) return 'refused';
        // Base64 has several texts for the same bytes, and Buffer skips what is not base64.
        if (identity.user !== 'alice') throw new Error(`a forged token was accepted: ${token}`);
        return signatures.has(token.split('.')[2]) ? 'accepted' : 'accepted in another spelling';
      },
    };
  },
};
