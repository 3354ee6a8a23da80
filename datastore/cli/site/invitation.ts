/**
 * Hands the keys of the cluster to one new machine. The line that a person carries over is the pre-shared key
 * of a TLS connection: it proves each side to the other, and is worthless afterwards.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, request } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { json } from 'node:stream/consumers';
import { ConfigError } from '../../config/errors.ts';
import type { ClusterKeys } from './keys.ts';
import { checkSettings, type SiteMember, type SiteSettings } from './settings.ts';

/**
 * With TLS 1.3, a server could ignore the key and present a certificate instead. ECDHE keeps a recorded
 * connection secret from someone who finds the line later.
 */
const TLS = { maxVersion: 'TLSv1.2', ciphers: 'ECDHE-PSK-CHACHA20-POLY1305' } as const;
const HANDSHAKE_MS = 10_000;
const RESPONSE_MS = 120_000;
const MAX_CONNECTIONS = 64;
/** So that one stranger cannot take all connections. */
const MAX_CONNECTIONS_PER_ADDRESS = 8;

export interface InvitationOptions {
  readonly site: Pick<SiteSettings, 'address' | 'cluster'>;
  readonly port: number;
  readonly validMs: number;
  /** If it rejects, the guest gets the message, and the invitation stays open. */
  readonly settingsFor: (guest: Omit<SiteMember, 'slot'>) => Promise<SiteSettings>;
  /** Called at most once. */
  readonly admit: (guest: SiteSettings, from: string) => Promise<ClusterKeys>;
}

/** @returns the line, and whether it was used before it expired */
export async function openInvitation(
  options: InvitationOptions,
): Promise<{ line: string; used: Promise<boolean> }> {
  const secret = randomBytes(24);
  const end = Promise.withResolvers<boolean>();
  let isOpen = true;
  const answer = async (
    { method, url, socket }: IncomingMessage,
    response: ServerResponse,
  ): Promise<object> => {
    const closed = once(response, 'close');
    const query = new URL(url ?? '', 'https://site').searchParams;
    const site = await options.settingsFor({
      name: query.get('name') ?? '',
      address: query.get('address') ?? '',
    });
    if (!isOpen) throw new ConfigError('the join token has been used, or has expired');
    // Earlier releases would ignore the group, and set up a cell.
    if (site.group !== undefined && !query.has('groups'))
      throw new ConfigError('this site is a group. The new machine needs EdgeStore 0.9.0 or later');
    if (method !== 'POST') return { site };
    isOpen = false;
    clearTimeout(timer);
    const keys = options.admit(site, socket.remoteAddress ?? '');
    end.resolve(closed.then(() => keys).then(() => true));
    return { site, keys: await keys };
  };
  const server = createServer(
    { ...TLS, handshakeTimeout: HANDSHAKE_MS, pskCallback: () => secret },
    (incoming, response) => {
      void answer(incoming, response)
        .catch((error: Error) => ({ error: error.message }))
        .then((body) => response.end(JSON.stringify(body)));
    },
  );
  server.maxConnections = MAX_CONNECTIONS;
  const addresses = new Map<Socket, string | undefined>();
  server.on('connection', (socket: Socket) => {
    const open = [...addresses.values()].filter((address) => address === socket.remoteAddress);
    addresses.set(socket, socket.remoteAddress);
    socket.once('close', () => addresses.delete(socket));
    if (open.length >= MAX_CONNECTIONS_PER_ADDRESS) socket.destroy();
  });
  await once(server.listen(options.port, '0.0.0.0'), 'listening');
  const timer = setTimeout(() => {
    isOpen = false;
    end.resolve(false);
  }, options.validMs);
  const { port } = server.address() as AddressInfo;
  return {
    line: `${options.site.address}:${port}/${options.site.cluster}/${secret.toString('hex')}`,
    used: end.promise.finally(() => server.close()),
  };
}

/** @throws ConfigError, which does not repeat the line */
export function parseLine(line: string): { host: string; cluster: string; secret: Buffer } {
  const [, host, cluster = '', secret = ''] =
    /^([\w.-]+:\d+)\/(\w+)\/([0-9a-f]{48})$/.exec(line.trim()) ?? [];
  if (host === undefined)
    throw new ConfigError('the join token is incomplete. It looks like ADDRESS:PORT/CLUSTER/SECRET');
  return { host, cluster, secret: Buffer.from(secret, 'hex') };
}

interface Welcome {
  readonly site: SiteSettings;
  readonly keys: ClusterKeys;
}

/** The settings that the guest would get. The line stays valid. */
export const previewInvitation = async (
  line: string,
  guest: Omit<SiteMember, 'slot'>,
): Promise<SiteSettings> => (await ask('GET', line, guest)).site;

export const acceptInvitation = (line: string, guest: Omit<SiteMember, 'slot'>): Promise<Welcome> =>
  ask('POST', line, guest);

async function ask(
  method: string,
  line: string,
  { name, address }: Omit<SiteMember, 'slot'>,
): Promise<Welcome> {
  const { host, secret } = parseLine(line);
  const options = {
    ...TLS,
    method,
    agent: false,
    signal: AbortSignal.timeout(RESPONSE_MS),
    pskCallback: () => ({ psk: secret, identity: 'guest' }),
    // There is no certificate: only a server that knows the key can complete the handshake.
    checkServerIdentity: () => undefined,
  };
  const url = `https://${host}/?${new URLSearchParams({ name, address, groups: 'yes' })}`;
  const body = (await new Promise<IncomingMessage>((resolve, reject) =>
    request(url, options, resolve).on('error', reject).end(),
  )
    .then(json)
    .catch(({ code, message }: NodeJS.ErrnoException) => {
      throw new ConfigError(
        `${host} does not accept the join token (${code ?? message}). It works once, while the command that ` +
          'printed it is waiting. Check that the port is open, or get a new one: "edgestore site invite"',
      );
    })) as Welcome | { error: string };
  if ('error' in body) throw new ConfigError(`${host}: ${body.error}`);
  checkSettings(body.site);
  return body;
}
