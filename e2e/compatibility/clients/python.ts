/** The test suites of Python libraries, from their source archives. secure_server.py connects them. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { run } from '../../support/process.ts';
import { tool, toolsCache } from '../../tools/tools.ts';
import { mustRun } from '../snapshot/commands.ts';
import { LIBRARY_TIMEOUT_MS, type Library, type LibraryResult } from './library.ts';

const REQUIREMENTS = join(import.meta.dirname, 'requirements.txt');
const requirements = readFileSync(REQUIREMENTS, 'utf8');
const venv = join(
  toolsCache(),
  `python-${createHash('sha256').update(requirements).digest('hex').slice(0, 12)}`,
);
const python = join(venv, 'bin/python');

/** @returns the path of the library's source archive */
async function install(name: string): Promise<string> {
  const marker = join(venv, 'installed');
  if (!existsSync(marker)) {
    await mustRun('python3', ['-m', 'venv', venv]);
    await mustRun(python, ['-m', 'pip', 'install', '--no-compile', '-r', REQUIREMENTS]);
    writeFileSync(marker, '');
  }
  const requirement = requirements.split('\n').find((line) => line.startsWith(`${name}==`))!;
  const archive = join(venv, `${requirement.replace('==', '-')}.tar.gz`);
  if (!existsSync(archive))
    await mustRun(python, [
      '-m',
      'pip',
      'download',
      '--no-deps',
      '--no-binary',
      name,
      '-d',
      venv,
      requirement,
    ]);
  return archive;
}

const library = (name: string, args: readonly string[], more: Record<string, string> = {}): Library => ({
  name: `Python ${name}`,
  async test(server, dir) {
    const cwd = dir.mkdir(name);
    await mustRun('tar', ['-xf', await install(name), '--strip-components=1', '-C', cwd]);
    const results = dir.join('results');
    const env = {
      ...server.env,
      ...more,
      LIBRARY: name,
      RESULTS: results,
      PATH: `${dirname(tool('etcdctl'))}:${process.env['PATH']}`,
      PYTHONPATH: import.meta.dirname,
      PYTHONPYCACHEPREFIX: join(venv, 'compiled'),
    };
    const pytest = [
      '-m',
      'pytest',
      '-p',
      'secure_server',
      '-o',
      'addopts=',
      '--timeout=120',
      '--tb=line',
      ...args,
    ];
    const { code, stdout, stderr } = await run(python, pytest, { cwd, env, timeoutMs: LIBRARY_TIMEOUT_MS });
    // 1 means that tests have failed.
    assert.ok(
      (code === 0 || code === 1) && existsSync(results),
      `pytest: ${(stdout + stderr).slice(-2_000)}`,
    );
    return JSON.parse(readFileSync(results, 'utf8')) as LibraryResult[];
  },
});

/** These tests stop two of three members, which they look for among all processes of the machine. */
const WITHOUT_QUORUM_TESTS = ['-k', 'not serializable'];

export const pythonClients: readonly Library[] = [
  // Its generated code is too old for the native implementation of protobuf.
  library('etcd3', ['tests', ...WITHOUT_QUORUM_TESTS], {
    PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION: 'python',
    TEST_ETCD_VERSION: 'v3.7.3',
  }),
  library('aetcd', ['tests/integration', ...WITHOUT_QUORUM_TESTS]),
  library('etcd3gw', ['etcd3gw/tests/test_etcd3gw.py']),
  library('tooz', ['tooz/tests/test_coordination.py', 'tooz/tests/test_partitioner.py']),
];
