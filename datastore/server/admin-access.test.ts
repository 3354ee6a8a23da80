import { afterEach, expect, test } from '@jest/globals';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CertificateReloader } from '../api/grpc/certificate-reloader.ts';
import { ApiListener } from '../api/grpc/listener.ts';
import { sendJson, type HttpHandler, type HttpRequest, type HttpResponse } from '../api/http/types.ts';
import { Overload } from '../api/overload.ts';
import { tlsFiles } from '../api/testing/certificates.ts';
import { parseAddress } from '../config/urls.ts';
import { silent } from '../host/log.ts';
import { nodeClock } from '../host/node-clock.ts';
import { authority, member } from '../testing/certificates.ts';
import { AdminAccess, readAdminToken, type AdminListener } from './admin-access.ts';

const JSON_TYPE = { 'content-type': 'application/json' };
const REMOTE = { remoteAddress: '192.0.2.7' };
const LOCAL = { remoteAddress: '127.0.0.1' };
const LOCAL_HOST = { ...JSON_TYPE, host: '127.0.0.1:2379' };

const access = new AdminAccess({
  readToken: async () => 'the-token',
  clock: nodeClock,
  log: silent,
});

/** The status of the response; 200 if the handler was called. */
const respond = (
  make: (handler: HttpHandler) => HttpHandler,
  headers: Record<string, string>,
  socket: object,
  method = 'POST',
): Promise<number> =>
  new Promise((resolve) => {
    const response = {
      statusCode: 0,
      setHeader: () => undefined,
      end: () => resolve(response.statusCode),
    };
    make((_request, answer) => sendJson(answer, 200, {}))(
      { method, headers, socket } as unknown as HttpRequest,
      response as unknown as HttpResponse,
      new URL('http://x/admin/drain'),
    );
  });
const restricted =
  (listener: AdminListener = 'client') =>
  (handler: HttpHandler): HttpHandler =>
    access.restricted(handler, listener);

test('a drain needs a certificate, the token or a connection over loopback', async () => {
  expect(await respond(restricted(), JSON_TYPE, REMOTE)).toBe(401);
  expect(await respond(restricted(), { ...JSON_TYPE, authorization: 'Bearer wrong' }, REMOTE)).toBe(401);
  expect(await respond(restricted(), { ...JSON_TYPE, authorization: 'Bearer the-token' }, REMOTE)).toBe(200);
  expect(await respond(restricted(), JSON_TYPE, { ...REMOTE, authorized: true })).toBe(200);
  for (const remoteAddress of ['127.0.0.1', '::ffff:127.0.0.1', '::1'])
    expect(await respond(restricted(), LOCAL_HOST, { remoteAddress })).toBe(200);
  expect(await respond(restricted(), { ...JSON_TYPE, host: '[::1]:2379' }, LOCAL)).toBe(200);
  // The sidecar of a service mesh may pass on requests of other pods from this address.
  expect(await respond(restricted(), LOCAL_HOST, { remoteAddress: '127.0.0.6' })).toBe(401);
});

test('a handler that throws after the check of the token gives status 500', async () => {
  const failing = (): HttpHandler =>
    access.restricted(() => {
      throw new Error('x');
    }, 'client');
  expect(await respond(failing, { ...JSON_TYPE, authorization: 'Bearer the-token' }, REMOTE)).toBe(500);
});

test('a connection whose address is unknown is not local', async () => {
  // A client that resets the connection at once, or a unix socket.
  expect(await respond(restricted(), LOCAL_HOST, {})).toBe(401);
});

test('a proxy on the same machine does not make its clients local', async () => {
  expect(await respond(restricted(), { ...LOCAL_HOST, 'x-forwarded-for': '192.0.2.7' }, LOCAL)).toBe(401);
});

