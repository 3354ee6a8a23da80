/**
 * Gives the same certificates to etcd and to EdgeStore, as servers and as clients. The intended differences
 * are listed in docs/operations/certificates.md.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect } from 'node:net';
import { after, test } from 'node:test';
import { createServer } from 'node:tls';
import { fetchPage, fetchStatus } from '../../../datastore/cli/client.ts';
import { certificate } from '../../../datastore/api/testing/certificates.ts';
import { chainCases } from '../../../datastore/api/testing/chain-cases.ts';
import { keyOptions } from '../../../datastore/host/secure-options.ts';
import { edgestoreLauncher, edgestoreMain } from '../../support/edgestore.ts';
import { etcdCluster, etcdLauncher } from '../../support/etcd.ts';
import { LOOPBACK } from '../../support/ports.ts';
import { run } from '../../support/process.ts';
import { TempDir } from '../../support/temp.ts';
import { textForms, unusableForms, usableForms } from './file-forms.ts';
import { type Material, TlsServer, accepts, etcdctlWrites, writeFiles } from './server.ts';

const dir = TempDir.create('certificates');
const cases = chainCases();
// All servers trust only an intermediate CA of their own.
const ca = certificate('issuing CA', certificate('root CA'), { authority: true });
const { certPem: cert, keyPem: key } = certificate('ordinary', ca);
const ordinary: Material = { ca: ca.certPem, cert, key };
const ordinaryPaths = writeFiles(dir.join('ordinary'), ordinary);
const changes = Object.values(textForms);
const bundle = [ca.certPem, ...cases.map((each, i) => changes[i % changes.length]!(each.ca))].join('\n');
const launchers = [etcdLauncher(), edgestoreLauncher()];
const servers = await Promise.all(
  launchers.map((each) => TlsServer.start(each, dir, { ...ordinary, ca: bundle })),
);
await Promise.all(servers.map((server) => server.ready()));
after(() => Promise.all(servers.map((server) => server[Symbol.asyncDispose]())));

const succeeds = (promise: Promise<unknown>): Promise<boolean> =>
  promise.then(
    () => true,
    () => false,
  );

test('certificates of clients and peers', { concurrency: 12 }, async (t) => {
  const check = async ({ asClient, ...material }: (typeof cases)[number], i: number): Promise<void> => {
    const paths = writeFiles(dir.join(`client-${i}`), { ...material, ca: ca.certPem });
    const isValid = asClient === null;
    await Promise.all(
      servers.map(async ({ kind, ports }) => {
        assert.equal(await accepts(ports.client, material), isValid, `${kind}: client port`);
        assert.equal(await accepts(ports.metrics, material), isValid, `${kind}: metrics port`);
        assert.equal(await accepts(ports.peer, material), isValid, `${kind}: peer port`);
        if (isValid) assert.ok(await etcdctlWrites(ports.client, paths), `${kind}: etcdctl`);
      }),
    );
  };
  await Promise.all(cases.map((each, i) => t.test(each.name, () => check(each, i))));
});

test('certificates of servers, for etcdctl and for the commands', { concurrency: 12 }, async (t) => {
  await using etcd = await etcdCluster({ dir });
  await etcd.start();
  const plainPort = Number(new URL(etcd.endpoints[0]!).port);
  const check = async (
    { asServer, ca: trusted, ...own }: (typeof cases)[number],
    i: number,
  ): Promise<void> => {
    await using front = createServer(
      { ...own, ...keyOptions(), ALPNProtocols: ['h2', 'http/1.1'] },
      (socket) => {
        const plain = connect(plainPort, LOOPBACK).on('error', () => socket.destroy());
        socket.on('error', () => {}).on('close', () => plain.destroy());
        socket.pipe(plain).pipe(socket);
      },
    );
    await once(front.listen(0, LOOPBACK), 'listening');
    const { port } = front.address() as AddressInfo;
    const paths = writeFiles(dir.join(`server-${i}`), { ...ordinary, ca: trusted });
    const [endpoint, isValid] = [{ address: `${LOOPBACK}:${port}`, tls: true }, asServer === null];
    assert.equal(await etcdctlWrites(port, paths, isValid), isValid, 'etcdctl');
    assert.equal(await succeeds(fetchStatus(endpoint, paths, 20_000)), isValid, 'gRPC');
    assert.equal(await succeeds(fetchPage(endpoint, paths, '/version', 20_000)), isValid, 'HTTP');
  };
  await Promise.all(cases.map((each, i) => t.test(each.name, () => check(each, i))));
});

test('forms of the files, for servers and for clients', async (t) => {
  for (const form of usableForms(ca))
    await t.test(form.name, async () => {
      const paths = writeFiles(dir.join('form'), { ...form, ca: ca.certPem });
      for (const server of servers) {
        await server.replace({ ...form, ca: bundle });
        assert.ok(await etcdctlWrites(server.ports.client, paths), `${server.kind}: etcdctl`);
        await fetchStatus({ address: `${LOOPBACK}:${server.ports.client}`, tls: true }, paths, 20_000);
        assert.ok(await accepts(server.ports.peer, ordinary), `${server.kind}: peer port`);
      }
    });
});

test('edgestore status', async () => {
  const { caFile, certFile, keyFile } = ordinaryPaths;
  const { code, stdout, stderr } = await run(process.execPath, [
    ...[edgestoreMain(), 'status', `--endpoints=https://${LOOPBACK}:${servers[1]!.ports.client}`],
    ...[`--cacert=${caFile}`, `--cert=${certFile}`, `--key=${keyFile}`],
  ]);
  assert.equal(code, 0, stdout + stderr);
});

test('files with which no server starts', async (t) => {
  for (const { error, ...form } of unusableForms(ca))
    await t.test(form.name, async () => {
      for (const launcher of launchers) {
        await using server = await TlsServer.start(launcher, dir, { ...form, ca: ca.certPem });
        await assert.rejects(server.ready(), / ended /);
        if (server.kind === 'etcd') continue;
        assert.match(server.program.log(), error);
        assert.doesNotMatch(server.program.log(), /stack|\.[jt]s:\d+:\d+/);
      }
    });
});
