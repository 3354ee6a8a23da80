/**
 * The types of options' values: how a value is written, what it becomes, and the error for a malformed one.
 */
import { limits } from '../base/limits.ts';
import type { Level } from '../host/log.ts';
import { ConfigError } from './errors.ts';
import { parseBool, parseInteger, parseList } from './go-syntax.ts';
import { checkBind, checkHosts, isIpAddress, parseAddresses, type Address } from './urls.ts';

/** A path that the value of an option names. A socket is written, too. */
export interface NamedPath {
  readonly path: string;
  readonly use: 'read file' | 'written file' | 'written directory';
}

/** Takes a message about a value that is accepted, but not used as it is written. */
export type Warn = (warning: string) => void;

export interface ValueType<T> {
  /** Flags of type `boolean` need no value. Config files have other ways to write a duration or a list. */
  readonly syntax: 'text' | 'boolean' | 'integer' | 'duration' | 'list';
  /** @param option its name, for the error. @throws ConfigError */
  parse(text: string, option: string, warn?: Warn): T;
  /**
   * Of a duration. A number in a config file counts nanoseconds, as in etcd. One that comes to less than this
   * lacks its unit, and is refused.
   */
  readonly numberMinMs?: number;
  /** An empty value stands for the default. */
  readonly emptyIsDefault?: true;
  /** The paths in a value, which a container must mount. */
  paths?(value: T): readonly NamedPath[];
}

export function invalid(text: string, option: string, reason: string): ConfigError {
  return new ConfigError(`invalid value "${text}" for flag --${option}: ${reason}`);
}

/** A type whose values are checked further, or converted. */
export function refined<A, B>(
  type: ValueType<A>,
  refine: (value: A, option: string, text: string, warn: Warn) => B,
): ValueType<B> {
  return {
    ...type,
    paths: () => [],
    parse: (text, option, warn = () => {}) => refine(type.parse(text, option, warn), option, text, warn),
  };
}

export const text: ValueType<string> = { syntax: 'text', parse: (value) => value };

/** A file that the replica reads; may be empty. */
export const file: ValueType<string> = { ...text, paths: (path) => [{ path, use: 'read file' }] };

/** A directory in which the replica writes; may be empty. */
export const directory: ValueType<string> = {
  ...text,
  paths: (path) => [{ path, use: 'written directory' }],
};

export const nonEmptyText = refined(text, (value, option) => {
  if (value === '') throw new ConfigError(`--${option} must not be empty`);
  return value;
});

/** Empty, or like the value of a Kubernetes label. */
export const groupName = refined(text, (value, option) => {
  if (!/^[\w.-]{0,63}$/.test(value))
    throw invalid(value, option, 'use at most 63 letters, digits, dots, dashes and underscores');
  return value;
});

export const boolean: ValueType<boolean> = {
  syntax: 'boolean',
  parse(value, option) {
    const parsed = parseBool(value);
    if (parsed === undefined) throw invalid(value, option, 'must be true or false');
    return parsed;
  },
};

export const integer = ({ min = 0, max = Number.MAX_SAFE_INTEGER } = {}): ValueType<number> => ({
  syntax: 'integer',
  parse(value, option) {
    const parsed = parseInteger(value, min, max);
    if (parsed === undefined) throw invalid(value, option, `must be an integer from ${min} to ${max}`);
    return parsed;
  },
});

/** An integer of etcd. Go's flags read digits after a zero as octal. */
export const goInteger = (range: { min?: number; max?: number } = {}): ValueType<number> => ({
  syntax: 'integer',
  parse: (value, option) => integer(range).parse(value.replace(/^([+-]?)0(?=[0-7_]+$)/, '$10o'), option),
});

/** A limit that etcd takes at any size. A larger one is lowered, so that the command line still starts. */
export const atMost = (type: ValueType<number>, max: number): ValueType<number> =>
  refined(type, (value, option, _, warn) => {
    if (value > max) warn(`--${option} is lowered from ${value} to ${max}, the most that EdgeStore supports`);
    return Math.min(value, max);
  });

export const list: ValueType<readonly string[]> = {
  syntax: 'list',
  parse: (value) => parseList(value).filter((part) => part !== ''),
};

/** Other names of outputs. What a service writes to stderr is in the journal of systemd. */
const logStreams: ReadonlyMap<string, string> = new Map([
  ['default', 'stderr'],
  ['systemd/journal', 'stderr'],
  ['/dev/stderr', 'stderr'],
  ['/dev/stdout', 'stdout'],
]);

/** `stderr`, `stdout`, or paths of files, which zap also takes as URLs. */
export const logOutputs: ValueType<readonly string[]> = {
  ...refined(list, (outputs) => [
    ...new Set(outputs.map((output) => logStreams.get(output) ?? output.replace(/^file:\/\/(?=\/)/, ''))),
  ]),
  paths: (outputs) =>
    outputs
      .filter((output) => !['stderr', 'stdout', '/dev/null'].includes(output))
      .map((path) => ({ path, use: 'written file' })),
};

