import { afterEach, expect, test } from '@jest/globals';
import { once } from 'node:events';
import { type AddressInfo, type Socket, connect, createServer } from 'node:net';
import { Duplex, PassThrough } from 'node:stream';
import { TLSSocket, connect as connectTls } from 'node:tls';
import { limits } from '../../base/limits.ts';
import { authority, member } from '../../testing/certificates.ts';
import { SUITE } from '../../testing/made-up-handshakes.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { helloRequests, keyUpdatesOf, loggedSecret } from '../../testing/rekeying.ts';
import { nodeClock } from '../node-clock.ts';
import { nodeNetwork } from '../node-net.ts';
import { limitRekeying } from './rekeying.ts';

const host = '127.0.0.1';
const stops: (() => unknown)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

function network() {
  const clock = new ManualClock();
  clock.soon = (fn) => nodeClock.soon(fn);
  return nodeNetwork({ clock, tls: { ...member, ca: authority } });
}

test('the peer port closes a connection with too many key updates', async () => {
  const listener = await network().listen(`https://${host}:0`, () => {});
  stops.push(() => listener.close());
  const raw = connect(Number(new URL(listener.url).port), host);
  const client = connectTls({ host, socket: raw, ca: authority, ciphers: SUITE }).resume();
  const [updates] = await Promise.all([keyUpdatesOf(client), once(client, 'session')]);
  raw.write(updates(limits.key_updates_per_second + 1));
  await once(client, 'close');
});

test('key updates do not add up over the life of a connection', () => {
  const [clock, socket] = [new ManualClock(), new TLSSocket(new PassThrough())];
  stops.push(() => socket.destroy());
  limitRekeying(socket, clock);
  for (let second = 0; second < 3; second++) {
    for (let i = 0; i < limits.key_updates_per_second; i++) socket.emit('keylog', Buffer.of());
    clock.advance(1_000);
  }
  expect(socket.destroyed).toBe(false);
});

test('a peer that is dialled cannot keep asking for a renegotiation', async () => {
  const server = createServer().listen(0, host);
  await once(server, 'listening');
  const dialled = network().dial(`https://${host}:${(server.address() as AddressInfo).port}`);
  const [raw] = (await once(server, 'connection')) as [Socket];
  const sent: Buffer[] = [];
  const between = new Duplex({
    read() {},
    write: (bytes: Buffer, _encoding, done) => (sent.push(Buffer.from(bytes)), raw.write(bytes, done)),
  });
  raw.on('data', (bytes) => between.push(bytes));
  const options = { maxVersion: 'TLSv1.2', ciphers: 'ECDHE+AES128+AESGCM', isServer: true } as const;
  const socket = new TLSSocket(between, { ...member, ...options });
  stops.push(() => (socket.destroy(), raw.destroy(), server.close()));
  const [[random, secret]] = await Promise.all([loggedSecret(socket, 'CLIENT_RANDOM'), once(socket, 'data')]);
  // The server ignores the refusals.
  raw.removeAllListeners('data');
  raw.write(helloRequests(limits.refused_renegotiations + 1, secret, sent[0]!.subarray(11, 43), random));
  await expect(dialled).rejects.toThrow('socket hang up');
});
