/** The examples of etcd's Go client, and the examples and tests of its locks, elections and sessions. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../support/edgestore.ts';
import { run } from '../../support/process.ts';
import { LIBRARY_TIMEOUT_MS, type Library, type LibraryResult } from './library.ts';

/** Examples that add members to a cluster of three, or enable authentication themselves. */
const NOT_RUN = /^Example(Cluster_member(Add|Remove|Update)|Auth$)/;

/** Makes a source file use the connection of connect_test.go, instead of an etcd in the same process. */
const adapted = (source: string): string =>
  source
    .replace(/^package \w+$/m, 'package clients')
    .replace('"go.etcd.io/etcd/tests/v3/framework/integration"', '')
    .replaceAll(/clientv3\.New\(|integration\.NewClient\(t, /g, 'connect(');

export const goClient: Library = {
  name: 'Go clientv3',
  async test({ env }, dir) {
    const cwd = dir.mkdir('go');
    const go = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await run('go', args, {
        cwd,
        env: { CGO_ENABLED: '0' },
        timeoutMs: LIBRARY_TIMEOUT_MS,
      });
      assert.equal(code, 0, `go ${args.join(' ')}: ${stderr}`);
      return stdout.trim();
    };
    cpSync(join(ROOT, 'e2e/tools/etcd-suite'), cwd, { recursive: true });
    cpSync(join(import.meta.dirname, 'connect_test.go'), join(cwd, 'connect_test.go'));
    const { Dir } = JSON.parse(await go('mod', 'download', '-json', 'go.etcd.io/etcd/tests/v3')) as {
      Dir: string;
    };
    for (const folder of ['examples', 'concurrency']) {
      const from = join(Dir, 'integration/clientv3', folder);
      for (const file of readdirSync(from).filter((name) => name !== 'main_test.go'))
        writeFileSync(join(cwd, file), adapted(readFileSync(join(from, file), 'utf8')));
    }
    const binary = join(cwd, 'clients.test');
    await go('test', '-c', '-mod=mod', '-vet=off', '-o', binary);
    const results: LibraryResult[] = [];
    // One process each, because an example ends its process at the first error.
    for (const name of (await run(binary, ['-test.list', '.'])).stdout.trim().split('\n')) {
      if (NOT_RUN.test(name)) {
        results.push({ name, status: 'skip', reason: '' });
        continue;
      }
      const { code, stdout, stderr } = await run(binary, ['-test.run', `^${name}$`], { env });
      results.push({ name, status: code === 0 ? 'pass' : 'fail', reason: (stdout + stderr).slice(-300) });
    }
    return results;
  },
};
