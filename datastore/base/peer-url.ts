/** The parts of a peer URL. As in etcd, `unix://name` is the socket file `name`, and `unixs` adds TLS. */

export interface PeerUrl {
  readonly secure: boolean;
  /**
   * The name that the peer's certificate must have; IPv6 without brackets. For a unix socket it is
   * `localhost`, unless the name of the file has the form `host:port`.
   */
  readonly host: string;
  readonly port: number;
  /** The file of a unix socket; null for TCP. */
  readonly socketPath: string | null;
  /** What is requested from the peer: `/`, perhaps with a query. */
  readonly target: string;
}

/** The lookahead rejects a line break at once. The rest would search for it again from each `/?`. */
const UNIX = /^(?=.*$)unix(s?):(?:\/\/)?(.+?)(\/\?.*)?$/i;
const HOST_PORT = /^([\w.-]+):\d+$/;

/** @throws Error if it is not an http, https, unix or unixs URL */
export function parsePeerUrl(url: string): PeerUrl {
  const [, tls, socketPath, target = '/'] = UNIX.exec(url) ?? [];
  if (socketPath !== undefined) {
    const host = HOST_PORT.exec(socketPath)?.[1] ?? 'localhost';
    return { secure: tls !== '', host, port: 0, socketPath, target };
  }
  const { protocol, hostname, port, pathname, search } = new URL(url);
  if (protocol !== 'http:' && protocol !== 'https:')
    throw new Error(`peer URL ${url}: http, https, unix or unixs expected`);
  const secure = protocol === 'https:';
  return {
    secure,
    host: hostname.replace(/^\[|\]$/g, ''),
    port: port === '' ? (secure ? 443 : 80) : Number(port),
    socketPath: null,
    target: pathname + search,
  };
}
