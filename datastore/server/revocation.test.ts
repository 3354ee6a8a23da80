/** Attempts to get past a revocation list. The admin and metrics ports work like the client port. */
import { afterEach, describe, expect, test } from '@jest/globals';
import https from 'node:https';
import { CertificateReloader } from '../api/grpc/certificate-reloader.ts';
import { certificate, revoke, tlsFiles, type IssuedCertificate } from '../api/testing/certificates.ts';
import { Harness } from '../api/testing/harness.ts';
import { parseAddresses } from '../config/urls.ts';
import { silent } from '../host/log.ts';
import { nodeClock } from '../host/node-clock.ts';
import { nodeNetwork } from '../host/node-net.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { followPeerCertificates } from './peer-certificates.ts';

const root = certificate('root');
const own = certificate('own', root);
const site = certificate('site', root, { authority: true });
const leaf = certificate('leaf', site);
const unrelated = certificate('unrelated', root);

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

type Chain = readonly IssuedCertificate[];
const pemOf = (chain: Chain): string => chain.map(({ certPem }) => certPem).join('');
const showing = (chain: Chain) => ({ cert: pemOf(chain), key: chain[0]!.keyPem, ca: root.certPem });

/** A replica that checks the certificates of one kind of connection. */
async function start(kind: string) {
  const files: Record<string, string> = { ...showing([own]), crl: revoke(root, [unrelated]) };
  const read = (path: string) => Promise.resolve(Buffer.from(files[path]!));
  const [paths, clock] = [tlsFiles({ crlFile: 'crl' }), new ManualClock()];
  const net = nodeNetwork({ clock: nodeClock });
  const certificates = await CertificateReloader.open(paths, read, clock, silent);
  const peerCertificates = await followPeerCertificates(paths, { clock, net }, silent, read);
  const api = await Harness.start({}, { client: parseAddresses('https://127.0.0.1:0'), certificates });
  const peers = await net.listen('https://127.0.0.1:0', () => {});
  closers.push(() => Promise.all([api.close(), peers.close()]));
  // It resumes TLS sessions if it can.
  const agent = new https.Agent();
  return {
    async reload(changes: Record<string, string>): Promise<void> {
      Object.assign(files, changes);
      await Promise.all([certificates.reload(), peerCertificates.reload()]);
    },
    async accepts(chain: Chain, maxVersion: 'TLSv1.2' | 'TLSv1.3' = 'TLSv1.3'): Promise<boolean> {
      const tls = { ...showing(chain), maxVersion };
      if (kind === 'dialled link') {
        const other = await nodeNetwork({ clock: nodeClock, tls }).listen('https://127.0.0.1:0', () => {});
        closers.push(() => other.close());
        return net.dial(other.url).then(
          () => true,
          () => false,
        );
      }
      const url = kind === 'peer port' ? peers.url : `https://127.0.0.1:${api.port}/version`;
      return new Promise((resolve) =>
        https
          .get(url, { ...tls, agent }, (response) => resolve(response.resume().statusCode !== 495))
          .on('error', () => resolve(false)),
      );
    },
  };
}

describe.each(['client port', 'peer port', 'dialled link'])('%s', (kind) => {
  test.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'no session outlasts a revoked intermediate CA (%s)',
    async (version) => {
      const { accepts, reload } = await start(kind);
      for (let i = 0; i < 2; i++) expect(await accepts([leaf, site], version)).toBe(true);
      await reload({ crl: revoke(root, [site]) });
      expect(await accepts([leaf, site], version)).toBe(false);
    },
  );

  test('a revoked intermediate CA is rejected, wherever it is in the chain', async () => {
    const { accepts, reload } = await start(kind);
    const rack = certificate('rack', site, { authority: true });
    await reload({ crl: revoke(root, [site]) });
    expect(await accepts([leaf, site])).toBe(false);
    expect(await accepts([certificate('device', rack), site, rack])).toBe(false);
  });

  test('no session outlasts the removal of its CA', async () => {
    const { accepts, reload } = await start(kind);
    expect(await accepts([own])).toBe(true);
    await reload({ ca: certificate('new root').certPem });
    expect(await accepts([own])).toBe(false);
  });

  test('a revoked intermediate CA cannot hide behind a forged one of the same name', async () => {
    const { accepts, reload } = await start(kind);
    // OpenSSL passes over an expired certificate, but Node shows it as the issuer.
    const copy = { authority: true, expired: true, privateKey: site.key };
    for (const ca of [pemOf([root]), pemOf([root, site])]) {
      await reload({ ca, crl: revoke(root, [site]) });
      expect(await accepts([own])).toBe(true);
      for (const issuer of [undefined, certificate('root'), own])
        expect(await accepts([leaf, certificate('site', issuer, copy), site, own])).toBe(false);
    }
  });

  test('valid chains are accepted with or without the CAs of the CA file', async () => {
    const { accepts, reload } = await start(kind);
    const rack = certificate('rack', site, { authority: true });
    const device = certificate('device', rack);
    const crossSigned = certificate('root', certificate('old root'), {
      authority: true,
      privateKey: root.key,
    });
    expect(await accepts([device, rack, site, crossSigned])).toBe(true);
    expect(await accepts([device, rack, site, root])).toBe(true);
    const selfSigned = certificate('self-signed', undefined, { authority: false });
    await reload({ ca: pemOf([root, site, selfSigned]) });
    expect(await accepts([device, rack])).toBe(true);
    expect(await accepts([selfSigned])).toBe(true);
  });
});
