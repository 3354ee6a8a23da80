import { afterEach, expect, test } from '@jest/globals';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import tls from 'node:tls';
import { limits } from '../../base/limits.ts';
import { parseAddresses } from '../../config/urls.ts';
import { silent } from '../../host/log.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { authority, member } from '../../testing/certificates.ts';
import { sendClientHello } from '../../testing/client-hello.ts';
import { explicitCurvePem, record } from '../../testing/made-up-handshakes.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { Overload } from '../overload.ts';
import { tlsFiles } from '../testing/certificates.ts';
import { until } from '../testing/harness.ts';
import { CertificateReloader } from './certificate-reloader.ts';
import { ApiListener } from './listener.ts';

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

const contextOf = (cert: string) => tls.createSecureContext({ ...member, cert, ca: authority });
const memberContext = contextOf(member.cert);

/** A listener that echoes what its clients send. Its timers fire only when the test advances the clock. */
async function listen({ clientCertAuth = false, alsoPlaintext = false, unix = false } = {}) {
  const clock = new ManualClock();
  clock.soon = (fn) => nodeClock.soon(fn);
  const files: Record<string, string> = { ...member, ca: authority };
  const paths = tlsFiles({ trustedCaFile: clientCertAuth ? 'ca' : '', clientCertAuth });
  const read = (path: string) => Promise.resolve(Buffer.from(files[path]!));
  const warnings: unknown[] = [];
  const folder = mkdtempSync(join(tmpdir(), 'listener-'));
  closers.push(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'socket');
  const listener = new ApiListener({
    address: parseAddresses(unix ? `unixs://${path}` : 'https://127.0.0.1:0')[0]!,
    alsoPlaintext,
    protocols: 'grpc',
    clock,
    log: { ...silent, warn: (_message, fields) => void warnings.push(fields) },
    overload: new Overload(Infinity, nodeClock, silent),
    tls: await CertificateReloader.open(paths, read, clock, silent),
    onHttp2: (socket) => socket.pipe(socket),
    onRequest: () => {},
    removeFile: () => Promise.resolve(),
  });
  const target = { host: '127.0.0.1', port: await listener.open(), ...(unix ? { path } : {}) };
  closers.push(() => listener.close());
  const keep = <S extends net.Socket>(socket: S): S => {
    closers.push(() => socket.destroy());
    return socket.on('error', () => {}).resume();
  };
  return {
    clock,
    warnings,
    target,
    keep,
    connect: (secureContext = memberContext) =>
      keep(tls.connect({ ...target, secureContext, ALPNProtocols: ['h2'] })),
    greet: async (from: string) => keep(await sendClientHello(target.port, from)),
    /** Sends the first bytes of a handshake, and no more. */
    async stall(): Promise<net.Socket> {
      const socket = keep(net.connect(target));
      await new Promise((resolve) => socket.write(Buffer.from([0x16, 3, 1]), resolve));
      return socket;
    },
  };
}

async function served(socket: tls.TLSSocket): Promise<tls.TLSSocket> {
  socket.write('ping');
  expect(String(await once(socket, 'data'))).toBe('ping');
  return socket;
}

test.each([{}, { alsoPlaintext: true }, { unix: true }])(
  'a handshake has a limited time (%j)',
  async (options) => {
    const { clock, connect, stall } = await listen(options);
    const stalled = await stall();
    const established = await served(connect());
    expect(stalled.destroyed).toBe(false);
    clock.advance(limits.client_handshake_ms);
    await until(() => stalled.destroyed);
    await served(established);
  },
);

test('the oldest unfinished handshake yields to a new one if there are too many', async () => {
  const { connect, stall } = await listen();
  const established = await served(connect());
  const stalled: net.Socket[] = [];
  while (stalled.length < limits.client_handshakes) stalled.push(await stall());
  await served(connect());
  await until(() => stalled[0]!.destroyed);
  await served(established);
  expect(stalled.filter(({ destroyed }) => destroyed)).toHaveLength(1);
});

test.each([false, true])(
  'a slow chain is refused with one warning (also plaintext: %s)',
  async (alsoPlaintext) => {
    const { connect, warnings } = await listen({ clientCertAuth: true, alsoPlaintext });
    await served(connect());
    const refused = [1, 2].map(() => connect(contextOf(member.cert + explicitCurvePem)).end('ping'));
    await until(() => refused.every(({ destroyed }) => destroyed));
    expect(warnings).toEqual([{ remote: '127.0.0.1', error: expect.stringContaining('name the curve') }]);
    await served(connect());
  },
);

test('hundreds of clients at one address can connect at once', async () => {
  const { connect } = await listen({ clientCertAuth: true });
  await Promise.all(Array.from({ length: 300 }, () => served(connect())));
});

test.each([true, false])('handshakes share one budget of time (certificates: %s)', async (clientCertAuth) => {
  const { clock, greet } = await listen({ clientCertAuth });
  clock.lookMs = limits.handshakes_turn_ms;
  const sockets: net.Socket[] = [];
  for (let i = 2; i < 10; i++) sockets.push(await greet(`127.0.0.${i}`));
  const answered = () => sockets.filter(({ bytesRead }) => bytesRead > 0).length;
  await until(() => answered() > 0);
  expect(answered()).toBe(1);
  await until(() => (clock.advance(limits.handshakes_turn_ms), answered() === sockets.length));
});

test('a stranger who stalls does not keep out the clients at its address', async () => {
  const { connect, greet } = await listen({ clientCertAuth: true });
  await once(await greet('127.0.0.1'), 'data');
  await served(connect());
});

test('a stalled handshake does not delay others if clients need no certificate', async () => {
  const { greet } = await listen();
  const sockets = [await greet('127.0.0.2'), await greet('127.0.0.2')];
  await until(() => sockets.every(({ bytesRead }) => bytesRead > 0));
});

test('a damaged TLS record closes the connection', async () => {
  const { target, keep } = await listen();
  const raw = keep(net.connect(target));
  // In between, so that the client does not close the connection itself.
  const socket = new Duplex({ read() {}, write: (bytes: Buffer, _encoding, done) => raw.write(bytes, done) });
  raw.on('data', (bytes) => socket.push(bytes));
  await served(keep(tls.connect({ ...target, socket, ca: authority, ALPNProtocols: ['h2'] })));
  raw.write(record(23, Buffer.alloc(32)));
  await until(() => raw.destroyed);
});
