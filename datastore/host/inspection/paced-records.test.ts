import { afterEach, expect, jest, test } from '@jest/globals';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { PassThrough } from 'node:stream';
import { type ConnectionOptions, TLSSocket, connect, createServer } from 'node:tls';
import { limits } from '../../base/limits.ts';
import { authority, member } from '../../testing/certificates.ts';
import { record } from '../../testing/made-up-handshakes.ts';
import { nodeClock } from '../node-clock.ts';
import { RecordType } from './handshake-inspector.ts';
import { paceClients } from './inspected-tls.ts';
import { passRecords } from './paced-records.ts';

const stops: (() => unknown)[] = [];
afterEach(() => {
  for (const stop of stops.splice(0)) stop();
});

async function connection(options: ConnectionOptions = {}) {
  const server = createServer({ ...member, ecdhCurve: 'P-384' }).listen(0, '127.0.0.1');
  paceClients(server, nodeClock);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const client = connect({ host: '127.0.0.1', port, ca: authority, ...options }).resume();
  const [socket] = (await once(server, 'secureConnection')) as [TLSSocket];
  stops.push(() => (client.destroy(), socket.destroy(), server.close()));
  return { client, socket };
}

test('a long second ClientHello of TLS 1.3 is not taken for a renegotiation', async () => {
  // The server asks for another curve than the first one.
  const ALPNProtocols = Array.from({ length: 10 }, (_, i) => String(i).repeat(200));
  const { socket } = await connection({ ALPNProtocols, ecdhCurve: 'X25519:P-384' });
  expect(socket.destroyed).toBe(false);
});

test.each([1, 3, 7, 5_000])('renegotiations are found in reads of %i bytes', (readBytes) => {
  const socket = new TLSSocket(new PassThrough());
  stops.push(() => socket.destroy());
  jest.spyOn(socket, 'getProtocol').mockReturnValue('TLSv1.2');
  (socket as unknown as { _handle: { receive(): void } })._handle.receive = () => {};
  const send = (type: number, length: number): void => {
    const bytes = record(type, Buffer.alloc(length, RecordType.handshake));
    for (let at = 0; at < bytes.length; at += readBytes)
      passRecords(socket, bytes.subarray(at, at + readBytes));
  };
  send(RecordType.handshake, 3_000);
  send(RecordType.changeCipherSpec, 1);
  send(RecordType.handshake, limits.late_handshake_bytes);
  send(RecordType.encrypted, 0);
  send(RecordType.encrypted, 4_500);
  expect(socket.destroyed).toBe(false);
  send(RecordType.handshake, 1);
  expect(socket.destroyed).toBe(true);
});
