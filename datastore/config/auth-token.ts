/** The value of --auth-token, as in etcd (server/auth/store.go, options.go). */
import { ConfigError } from './errors.ts';
import { parseDuration } from './go-syntax.ts';
import { didYouMean } from './suggest.ts';
import type { ValueType } from './value-types.ts';

export type AuthTokenSetting =
  /** Users authenticate with certificates only. */
  | { readonly type: 'none' }
  | { readonly type: 'simple' }
  | {
      readonly type: 'jwt';
      /** Files with the keys; empty: not given. */
      readonly publicKeyFile: string;
      readonly privateKeyFile: string;
      readonly signMethod: string;
      readonly ttlMs: number;
    };

const JWT_OPTIONS = ['pub-key', 'priv-key', 'sign-method', 'ttl'];
const TTL_DEFAULT = '5m';

export const authToken: ValueType<AuthTokenSetting> = {
  syntax: 'text',
  parse(value, option, warn = () => {}) {
    const [type, ...pairs] = value.split(',');
    const problem = (reason: string): ConfigError =>
      new ConfigError(`invalid value "${value}" for flag --${option}: ${reason}`);
    if (type !== 'jwt' && type !== 'simple' && type !== '')
      throw problem('must be simple, jwt with its options, or empty');
    const known = type === 'jwt' ? JWT_OPTIONS : [];
    const given = new Map<string, string>();
    for (const pair of pairs) {
      const [name = '', ...rest] = pair.split('=');
      if (rest.length !== 1 || given.has(name))
        throw problem(`the options of jwt are ${JWT_OPTIONS.join(', ')}, each at most once, as NAME=VALUE`);
      given.set(name, rest[0]!);
      if (!known.includes(name)) warn(`--${option}: the option ${name} is ignored${didYouMean(name, known)}`);
    }
    if (type !== 'jwt') return { type: type === '' ? 'none' : 'simple' };
    const ttlMs = parseDuration(given.get('ttl') || TTL_DEFAULT);
    if (ttlMs === undefined) throw problem('ttl must be a duration, for example 5m');
    return {
      type: 'jwt',
      publicKeyFile: given.get('pub-key') ?? '',
      privateKeyFile: given.get('priv-key') ?? '',
      signMethod: given.get('sign-method') ?? '',
      ttlMs,
    };
  },
  paths: (token) =>
    token.type === 'jwt'
      ? [token.publicKeyFile, token.privateKeyFile].map((path) => ({ path, use: 'read file' }))
      : [],
};