/** Origins of web pages, and `*` for all. */
export const origins = refined(list, (given, option): readonly string[] =>
  given.map((text) => {
    if (text === '*') return text;
    const url = URL.parse(text);
    if (url === null || !/^https?:$/.test(url.protocol) || url.href !== `${url.origin}/`)
      throw invalid(text, option, 'must be * or an origin like https://example.com');
    return url.origin;
  }),
);

export const oneOf = <const Choice extends string>(...choices: readonly Choice[]): ValueType<Choice> => ({
  syntax: 'text',
  parse(value, option) {
    const choice = choices.find((known) => known === value);
    if (choice === undefined) {
      const named = choices.filter((known) => known !== '');
      throw invalid(value, option, `must be one of ${named.join(', ')}`);
    }
    return choice;
  },
});

/** One of etcd's choices. Its config files have `key: ''` for the default. */
export const etcdChoice = <const Choice extends string>(
  ...choices: readonly Choice[]
): ValueType<Choice> => ({
  ...oneOf(...choices),
  emptyIsDefault: true,
});

const urls: ValueType<readonly Address[]> = {
  syntax: 'list',
  parse(value, option) {
    try {
      return parseAddresses(value);
    } catch (error) {
      throw invalid(value, option, (error as Error).message);
    }
  },
};

const sockets = (addresses: readonly Address[]): NamedPath[] =>
  addresses.map(({ path }) => ({ path, use: 'written file' }));

/** 0.0.0.0 takes the port for IPv6, too, unless an IPv6 address has it already (host/listen.ts). */
const bindsLast = ({ host, port }: Address, all: readonly Address[]): number =>
  Number(host === '0.0.0.0' && all.some((other) => other.port === port && other.host.includes(':')));

/** URLs to listen on. */
export const listenUrls: ValueType<readonly Address[]> = {
  ...refined(urls, (addresses, option) => {
    try {
      checkBind(addresses);
    } catch (error) {
      throw new ConfigError(`--${option}: ${(error as Error).message}`);
    }
    return addresses.toSorted((a, b) => bindsLast(a, addresses) - bindsLast(b, addresses));
  }),
  paths: sockets,
};

/** URLs that this replica tells others of. @param form what the error says that they must be */
export const advertisedUrls = (form: string): ValueType<readonly string[]> =>
  refined({ ...urls, emptyIsDefault: true }, (addresses, option, value) => {
    try {
      checkHosts(addresses);
    } catch (error) {
      throw new ConfigError(`--${option} "${value}" must be ${form} (${(error as Error).message})`);
    }
    return addresses.map(({ url }) => url);
  });

/** URLs whose host names stand for other replicas. */
export const remotePeerUrls = refined(urls, (addresses, option): readonly string[] => {
  try {
    const socket = addresses.find(({ path }) => path !== '');
    if (socket !== undefined) throw new ConfigError(`${socket.url}: a unix socket has no name to look up`);
    checkHosts(addresses);
  } catch (error) {
    throw new ConfigError(`--${option}: ${(error as Error).message}`);
  }
  return addresses.map(({ url }) => url);
});

/** Longest DNS name (RFC 1035). */
const DNS_NAME_MAX = 253;

/** Without the dot at its end; may be empty. */
export const dnsName = refined(text, (value, option) => {
  const name = value.replace(/\.$/, '');
  if (
    name !== '' &&
    (!/^[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?$/.test(name) || name.length > DNS_NAME_MAX)
  )
    throw invalid(name, option, 'must be a DNS name');
  return name;
});

export const dnsServers = refined(list, (servers, option) => {
  for (const server of servers) {
    const host = server.replace(/:\d{1,5}$/, '').replace(/^\[|\]$/g, '');
    if (!isIpAddress(server) && !isIpAddress(host))
      throw invalid(server, option, 'must be an IP address, or one with a port (10.0.0.1:53, [fd00::1]:53)');
  }
  return servers;
});

/** Null: not given. */
export const slot = refined(text, (value, option) =>
  value === '' ? null : integer({ max: limits.slots - 1 }).parse(value, option),
);

const bytesOf = (value: string): string => Buffer.from(value, 'utf8').toString('latin1');
/** A prefix of keys: one character for each byte, as keys are in memory. */
export const keyPrefix = refined(text, bytesOf);
export const keyPrefixes = refined(list, (prefixes): readonly string[] => prefixes.map(bytesOf));

/** zap's names, in any case; levels above error are logged as errors. */
export const logLevel = refined({ ...text, emptyIsDefault: true }, (value, option): Level => {
  const levels = oneOf('debug', 'info', 'warn', 'error', 'dpanic', 'panic', 'fatal');
  const level = levels.parse(value.toLowerCase().replace(/^warning$/, 'warn'), option);
  return level === 'debug' || level === 'info' || level === 'warn' ? level : 'error';
});
