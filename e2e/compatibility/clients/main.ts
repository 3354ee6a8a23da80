/**
 * Runs the tests and examples of client libraries against one replica, with authentication and TLS.
 *
 *   node e2e/compatibility/clients/main.ts [--only REGEXP]
 *
 * Some of these tests need three members, or a server without users. If any fails, the library's tests also
 * run against etcd, and a test may only fail if it fails there, too.
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { edgestoreLauncher } from '../../support/edgestore.ts';
import { etcdLauncher } from '../../support/etcd.ts';
import type { Launcher } from '../../support/member.ts';
import { runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { goClient } from './go.ts';
import type { Library, LibraryResult } from './library.ts';
import { npmClient } from './npm.ts';
import { pythonClients } from './python.ts';
import { startServer } from './server.ts';

const { values } = parseArgs({ options: { only: { type: 'string' } } });
runOnly(values.only);

async function resultsWith(launcher: Launcher, library: Library): Promise<LibraryResult[]> {
  await using dir = TempDir.create('clients');
  await using server = await startServer(launcher, dir);
  return await library.test(server, dir);
}

for (const library of [goClient, npmClient, ...pythonClients])
  await step(library.name, async () => {
    const results = await resultsWith(edgestoreLauncher(), library);
    const having = (status: string) => results.filter((result) => result.status === status);
    const [passed, failed, skipped] = [having('pass'), having('fail'), having('skip')];
    for (const { name, reason } of failed) console.log(`fails: ${name}: ${reason}`);
    // If the library cannot connect at all, its tests fail with both servers.
    assert.ok(passed.length > 0.75 * results.length, `only ${passed.length} of ${results.length} tests pass`);
    const theirs = failed.length === 0 ? [] : await resultsWith(etcdLauncher(), library);
    const ours = failed.filter(
      ({ name }) => !theirs.some((each) => each.name === name && each.status === 'fail'),
    );
    assert.equal(
      ours.length,
      0,
      `these fail only with EdgeStore: ${ours.map(({ name }) => name).join(', ')}`,
    );
    return `${passed.length} pass, ${skipped.length} are skipped, ${failed.length} fail as with etcd`;
  });

process.exit();
