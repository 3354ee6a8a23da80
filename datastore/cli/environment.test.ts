/** The commands read the environment variables of etcdctl. */
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { authority, member } from '../testing/certificates.ts';
import { compiledProgram } from '../testing/compiled-program.ts';
import { freePort } from '../testing/replica-urls.ts';
import { credentialsFrom, endpointsFrom, targetFrom } from './target.ts';

const none = { caFile: '', certFile: '', keyFile: '' };
const environment = {
  ETCDCTL_CACERT: '/e/ca',
  ETCDCTL_CERT: '/e/cert',
  ETCDCTL_KEY: '/e/key',
  ETCDCTL_ENDPOINTS: 'a:1,http://b:2',
};

describe('flags take precedence over the environment', () => {
  test('certificates', () => {
    expect(credentialsFrom({}, {})).toEqual(none);
    expect(credentialsFrom({}, environment)).toEqual({
      caFile: '/e/ca',
      certFile: '/e/cert',
      keyFile: '/e/key',
    });
    expect(credentialsFrom({ cacert: '/f/ca' }, environment)).toEqual({
      caFile: '/f/ca',
      certFile: '/e/cert',
      keyFile: '/e/key',
    });
    expect(credentialsFrom({ cacert: '' }, { ETCDCTL_CACERT: '/e/ca' })).toEqual(none);
    expect(() => credentialsFrom({ cert: '/f/cert' }, {})).toThrow('must be given together');
    expect(() => credentialsFrom({}, { ETCDCTL_KEY: '/e/key' })).toThrow('must be given together');
  });

  test('endpoints without a scheme use TLS if there are certificates', () => {
    expect(endpointsFrom({}, {}, none)).toEqual([{ address: '127.0.0.1:2379', tls: false }]);
    expect(endpointsFrom({}, environment, credentialsFrom({}, environment))).toEqual([
      { address: 'a:1', tls: true },
      { address: 'b:2', tls: false },
    ]);
    expect(
      endpointsFrom({ endpoints: 'c:3' }, environment, { ...none, certFile: '/e/cert', keyFile: '/e/key' }),
    ).toEqual([{ address: 'c:3', tls: true }]);
    expect(targetFrom({ timeout: '5' }, environment)).toEqual({
      endpoint: { address: 'a:1', tls: true },
      credentials: credentialsFrom({}, environment),
      tokenFile: '',
      timeoutMs: 5_000,
    });
    expect(targetFrom({ endpoint: 'd:4', timeout: '5' }, environment).endpoint.address).toBe('d:4');
  });
});

describe('with a replica that requires client certificates', () => {
  const program = compiledProgram();
  let folder: string;
  let replica: ChildProcess;
  let url: string;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'edgestore-environment-'));
    for (const [file, text] of Object.entries({
      'ca.crt': authority,
      'tls.crt': member.cert,
      'tls.key': member.key,
    }))
      writeFileSync(join(folder, file), text);
    url = `https://127.0.0.1:${await freePort()}`;
    const peer = `http://127.0.0.1:${await freePort()}`;
    replica = spawn(
      process.execPath,
      [
        program,
        '--data-dir',
        join(folder, 'data'),
        '--listen-client-urls',
        url,
        '--advertise-client-urls',
        url,
        '--listen-peer-urls',
        peer,
        '--initial-advertise-peer-urls',
        peer,
        '--cert-file',
        join(folder, 'tls.crt'),
        '--key-file',
        join(folder, 'tls.key'),
        '--trusted-ca-file',
        join(folder, 'ca.crt'),
        '--client-cert-auth',
      ],
      { stdio: ['ignore', 'ignore', 'pipe'] },
    );
    await new Promise<void>((resolve, reject) => {
      let log = '';
      replica.stderr?.setEncoding('utf8').on('data', (text: string) => {
        log += text;
        if (log.includes('ready to serve client requests')) resolve();
      });
      replica.once('exit', () => reject(new Error(log)));
    });
  }, 120_000);
  afterAll(async () => {
    await new Promise((resolve) => {
      replica.once('exit', resolve);
      replica.kill('SIGKILL');
    });
    rmSync(folder, { recursive: true, force: true });
  });

  const run = (args: readonly string[], more: Record<string, string>) =>
    spawnSync(process.execPath, [program, ...args], {
      encoding: 'utf8',
      env: { PATH: process.env['PATH'], ETCDCTL_ENDPOINTS: url.slice('https://'.length), ...more },
    });

  test.each([[['status']], [['check']], [['member', 'list']], [['drain', '--state']], [['conflicts']]])(
    '%s connects with ETCDCTL_ENDPOINTS, _CACERT, _CERT and _KEY',
    (args) => {
      const said = run(args, {
        ETCDCTL_CACERT: join(folder, 'ca.crt'),
        ETCDCTL_CERT: join(folder, 'tls.crt'),
        ETCDCTL_KEY: join(folder, 'tls.key'),
      });
      expect([said.status, said.stderr]).toEqual([0, '']);
    },
    120_000,
  );

  test('status fails without a client certificate', () => {
    expect(run(['status', '--timeout', '2'], { ETCDCTL_CACERT: join(folder, 'ca.crt') }).status).toBe(1);
  }, 120_000);
});
