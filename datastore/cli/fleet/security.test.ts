/** Who gets in at a gateway's port, over real sockets. */
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { readAuthority } from '../../fleet/hub/authority.ts';
import { fleetLimits } from '../../fleet/limits.ts';
import { readCredentials } from '../../fleet/link/join.ts';
import { decodeHubMessage, encodeMessage, PROTOCOL_VERSION } from '../../fleet/protocol/messages.ts';
import { ask, dial } from '../../fleet/transport/dial.ts';
import { linkLimits } from '../../fleet/transport/limits.ts';
import { listenForSites } from '../../fleet/transport/listener.ts';
import { parseToken } from '../../fleet/transport/token.ts';
import { createCa, createCertificate } from '../../host/certificates.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { Testbed, until } from './testing.ts';

const bed = new Testbed();
let hub, url, service, ca;
beforeAll(async () => {
  [hub] = await bed.stores(1);
  ({ url, service } = await bed.gateway([hub.url]));
  ca = await ask({ url }, nodeClock, '/ca');
});
afterAll(() => bed.stop());

const VALID = { fromMs: 0, untilMs: Date.now() + 1e9 };
const newKey = (namedCurve = 'P-256') => generateKeyPairSync('ec', { namedCurve });

/** Resolves when the gateway has seen all that its store has now. */
const seen = (name) =>
  until('the gateway knows the site', async () => {
    const [identity] = (await hub.kv.txn({ reads: [`/edgestore.dev/fleet/identity/${name}`] })).entries;
    const { roster } = service.hub;
    return roster.identityOf(name)?.modRevision === identity?.modRevision;
  });

async function add(name, ...flags) {
  const token = await hub.fleet('add', name, ...flags);
  await seen(name);
  return token;
}

async function trade(token, { publicKey, privateKey } = newKey(), changes = {}) {
  const spki = publicKey.export({ type: 'spki', format: 'der' }).toString('base64');
  const body = JSON.stringify({ ...parseToken(token), publicKey: spki, isNew: true, ...changes });
  const cert = await ask({ url, ca }, nodeClock, '/join', body);
  await seen(parseToken(token).site);
  return { url, ca, cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) };
}

async function open(access, replica = 'A') {
  const channel = await dial(access, nodeClock);
  const [answer, ended] = [Promise.withResolvers(), Promise.withResolvers()];
  channel.listen((message) => answer.resolve(decodeHubMessage(message).type), ended.resolve);
  channel.send(encodeMessage({ type: 'hello', version: PROTOCOL_VERSION, replica }));
  return { channel, answer: await Promise.race([answer.promise, ended.promise]), ended: ended.promise };
}

test('a token gives one certificate, which holds whatever the clocks show', async () => {
  const [token, key] = [await add('once'), newKey()];
  const { cert } = await trade(token, key);
  const { subject, validFromDate, validToDate } = new X509Certificate(cert);
  expect([subject, validFromDate.getTime(), validToDate.getUTCFullYear()]).toEqual(['CN=once', 0, 9999]);
  await expect(trade(token)).rejects.toThrow('the token has been used');
  // The answer may have been lost.
  expect((await open(await trade(token, key))).answer).toBe('welcome');
});

test('of those who use a token at the same time, one gets a certificate', async () => {
  const token = await add('race');
  const results = await Promise.allSettled([1, 2, 3, 4].map(() => trade(token)));
  expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
});

test('a token holds only for its site, until it expires or is replaced', async () => {
  const [first] = [await add('north'), await add('south')];
  await expect(trade(first, newKey(), { site: 'south' })).rejects.toThrow('the token is wrong');
  await expect(trade(first, newKey(), { site: 'nowhere' })).rejects.toThrow('the token is wrong');
  const brief = await add('north', '--ttl=1ms');
  await expect(trade(first)).rejects.toThrow('was replaced');
  await expect(trade(brief)).rejects.toThrow('the token has expired');
});

test('a token works at once, also at a gateway whose watch of the store lags', async () => {
  const [[site], lagging] = await Promise.all([bed.stores(1), bed.gateway([hub.url])]);
  lagging.service.hub.roster.stop();
  const token = await hub.fleet('add', 'prompt');
  expect(await site.fleet('join', lagging.url, `--token=${token}`)).toContain('This site is prompt');
  await Promise.all([site.stop(), lagging.service.stop()]);
});

test('a site that is replaced stays linked until the new token is used', async () => {
  const old = await trade(await add('moved'));
  const token = await add('moved');
  const link = await open(old);
  expect(link.answer).toBe('welcome');
  const successor = await trade(token);
  expect(await link.ended).toContain('another one has joined in its place');
  await expect(open(old)).rejects.toThrow('another one has joined');
  expect((await open(successor, 'B')).answer).toBe('welcome');
});

test.each([
  ['command', (name) => hub.fleet('remove', name)],
  ['kubectl', (name) => hub.set(`edgestore.dev/edgesites/${name}`, null)],
])(
  'removal by %s ends the open link, and the certificate stays void if the name returns',
  async (name, remove) => {
    const access = await trade(await add(name));
    const link = await open(access);
    await remove(name);
    expect(await link.ended).toContain('the site was removed');
    await expect(open(access)).rejects.toThrow('the site was removed');
    await add(name);
    await expect(open(access)).rejects.toThrow('the site was removed');
  },
);

