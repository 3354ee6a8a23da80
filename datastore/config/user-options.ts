/** Options of etcd for users and roles. */
import { authToken } from './auth-token.ts';
import { grouped } from './option.ts';
import { atMost, goInteger, refined } from './value-types.ts';

const TOKEN_TTL_S = 300;
const YEAR_S = 31_536_000;
const BCRYPT_COST = 10;

export const userOptions = grouped('Users', {
  authToken: {
    name: 'auth-token',
    type: authToken,
    default: 'simple',
    help: `
      Type of the tokens that authenticated users get: 'simple', or 'jwt' with its options, for example
      jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m. Must be the same on all replicas.`,
  },
  authTokenTtlS: {
    name: 'auth-token-ttl',
    type: refined(atMost(goInteger(), YEAR_S), (seconds) => seconds || TOKEN_TTL_S),
    default: String(TOKEN_TTL_S),
    help: 'Time, in seconds, after which a simple token expires if it is not used.',
  },
  bcryptCost: {
    name: 'bcrypt-cost',
    type: refined(goInteger(), (cost, option, _, warn) => {
      if (cost >= 4 && cost <= 31) return cost;
      warn(`--${option}=${cost} is not from 4 to 31; using ${BCRYPT_COST}, as etcd does`);
      return BCRYPT_COST;
    }),
    default: String(BCRYPT_COST),
    help: 'Cost of the bcrypt hashes of passwords. Each increment doubles the time that a hash takes.',
  },
});
