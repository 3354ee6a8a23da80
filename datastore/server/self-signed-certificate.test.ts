import { afterAll, expect, test } from '@jest/globals';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { tlsFiles } from '../api/testing/certificates.ts';
import type { TlsFiles } from '../config/tls.ts';
import { silent } from '../host/log.ts';
import { nodeClock } from '../host/node-clock.ts';
import { nodeNetwork, type NodeNetwork } from '../host/node-net.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { followPeerCertificates } from './peer-certificates.ts';
import { createSelfSigned } from './self-signed-certificate.ts';

const dir = await mkdtemp(join(tmpdir(), 'edgestore-self-signed-'));
afterAll(() => rm(dir, { recursive: true }));

const filesOf = (name: string): TlsFiles =>
  tlsFiles({
    certFile: join(dir, name, 'cert.pem'),
    keyFile: join(dir, name, 'key.pem'),
    trustedCaFile: '',
    clientCertAuth: false,
    selfSigned: { hosts: ['localhost', '127.0.0.1'], validityYears: 1 },
  });

test('a certificate is created once, and again when it has expired or does not match its key', async () => {
  const files = filesOf('once');
  const clock = { ...nodeClock };
  const created = async (): Promise<string> => {
    await createSelfSigned(files, clock, silent);
    return readFileSync(files.certFile, 'utf8');
  };
  const first = await created();
  expect(statSync(join(dir, 'once')).mode & 0o777).toBe(0o700);
  expect(await created()).toBe(first);
  const key = readFileSync(files.keyFile);
  clock.wallMs = () => Date.now() + 366 * 86_400_000;
  expect(await created()).not.toBe(first);
  writeFileSync(files.keyFile, key);
  const third = await created();
  expect(third).not.toBe(first);
  expect(await created()).toBe(third);
});

test('replicas with self-signed certificates connect to each other', async () => {
  const networks: NodeNetwork[] = [];
  for (const name of ['a', 'b']) {
    const files = filesOf(name);
    await createSelfSigned(files, nodeClock, silent);
    const net = nodeNetwork({ clock: nodeClock });
    const certificates = await followPeerCertificates(files, { clock: new ManualClock(), net }, silent);
    certificates.stop();
    networks.push(net);
  }
  const [a, b] = networks as [NodeNetwork, NodeNetwork];
  const listener = await a.listen('https://127.0.0.1:0', (link) => link.send(Buffer.from('hello')));
  const link = await b.dial(listener.url);
  const message = await new Promise<Uint8Array>((resolve) => (link.onMessage = resolve));
  expect(String(message)).toBe('hello');
  await listener.close();
});
