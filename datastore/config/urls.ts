/** URLs to listen on and to advertise, with etcd's syntax and error messages. */
import { ConfigError } from './errors.ts';
import { parseList } from './go-syntax.ts';

/** `host:port` with the host in brackets if it is IPv6; the host may be empty. */
const HOST_PORT = /^(\[[0-9a-fA-F:.%]+\]|[^:[\]/]*):(\d{1,5})$/;
const IPV4 = /^\d{1,3}(\.\d{1,3}){3}$/;
const IPV6_CHARACTERS = /^[0-9a-fA-F:.]+$/;

/** Whether `host` is an IP address and not a name. IPv6 is without brackets. */
export const isIpAddress = (host: string): boolean => IPV4.test(host) || isIpv6Address(host);

/** With at least two colons. */
const isIpv6Address = (host: string): boolean =>
  IPV6_CHARACTERS.test(host) && host.indexOf(':') !== host.lastIndexOf(':');

/** Whether a host is this one: only its own processes can connect to it. */
export const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '::1' || (IPV4.test(host) && host.startsWith('127.'));

/** A parsed URL. As in etcd, `unix://host:port` is a socket file `host:port` in the working directory. */
export interface Address {
  readonly url: string;
  readonly scheme: 'http' | 'https' | 'unix' | 'unixs';
  readonly tls: boolean;
  /** Without brackets. Empty: all interfaces, or a unix socket. */
  readonly host: string;
  readonly port: number;
  /** Of the unix socket; empty for TCP. */
  readonly path: string;
}

/** Parses a URL: a scheme and `host:port`, without a path. @throws ConfigError */
export function parseAddress(text: string): Address {
  const url = text.trim().replace(/^https?:/i, (scheme) => scheme.toLowerCase());
  if (url === '') throw new ConfigError('a URL is empty: remove the comma before or after it');
  const match = /^([a-zA-Z][a-zA-Z0-9+.-]*):(?:\/\/)?(.*)$/.exec(url);
  const scheme = match?.[1]?.toLowerCase();
  const rest = match?.[2] ?? '';
  if (scheme === 'unix' || scheme === 'unixs') {
    if (rest === '') throw new ConfigError(`URL of a unix socket needs a path: ${url}`);
    return { url, scheme, tls: scheme === 'unixs', host: '', port: 0, path: rest };
  }
  if (scheme !== 'http' && scheme !== 'https') {
    throw new ConfigError(`URL scheme must be http, https, unix, or unixs: ${url}`);
  }
  const slash = rest.indexOf('/');
  const authority = slash < 0 ? rest : rest.slice(0, slash);
  const hostPort = HOST_PORT.exec(authority);
  if (hostPort === null || Number(hostPort[2]) > 65_535) {
    throw new ConfigError(`URL address does not have the form "host:port": ${url}`);
  }
  if (slash >= 0) throw new ConfigError(`URL must not contain a path: ${url}`);
  const host = (hostPort[1] ?? '').replace(/^\[|\]$/g, '');
  return { url, scheme, tls: scheme === 'https', host, port: Number(hostPort[2]), path: '' };
}

/** Parses a comma-separated list. Like etcd, sorts it and removes duplicates. @throws ConfigError */
export function parseAddresses(text: string): Address[] {
  const byUrl = new Map(
    parseList(text).map((part) => {
      const address = parseAddress(part);
      return [address.url, address] as const;
    }),
  );
  return [...byUrl.values()].sort((a, b) => (a.url < b.url ? -1 : 1));
}

/** A URL to listen on has an IP address, localhost or no host at all. @throws ConfigError */
export function checkBind(addresses: readonly Address[]): void {
  for (const { scheme, host, url } of addresses) {
    if (scheme === 'unix' || scheme === 'unixs') continue;
    if (host === 'localhost' || IPV4.test(host) || host.includes(':')) continue;
    throw new ConfigError(`expected IP in URL for binding (${url})`);
  }
}

/** A URL to advertise has a host. @throws ConfigError */
export function checkHosts(addresses: readonly Address[]): void {
  for (const { scheme, host, url } of addresses) {
    if (scheme !== 'unix' && scheme !== 'unixs' && host === '')
      throw new ConfigError(`unexpected empty host (${url})`);
  }
}
