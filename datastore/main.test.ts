/** The command line: commands, error messages and exit codes. */
import { afterAll, describe, expect, test } from '@jest/globals';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compiledProgram } from './testing/compiled-program.ts';

const program = compiledProgram();
const tempDir = mkdtempSync(join(tmpdir(), 'edgestore-main-'));
afterAll(() => rmSync(tempDir, { recursive: true, force: true }));

function edgestore(args: readonly string[], env: Record<string, string> = {}) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...args], {
    encoding: 'utf8',
    env: { PATH: process.env['PATH'] ?? '', ...env },
    timeout: 30_000,
  });
  return { code: status, stdout, stderr };
}

describe('versions and help', () => {
  test.each([[['--version']], [['-version']], [['version']], [['serve', '--version']]])('%j', (args) => {
    const { code, stdout } = edgestore(args);
    expect(code).toBe(0);
    expect(stdout.split('\n')[0]).toBe('etcd Version: 3.7.3');
  });

  test.each([[['help', 'serve']], [['-h']], [['--help']]])('%j', (args) => {
    const { code, stdout } = edgestore(args);
    expect(code).toBe(0);
    expect(stdout).toContain('--listen-client-urls');
  });
});

describe('a mistake gets a one-line error and exit code 1', () => {
  test.each([
    [['stats'], {}, 'unknown command "stats" (did you mean "status"?)'],
    [['--nmae=x'], {}, 'flag provided but not defined: --nmae (did you mean --name?)'],
    [['serve', '--force-new-cluster'], {}, '--force-new-cluster is not supported'],
    [['--name=x'], { ETCD_NAME: 'y' }, 'ETCD_NAME is shadowed by the flag --name'],
    [['--config-file', join(tempDir, 'none.yaml')], {}, 'cannot be read'],
    [['status', '--nonsense'], {}, 'nonsense'],
    [['dev', '--replicas', '9'], {}, '--replicas must be 1 to 5, not 9'],
  ])('%j %j', (args, env, message) => {
    const { code, stderr } = edgestore(args, env);
    expect(code).toBe(1);
    expect(stderr).toContain(message);
    expect(stderr.trimEnd().split('\n')).toHaveLength(1);
  });

  test('a misspelled key in the config file may be the cause of an error', () => {
    const path = join(tempDir, 'c.yaml');
    writeFileSync(path, 'discovery-token: t\ndiscovery-endpoint: a:1\n');
    expect(edgestore([], { ETCD_CONFIG_FILE: path })).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(
        /must be set. Also: .* discovery-endpoint is ignored \(did you mean discovery-/,
      ),
    });
  });
});