test('a web page can neither change nor read anything, even with a certificate or on localhost', async () => {
  const open = (handler: HttpHandler): HttpHandler => access.open(handler);
  for (const socket of [LOCAL, { ...REMOTE, authorized: true }])
    for (const headers of [
      { ...LOCAL_HOST, origin: 'http://example.com' },
      { ...LOCAL_HOST, origin: 'null' },
      { ...LOCAL_HOST, 'sec-fetch-site': 'cross-site' },
      { ...LOCAL_HOST, 'sec-fetch-site': 'same-site' },
    ]) {
      expect(await respond(restricted(), headers, socket)).toBe(403);
      expect(await respond(open, headers, socket, 'GET')).toBe(403);
    }
  // Without these headers, as old browsers send it.
  expect(await respond(restricted(), { host: '127.0.0.1:2379' }, LOCAL)).toBe(415);
  expect(await respond(restricted(), { host: '127.0.0.1:2379', 'content-type': 'text/plain' }, LOCAL)).toBe(
    415,
  );
  // A page whose host name has been made to lead to 127.0.0.1 counts as the same origin.
  expect(await respond(restricted(), { host: 'example.com:2379' }, LOCAL, 'GET')).toBe(401);
});

test('with admin URLs, the client URLs serve changes only to this machine', async () => {
  const token = { ...JSON_TYPE, authorization: 'Bearer the-token' };
  expect(await respond(restricted('client-local'), token, { ...REMOTE, authorized: true })).toBe(403);
  expect(await respond(restricted('client-local'), LOCAL_HOST, LOCAL)).toBe(200);
  expect(await respond(restricted('admin'), token, REMOTE)).toBe(200);
  expect(await respond(restricted('admin'), JSON_TYPE, REMOTE)).toBe(401);
});

test('where there is a token, a client certificate does not suffice on the admin URLs', async () => {
  const certified = { ...REMOTE, authorized: true };
  const token = { ...JSON_TYPE, authorization: 'Bearer the-token' };
  expect(await respond(restricted('admin'), JSON_TYPE, certified)).toBe(401);
  expect(await respond(restricted('admin'), token, certified)).toBe(200);
  expect(await respond(restricted('admin'), LOCAL_HOST, LOCAL)).toBe(200);
  const withoutToken = new AdminAccess({ readToken: null, clock: nodeClock, log: silent });
  expect(await respond((handler) => withoutToken.restricted(handler, 'admin'), JSON_TYPE, certified)).toBe(
    200,
  );
});

let dir = '';
let listener: ApiListener | null = null;
afterEach(async () => {
  await listener?.close();
  listener = null;
  if (dir !== '') rmSync(dir, { recursive: true });
  dir = '';
});

test('a certificate of the client CA is recognized on a real connection', async () => {
  dir = mkdtempSync(join(tmpdir(), 'edgestore-admin-'));
  const file = (name: string, text: string): string => {
    writeFileSync(join(dir, name), text);
    return join(dir, name);
  };
  const files = tlsFiles({
    certFile: file('crt', member.cert),
    keyFile: file('key', member.key),
    clientCertAuth: false,
  });
  const statuses: number[] = [];
  for (const trustedCaFile of [file('ca', authority), '']) {
    const tls = await CertificateReloader.open({ ...files, trustedCaFile }, readFile, nodeClock, silent);
    const handler = access.restricted((_request, answer) => sendJson(answer, 200, {}), 'client');
    listener = new ApiListener({
      address: parseAddress('https://127.0.0.1:0'),
      protocols: 'grpc+http',
      clock: nodeClock,
      log: silent,
      overload: new Overload(Infinity, nodeClock, silent),
      tls,
      onHttp2: (socket) => void socket.destroy(),
      onRequest: (got, answer) => handler(got, answer, new URL('http://x/admin/drain')),
      removeFile: async () => undefined,
    });
    const port = await listener.open();
    statuses.push(
      await new Promise<number>((resolve, reject) => {
        const headers = { ...JSON_TYPE, 'x-forwarded-for': 'not from this machine' };
        const sent = { port, host: '127.0.0.1', method: 'POST', headers, agent: false as const };
        request({ ...sent, ca: authority, cert: member.cert, key: member.key }, (response) => {
          response.resume();
          resolve(response.statusCode ?? 0);
        })
          .on('error', reject)
          .end();
      }),
    );
    await listener.close();
    tls.stop();
  }
  // Without --trusted-ca-file, the replica does not ask for certificates, and trusts none.
  expect(statuses).toEqual([200, 401]);
});

test('an empty token file is an error', async () => {
  await expect(readAdminToken('f', async () => Buffer.from(' \n'))).rejects.toThrow('f is empty');
  expect(await readAdminToken('f', async () => Buffer.from('secret\n'))).toBe('secret');
});
