/**
 * The proxy that kubectl takes from the environment (golang.org/x/net/http/httpproxy). Node's own support
 * does not know CIDR ranges in NO_PROXY, which is how most clusters are exempted.
 */
import { BlockList, isIP } from 'node:net';
import type { Environment } from './kubeconfig-files.ts';

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIP(address) === 6 ? 'ipv6' : 'ipv4');
const unbracketed = (host: string): string => host.replace(/^\[|\]$/g, '');

function inRange(host: string, address: string, bits: number): boolean {
  const widest = isIP(address) === 6 ? 128 : 32;
  if (isIP(host) === 0 || isIP(address) === 0 || !(bits <= widest)) return false;
  const range = new BlockList();
  range.addSubnet(address, bits, familyOf(address));
  return range.check(host, familyOf(host));
}

/** @param entry of NO_PROXY: `*`, a CIDR range, or an address or a domain with an optional port */
function exempts(entry: string, host: string, port: string): boolean {
  if (entry === '*') return true;
  const [, address, bits] = /^(.+)\/(\d+)$/.exec(entry) ?? [];
  if (address !== undefined) return inRange(host, address, Number(bits));
  const [, written = entry, onlyPort = port] = /^(\[.+\]|[^:]+):(\d+)$/.exec(entry) ?? [];
  const name = unbracketed(written).replace(/^\*\./, '.');
  if (name === '' || onlyPort !== port) return false;
  if (isIP(name) !== 0) return inRange(host, name, isIP(name) === 6 ? 128 : 32);
  if (isIP(host) !== 0) return false;
  return name.startsWith('.') ? host.endsWith(name) : host === name || host.endsWith(`.${name}`);
}

/**
 * The URL of the proxy for `server`; undefined for a direct connection.
 * @param direct entries that count as part of NO_PROXY
 */
export function proxyFromEnvironment(
  server: URL,
  environment: Environment,
  direct: readonly string[] = ['127.0.0.0/8', '::1'],
): string | undefined {
  const variable = (name: string): string => environment[name] || environment[name.toLowerCase()] || '';
  const secure = server.protocol === 'https:';
  const proxy = variable(secure ? 'HTTPS_PROXY' : 'HTTP_PROXY');
  const host = unbracketed(server.hostname);
  const port = server.port || (secure ? '443' : '80');
  const entries = [...direct, ...variable('NO_PROXY').toLowerCase().split(',')];
  if (proxy === '' || host === 'localhost' || entries.some((entry) => exempts(entry.trim(), host, port)))
    return undefined;
  return proxy.includes('://') ? proxy : `http://${proxy}`;
}
