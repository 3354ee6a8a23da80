/** Starts a server with a setup as systemd would, and finds out what a client sees of its configuration. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { request as tlsRequest } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { credentials, status } from '@grpc/grpc-js';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { authority, member } from '../../../datastore/testing/certificates.ts';
import { ROOT } from '../../support/edgestore.ts';
import type { Launcher } from '../../support/member.ts';
import { NotifySocket } from '../../support/notify-socket.ts';
import { Program } from '../../support/process.ts';
import { Client, puts } from './client.ts';
import type { Setup, Start } from './setup.ts';

export type Ports = Readonly<Record<'C' | 'P' | 'M' | 'H', number>>;

export interface Outcome {
  /** Null: the server has refused to start. */
  readonly seen: Readonly<Record<string, unknown>> | null;
  readonly log: string;
}

const READY_MS = 120_000;
let sockets = 0;

/** Runs `look` when the server has said that it is ready. */
async function started(
  launcher: Launcher,
  start: Start,
  dir: string,
  ports: Ports,
  look: () => Promise<Outcome['seen']>,
): Promise<Outcome> {
  const filled = (text = ''): string => text.replace(/\$([CPMH])/g, (_, port: 'C') => String(ports[port]));
  writeFileSync(join(dir, 'etcd.yaml'), filled(start.file), start.encoding ?? 'utf8');
  // Each server gets a path or an abstract name, by the port that both have.
  const socketName = ports.C % 2 === 0 ? `@startup-${process.pid}-${sockets++}` : join(dir, `n${sockets++}`);
  using socket = new NotifySocket(socketName);
  const variables = [...filled(start.environment).matchAll(/^ *(\w+)=(.*)$/gm)];
  const program = new Program({
    name: launcher.kind,
    command: launcher.command,
    args: [...launcher.args, ...(filled(start.flags).match(/\S+/g) ?? [])],
    env: {
      ...Object.fromEntries(variables.map(([, name, value]) => [name!, value!])),
      NOTIFY_SOCKET: socketName,
      // The compiled program is in a directory without Koffi.
      NODE_PATH: join(ROOT, 'node_modules'),
    },
    cwd: dir,
    logFile: join(dir, 'log'),
  });
  program.start();
  try {
    for (const deadline = Date.now() + READY_MS; program.running; await sleep(20)) {
      assert.ok(Date.now() < deadline, `${launcher.kind} has not sent READY=1:\n${program.tail()}`);
      const message = socket.receive();
      if (message === undefined) continue;
      assert.equal(message.text, 'READY=1', `${launcher.kind} has sent ${message.text}`);
      assert.equal(message.pid, program.pid, `READY=1 came from ${message.pid}, not from ${program.pid}`);
      return { seen: await look(), log: program.log() };
    }
    return { seen: null, log: program.log() };
  } finally {
    program.kill();
    await program.wait();
  }
}

const isOpen = (host: string, port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, host).once('error', () => resolve(false));
    socket.once('connect', () => (socket.destroy(), resolve(true)));
  });

/** The status of a read through the JSON gateway. */
const gatewayStatus = (port: number, tls: object | null): Promise<number | 'refused'> =>
  new Promise((resolve) => {
    const options = { host: '127.0.0.1', port, path: '/v3/kv/range', method: 'POST', agent: false, ...tls };
    (tls === null ? request : tlsRequest)(options, (response) => resolve(response.resume().statusCode!))
      .on('error', () => resolve('refused'))
      .end('{"key":"YQ=="}');
  });

async function look({ tls, rejectsClient }: Setup, ports: Ports): Promise<Outcome['seen']> {
  const [ca, key, cert] = [authority, member.key, member.cert].map((pem) => Buffer.from(pem));
  using client = new Client(`127.0.0.1:${ports.C}`, tls && credentials.createSsl(ca, key, cert));
  const verdict = (call: () => Promise<unknown>, retries = 5): Promise<unknown> =>
    call().then(
      () => 'ok',
      // On a busy machine, etcd's requests time out.
      ({ code }: { code: number }) =>
        code === status.UNAVAILABLE && retries > 0 ? verdict(call, retries - 1) : `code ${code}`,
    );
  const list = await client
    .call('Cluster/MemberList', pb.MemberListRequest, pb.MemberListResponse, {})
    .catch(() => null);
  assert.equal(
    list === null,
    rejectsClient === true,
    `the client is ${rejectsClient ? 'accepted' : 'rejected'}`,
  );
  const gatewayPort = (await isOpen('127.0.0.1', ports.H)) ? ports.H : ports.C;
  return {
    clusterId: list?.header?.cluster_id,
    members: list?.members.map(({ ID, name, peerURLs, clientURLs }) => ({ ID, name, peerURLs, clientURLs })),
    keys: await client.get('0').then(
      ({ count }) => count,
      () => null,
    ),
    operations: await Promise.all(
      [2, 128, 129, 1_001].map((n) => verdict(() => client.txn({ success: puts(n) }))),
    ),
    largePut: await verdict(() => client.put('large', Buffer.alloc(1_800_000))),
    gateway: await gatewayStatus(gatewayPort, tls ? { ca, key, cert } : null),
    withoutCertificate: tls && (await gatewayStatus(gatewayPort, { ca })) === 200,
    listens: await Promise.all(
      Object.values(ports).flatMap((port) =>
        ['127.0.0.1', '127.0.0.2', '::1'].map((host) => isOpen(host, port)),
      ),
    ),
  };
}

export async function observe(launcher: Launcher, setup: Setup, dir: string, ports: Ports): Promise<Outcome> {
  mkdirSync(dir);
  for (const [name, pem] of Object.entries({
    'ca.crt': authority,
    'member.crt': member.cert,
    'member.key': member.key,
  }))
    writeFileSync(join(dir, name), pem);
  if (setup.before !== undefined) {
    const { seen, log } = await started(launcher, setup.before, dir, ports, () => look(setup, ports));
    assert.ok(seen !== null, `the first start of ${launcher.kind} has failed: ${log.slice(-500)}`);
  }
  return started(launcher, setup, dir, ports, () =>
    setup.differs ? Promise.resolve({}) : look(setup, ports),
  );
}
