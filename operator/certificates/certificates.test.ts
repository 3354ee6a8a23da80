import { expect, test } from '@jest/globals';
import { X509Certificate } from 'node:crypto';
import { connect, createServer } from 'node:tls';
import type { AddressInfo } from 'node:net';
import { edgestore } from '../testing.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { CERTIFICATE_DAYS, RENEW_SHARE } from '../limits.ts';
import { issue, makeCa, renewalReason } from './issue.ts';
import { credentialsIfNeeded, issueIfNeeded, secretText } from './tls-secrets.ts';

const NOW = Date.now();
const DAY_MS = 86_400_000;

test('server and client accept the certificate for the host name of a replica', async () => {
  const ca = await makeCa('shop peer CA', NOW);
  const { certPem: cert, keyPem: key } = await issue(ca, 'shop', ['*.shop-headless.edge.svc'], NOW);
  const server = createServer(
    { cert, key, ca: ca.certPem, requestCert: true, rejectUnauthorized: true },
    (socket) => socket.end('hello'),
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const dial = (servername: string): Promise<string> =>
    new Promise((resolve, reject) => {
      const socket = connect({ port, host: '127.0.0.1', servername, ca: ca.certPem, cert, key });
      socket.on('error', reject).on('data', (data: Buffer) => resolve(data.toString()));
    });
  expect(await dial('shop-1.shop-headless.edge.svc')).toBe('hello');
  await expect(dial('other-0.other-headless.edge.svc')).rejects.toThrow('does not match');
  await new Promise((resolve) => server.close(resolve));
});

test('reasons for replacing a certificate', async () => {
  const [ca, other] = await Promise.all([makeCa('a', NOW), makeCa('b', NOW)]);
  const names = ['x', '*.y', '192.0.2.7', 'fd00::7', '::ffff:192.0.2.7', '999.0.0.1', ':::'];
  const { certPem } = await issue(ca, 'shop', names, NOW);
  expect(renewalReason(certPem, ca.certPem, names, NOW, RENEW_SHARE)).toBeNull();
  expect(renewalReason(certPem, ca.certPem, ['fd00::8'], NOW, RENEW_SHARE)).toContain('fd00::8');
  expect(renewalReason(certPem, ca.certPem, ['x', 'z'], NOW, RENEW_SHARE)).toBe(
    'the previous certificate was not valid for z',
  );
  expect(renewalReason(certPem, other.certPem, ['x'], NOW, RENEW_SHARE)).toBe(
    'the previous certificate was issued by another CA',
  );
  expect(
    renewalReason(certPem, ca.certPem, ['x'], NOW + CERTIFICATE_DAYS * DAY_MS * 0.7, RENEW_SHARE),
  ).toContain('expires on');
  expect(renewalReason('', ca.certPem, [], NOW, RENEW_SHARE)).toBe('the previous certificate was unreadable');
});

test('Secrets are renewed by the same CA; the previous CA stays trusted after a new one', async () => {
  const secrets = new Map<string, KubeObject>();
  const run = async (nowMs: number) => {
    const issued = await issueIfNeeded(
      edgestore(),
      'peer',
      'cluster.local',
      (name) => secrets.get(name),
      nowMs,
    );
    for (const { object } of issued?.secrets ?? []) secrets.set(object.metadata.name, object);
    return issued;
  };
  expect((await run(NOW))?.secrets.map(({ object }) => object.metadata.name)).toEqual([
    'shop-peer-ca',
    'shop-peer-tls',
  ]);
  expect(await run(NOW)).toBeNull();
  const [ca, tls] = [secrets.get('shop-peer-ca'), secrets.get('shop-peer-tls')];
  expect(secretText(tls, 'ca.crt')).toBe(secretText(ca, 'ca.crt'));
  expect(secretText(tls, 'ca.key')).toBe('');
  expect(
    (await run(NOW + CERTIFICATE_DAYS * DAY_MS * 0.7))?.secrets.map(({ object }) => object.metadata.name),
  ).toEqual(['shop-peer-tls']);
  expect((await run(NOW + 7 * 365 * DAY_MS))?.secrets).toHaveLength(2);
  expect(secretText(secrets.get('shop-peer-tls'), 'ca.crt').match(/BEGIN CERTIFICATE/g)).toHaveLength(2);
});

test('no certificate is issued unless the source is SelfSigned', async () => {
  const store = edgestore({
    tls: { client: { source: 'None', clientCertAuth: false }, peer: { source: 'SelfSigned' } },
  });
  expect(await issueIfNeeded(store, 'client', 'cluster.local', () => undefined, NOW)).toBeNull();
});

test('clients get a certificate that no server can use, and a new one in time and with a new CA', async () => {
  const secrets = new Map<string, KubeObject>();
  const find = (name: string) => secrets.get(name);
  const renews = async (nowMs: number): Promise<boolean> => {
    const issued = await issueIfNeeded(edgestore(), 'client', 'cluster.local', find, nowMs);
    for (const { object } of issued?.secrets ?? []) secrets.set(object.metadata.name, object);
    const made = await credentialsIfNeeded(edgestore(), find, nowMs);
    if (made !== null) secrets.set(made.object.metadata.name, made.object);
    return made !== null;
  };
  expect([await renews(NOW), await renews(NOW)]).toEqual([true, false]);
  const { subject, keyUsage } = new X509Certificate(secretText(find('shop-client-credentials'), 'tls.crt'));
  const clientAuth = '1.3.6.1.5.5.7.3.2';
  expect([subject, keyUsage]).toEqual(['CN=shop-client', [clientAuth]]);
  secrets.delete('shop-client-ca');
  expect([await renews(NOW), await renews(NOW + CERTIFICATE_DAYS * DAY_MS * 0.7)]).toEqual([true, true]);
});
