/** A replica with TLS on a Node whose undocumented parts have changed. */
import { afterAll, expect, test } from '@jest/globals';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { authority, member } from '../testing/certificates.ts';
import { compiledProgram } from '../testing/compiled-program.ts';
import { replicaUrls } from '../testing/replica-urls.ts';

const program = compiledProgram();
const root = mkdtempSync(join(tmpdir(), 'edgestore-node-'));
afterAll(() => rmSync(root, { recursive: true }));

/** Runs a replica until it serves or exits. @param change runs before it @returns its log */
async function startAfter(change: string): Promise<string> {
  const cwd = mkdtempSync(join(root, 'replica-'));
  const script = `const socket = require('node:tls').TLSSocket.prototype; ${change}`;
  for (const [name, text] of Object.entries({ ...member, ca: authority, 'change.cjs': script }))
    writeFileSync(join(cwd, name), text);
  const { client, peer } = await replicaUrls('a');
  const url = client.replace('http', 'https');
  const flags = [
    ...[`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, `--listen-peer-urls=${peer}`],
    ...['--cert-file=cert', '--key-file=key', '--trusted-ca-file=ca'],
  ];
  const child = spawn(process.execPath, ['--require', './change.cjs', program, ...flags], { cwd });
  let log = '';
  child.stderr.on('data', (text) => {
    log += String(text);
    if (log.includes('serving client traffic')) child.kill('SIGKILL');
  });
  await once(child, 'close');
  return log;
}

const afterHandshake = (code: string): string =>
  `const finish = socket._finishInit; socket._finishInit = function () { ${code}; finish.call(this); };`;

test('it starts on this Node', async () => {
  expect(await startAfter('')).toContain('serving client traffic');
}, 60_000);

test.each([
  ['asks OpenSSL for the verdict', afterHandshake('delete this._handle.verifyError')],
  ['accepts every certificate', afterHandshake('this._handle.verifyError = () => null')],
  ['diverts no reads', "require('_http_common').HTTPParser.prototype.consume = () => {}"],
  ['lacks a function', "delete require('_http_common').HTTPParser.prototype.consume"],
])(
  'it refuses to start on a Node that %s',
  async (_change, script) => {
    const log = await startAfter(script);
    expect(log).toContain('certificates cannot be verified with Node');
    expect(log).not.toContain('serving client traffic');
  },
  60_000,
);
