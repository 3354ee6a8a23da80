/**
 * TLS in which the other side's certificates are inspected before OpenSSL parses them
 * (docs/decisions/0056-made-up-certificates.md). The inspection can only refuse; OpenSSL verifies.
 * Both functions need `secureOptions`: neither a renegotiation nor a resumed session is inspected.
 */
import type { Socket } from 'node:net';
import { DEFAULT_CIPHERS, connect } from 'node:tls';
import type { ConnectionOptions, Server, TLSSocket } from 'node:tls';
import { HandshakeInspector, type Sender } from './handshake-inspector.ts';
import { divertReads, passToOpenSsl, socketCreatedBy } from './node-internals.ts';
import { HandshakeRefusal } from './refusal.ts';

/**
 * Refusals are reported as `tlsClientError`.
 * @param server asks for certificates, and has no listener for `connection` yet but Node's own
 */
export function inspectClients(server: Server): void {
  const [handshake] = server.listeners('connection') as [(raw: Socket) => void];
  server.off('connection', handshake).on('connection', (raw: Socket) => {
    if (raw.destroyed) return;
    // Node would give what has already been read straight to OpenSSL.
    const early: Buffer[] = [];
    while (raw.readableLength > 0) early.push(raw.read() as Buffer);
    const socket = socketCreatedBy(() => handshake.call(server, raw));
    const receive = inspect(socket, 'client');
    if (early.length > 0) process.nextTick(receive, Buffer.concat(early));
  });
}

/** Refusals are reported as `error`. */
export function connectInspected(options: Omit<ConnectionOptions, 'socket' | 'session'>): TLSSocket {
  // With DHE in TLS 1.2, the server chooses a prime of up to 10,000 bits. No replica offers it.
  const socket = connect({ ...options, ciphers: options.ciphers ?? `${DEFAULT_CIPHERS}:!kDHE` });
  // Not earlier: the socket gets a new handle for each address that it tries.
  return socket.prependOnceListener('connect', () => inspect(socket, 'server'));
}

/** @returns the function that takes the other side's bytes */
function inspect(socket: TLSSocket, sender: Sender): (bytes: Buffer) => void {
  const secrets: Buffer[] = [];
  const onKeylog = (line: Buffer): void => {
    const [label, , secret = ''] = line.toString('latin1').trimEnd().split(' ');
    if (label === `${sender.toUpperCase()}_HANDSHAKE_TRAFFIC_SECRET`)
      secrets.push(Buffer.from(secret, 'hex'));
  };
  const inspector = new HandshakeInspector(sender, (bytes) => {
    passToOpenSsl(socket, bytes);
    const secret = secrets.pop();
    if (secret !== undefined && !socket.destroyed)
      inspector.decryptWith(socket.getCipher().standardName, secret);
  });
  const receive = (bytes: Buffer): void => {
    try {
      if (!socket.destroyed) inspector.receive(bytes);
    } catch (error) {
      if (!(error instanceof HandshakeRefusal)) throw error;
      return void socket.destroy(error);
    }
    if (!inspector.done) return;
    restoreReads();
    socket.off('keylog', onKeylog);
  };
  const restoreReads = divertReads(socket, receive);
  socket.on('keylog', onKeylog);
  // For the log: a closed socket knows its address only if it was asked before.
  void socket.remoteAddress;
  return receive;
}