test("a link needs the site's own key in a certificate of this hub", async () => {
  await trade(await add('victim'));
  const subject = { name: 'victim', hosts: [] };
  const forged = await createCertificate(await createCa('edgestore-fleet-ca', VALID), subject, VALID);
  const { ca: real, gateway } = await readAuthority(hub.kv);
  const otherKey = await createCertificate(real, subject, VALID);
  const as = ({ certPem, keyPem }) => open({ url, ca, cert: certPem, key: keyPem });
  await expect(as({})).rejects.toThrow('a link needs a certificate');
  await expect(as(forged)).rejects.toThrow('a link needs a certificate');
  for (const pair of [otherKey, gateway]) await expect(as(pair)).rejects.toThrow('removed from the fleet');
});

test('a site cannot pose as a gateway, and no token goes to it', async () => {
  const { cert, key } = await trade(await add('rogue'));
  const bodies = [];
  const listener = await listenForSites({
    ...{ host: '127.0.0.1', port: 0, clock: nodeClock, caPem: ca, own: { certPem: cert, keyPem: key } },
    join: async (body) => String(bodies.push(body)),
    onRefused: () => {},
  });
  const [site] = await bed.stores(1);
  const token = `--token=${await add('honest')}`;
  await expect(site.fleet('join', `wss://127.0.0.1:${listener.port}`, token)).rejects.toThrow(
    'is not a gateway of',
  );
  listener.close();
  const otherPin = token.replace(/.{64}$/, '0'.repeat(64));
  await expect(site.fleet('join', url, otherPin)).rejects.toThrow('is not the hub that has issued the token');
  await expect(site.fleet('join', url, token.slice(0, -1))).rejects.toThrow('the token is damaged');
  expect([bodies, await readCredentials(site.kv)]).toEqual([[], null]);
  expect(await site.fleet('join', url, token)).toContain('This site is honest');
});

test('malformed requests to join are refused by name, and do not use the token up', async () => {
  const token = await add('careful');
  const post = (body) => ask({ url, ca }, nodeClock, '/join', body);
  for (const body of ['', '{', 'null', '{"site":1}'])
    await expect(post(body)).rejects.toThrow('must be JSON');
  await expect(post('x'.repeat(linkLimits.join_bytes + 1))).rejects.toThrow('at most 4096 bytes');
  await expect(trade(token, newKey('P-384'))).rejects.toThrow('P-256');
  await expect(trade(token, newKey(), { publicKey: 'AAAA' })).rejects.toThrow('P-256');
  await expect(ask({ url, ca }, nodeClock, '/metrics')).rejects.toThrow('this is the gateway');
  expect((await open(await trade(token))).answer).toBe('welcome');
});

test('oversized and malformed messages end only the link that has sent them', async () => {
  const [loud, quiet] = [await trade(await add('loud')), await open(await trade(await add('quiet')))];
  for (const [message, reason] of [
    [new Uint8Array(fleetLimits.site_message_bytes + 1), 'the message is too large'],
    [Uint8Array.of(1, 2, 3), 'cannot be decoded'],
  ]) {
    const link = await open(loud);
    link.channel.send(message);
    expect(await link.ended).toContain(reason);
  }
  expect(await Promise.race([quiet.ended, Promise.resolve('open')])).toBe('open');
  expect(service.hub.roster.links.has('quiet')).toBe(true);
});

test('a site has a limited number of connections', async () => {
  const access = await trade(await add('many'));
  const ends = [];
  for (let i = 0; i <= fleetLimits.site_connections; i++)
    (await dial(access, nodeClock)).listen(
      () => {},
      (reason) => ends.push([i, reason]),
    );
  await until('one has ended', () => ends.length);
  expect(ends).toEqual([[0, 'the site has too many connections']]);
});

test("a site's texts stay text in its EdgeSite", async () => {
  const { channel } = await open(await trade(await add('noisy')), 'A\u001b[2J');
  const refused = [{ key: 'own/\u001b]0;x', reason: 'one\ntwo' }];
  channel.send(encodeMessage({ type: 'status', pending: 0, refusedCount: 1, refused }));
  const status = async () => (await hub.get('edgestore.dev/edgesites/noisy')).status;
  await until('it is connected', async () => (await status()).connected);
  channel.close('bye\u001b[2J');
  await until('it is not', async () => !(await status()).connected);
  expect(await status()).toMatchObject({
    replica: 'A\\u001b[2J',
    message: 'bye\\u001b[2J',
    refusedObjects: [{ key: 'own/\\u001b]0;x', reason: 'one\\ntwo' }],
  });
});

test('commands refuse what the apiserver would not accept, and the wrong store', async () => {
  await expect(hub.fleet('add', 'a--b')).rejects.toThrow('must not contain "--"');
  await expect(hub.fleet('add', 'a', '--label=a b=c')).rejects.toThrow('--label must be');
  await expect(hub.fleet('add', 'a', '--token=x')).rejects.toThrow('"fleet add" has no flag --token');
  for (const command of ['remove', 'takeover', 'conflicts', 'status'])
    await expect(hub.fleet(command, 'a')).rejects.toThrow('the hub has no site a');
  await expect(hub.fleet('join', url, `--token=${await add('self')}`)).rejects.toThrow('the store of a hub');
  const [one] = await bed.stores(2);
  await expect(one.fleet('add', 'a')).rejects.toThrow('not the store of a hub');
  await expect(bed.gateway([one.url])).rejects.toThrow('is one of several EdgeStore replicas');
});
