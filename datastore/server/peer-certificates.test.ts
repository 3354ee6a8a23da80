import { connect, type ConnectionOptions } from 'node:tls';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { certificate, tlsFiles } from '../api/testing/certificates.ts';
import type { TlsFiles } from '../config/tls.ts';
import { silent } from '../host/log.ts';
import { nodeClock } from '../host/node-clock.ts';
import { nodeNetwork } from '../host/node-net.ts';
import { followPeerCertificates } from './peer-certificates.ts';
import { ManualClock } from '../testing/manual-clock.ts';

const ca = certificate('test CA');

/** The common name of the certificate that a peer gets from the port. */
function presentedName(port: number): Promise<string> {
  const own = certificate('peer', ca);
  return new Promise((resolve, reject) => {
    const socket = connect(
      { host: '127.0.0.1', port, ca: ca.certPem, cert: own.certPem, key: own.keyPem },
      () => {
        resolve(socket.getPeerCertificate().subject.CN as string);
        socket.destroy();
      },
    ).on('error', reject);
  });
}

test('the TLS version and the cipher suites apply to the peer port', async () => {
  const own = certificate('own', ca);
  const files = new Map([
    ['cert', own.certPem],
    ['key', own.keyPem],
    ['ca', ca.certPem],
  ]);
  const connected = async (limit: Partial<TlsFiles>, client: ConnectionOptions): Promise<string> => {
    const net = nodeNetwork({ clock: nodeClock });
    const paths = tlsFiles(limit);
    const following = await followPeerCertificates(paths, { clock: new ManualClock(), net }, silent, (path) =>
      Promise.resolve(Buffer.from(files.get(path)!)),
    );
    const listener = await net.listen('https://127.0.0.1:0', (link) => link.close(1000, ''));
    const port = Number(new URL(listener.url).port);
    try {
      return await new Promise((resolve) => {
        const options = { host: '127.0.0.1', port, rejectUnauthorized: false, ...client };
        const socket = connect({ cert: own.certPem, key: own.keyPem, ...options }, () => {
          resolve(socket.getCipher().name);
          socket.destroy();
        }).on('error', () => resolve('refused'));
      });
    } finally {
      following.stop();
      await listener.close();
    }
  };
  expect(await connected({ minVersion: 'TLSv1.3' }, { maxVersion: 'TLSv1.2' })).toBe('refused');
  expect(await connected({ maxVersion: 'TLSv1.2' }, { minVersion: 'TLSv1.3' })).toBe('refused');
  const suite = 'ECDHE-ECDSA-AES256-GCM-SHA384';
  expect(await connected({ cipherSuites: [suite] }, { maxVersion: 'TLSv1.2' })).toBe(suite);
});

test('renewed peer certificates are used for new links unless certificate and key mismatch', async () => {
  const first = certificate('first', ca);
  const files = new Map([
    ['cert', first.certPem],
    ['key', first.keyPem],
    ['ca', ca.certPem],
  ]);
  const clock = new ManualClock();
  const net = nodeNetwork({
    clock: nodeClock,
    tls: { cert: first.certPem, key: first.keyPem, ca: ca.certPem, requireClientCert: true },
  });
  const listener = await net.listen('https://127.0.0.1:0', (link) => link.close(1000, ''));
  const port = Number(new URL(listener.url).port);
  const paths = tlsFiles();
  const following = await followPeerCertificates(paths, { clock, net }, silent, (path) =>
    Promise.resolve(Buffer.from(files.get(path)!)),
  );
  const later = async (): Promise<void> => {
    clock.advance(11_000);
    for (let i = 0; i < 20; i++) await turn();
  };
  try {
    expect(await presentedName(port)).toBe('first');
    const second = certificate('second', ca);
    files.set('cert', second.certPem);
    await later();
    expect(await presentedName(port)).toBe('first'); // the key still belongs to the first certificate
    files.set('key', second.keyPem);
    await later();
    expect(await presentedName(port)).toBe('second');
  } finally {
    following.stop();
    await listener.close();
  }
});

test('a peer whose common name is not allowed gets no link, whichever side dials', async () => {
  const network = async (name: string, allowedCommonNames: readonly string[], dialsAs?: string) => {
    const own = certificate(name, ca);
    const outgoing = certificate(dialsAs ?? 'unused', ca);
    const files = new Map([
      ['client-cert', outgoing.certPem],
      ['client-key', outgoing.keyPem],
      ['cert', own.certPem],
      ['key', own.keyPem],
      ['ca', ca.certPem],
    ]);
    const paths = tlsFiles({
      allowedCommonNames,
      ...(dialsAs === undefined ? {} : { outgoing: { certFile: 'client-cert', keyFile: 'client-key' } }),
    });
    const net = nodeNetwork({ clock: nodeClock });
    const following = await followPeerCertificates(paths, { clock: new ManualClock(), net }, silent, (path) =>
      Promise.resolve(Buffer.from(files.get(path)!)),
    );
    following.stop();
    return net;
  };
  const strict = await network('member', ['member']);
  const member = await network('member', []);
  const stranger = await network('stranger', []);
  const listener = await strict.listen('https://127.0.0.1:0', (link) => link.close(1000, ''));
  const other = await stranger.listen('https://127.0.0.1:0', (link) => link.close(1000, ''));
  try {
    await member.dial(listener.url);
    // With --peer-client-cert-file, that certificate counts.
    await (await network('stranger', [], 'member')).dial(listener.url);
    await expect((await network('member', [], 'stranger')).dial(listener.url)).rejects.toThrow();
    await expect(stranger.dial(listener.url)).rejects.toThrow('remote error: tls: bad certificate');
    await expect(strict.dial(other.url)).rejects.toThrow('certificate is not accepted');
  } finally {
    await listener.close();
    await other.close();
  }
});
