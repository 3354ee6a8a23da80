import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { hostOf } from '../../host/unproven-sockets.ts';
import { commonNameOf } from './certificate-check.ts';
import type { ClientInfo } from './types.ts';

/** The same for all connections from one host. */
export const hostOfClient = ({ address }: ClientInfo): string => hostOf(address.replace(/:\d+$/, ''));

/** The address of the client on a socket, without the name in its certificate. */
export const unnamedClientOf = (socket: Duplex): ClientInfo => ({
  address:
    socket instanceof Socket && socket.remoteAddress !== undefined
      ? `${socket.remoteAddress}:${socket.remotePort}`
      : '@',
  commonName: null,
});

/** Address and certificate name of the client on a socket. Parsing the certificate is slow. */
export function clientInfoOf(socket: Duplex): ClientInfo {
  const client = unnamedClientOf(socket);
  if (!(socket instanceof TLSSocket) || !socket.authorized) return client;
  return { ...client, commonName: commonNameOf(socket.getPeerCertificate()) };
}
