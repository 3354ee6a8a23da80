/**
 * Installs the npm package in each way, and uses its commands outside the checkout, with the machine's own
 * Node in $PATH.
 *
 *   node e2e/install/main.ts
 */
import assert from 'node:assert/strict';
import { readFileSync, readlinkSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { flagsOf } from '../../hack/image/executables.ts';
import { Cluster } from '../support/member.ts';
import { output } from '../support/output.ts';
import { run } from '../support/process.ts';
import { step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { installations } from './installations.ts';
import { useInstalled } from './uses.ts';

await using dir = TempDir.create('install');
process.chdir(dir.path);
// npm scripts have the Node of the checkout first. A Node of the machine, such as nvm's, stays.
process.env['PATH'] = (process.env['PATH'] ?? '')
  .split(':')
  .filter((folder) => !folder.includes('/node_modules/'))
  .join(':');
console.log(`the machine's Node is ${(await output('node', ['--version'])).trim()}`);

async function checkCommands(bin: string): Promise<void> {
  assert.match(await output(`${bin}/edgestore-operator`, ['--help'], dir.path), /--leader-elect/);
  assert.match(await output(`${bin}/kubectl-edgestore`, ['help'], dir.path), /kubectl edgestore status/);
  assert.equal((await run(`${bin}/edgestore`, ['nonsense'])).code, 1);

  await using own = TempDir.create('installed');
  const launcher = { kind: 'edgestore', command: `${bin}/edgestore`, args: [] } as const;
  await using store = await Cluster.create(launcher, { dir: own });
  await store.start();
  const [replica] = store.members;
  await output(`${bin}/edgestore`, ['check', `--endpoints=${replica?.endpoint}`, '--wait=60'], dir.path);
  // The process that was started is the replica itself.
  assert.match(readlinkSync(`/proc/${replica?.pid}/exe`), /node_modules\/node-linux-\w+\/bin\/node$/);
  assert.deepEqual(await replica?.stop(), { code: 0, signal: null });

  const scripts = dirname(realpathSync(`${bin}/edgestore`));
  for (const program of ['edgestore', 'edgestore-operator', 'kubectl-edgestore'])
    assert.deepEqual(readFileSync(`${scripts}/${program}`, 'utf8').match(/--\S+/g) ?? [], flagsOf(program));
}

// At the same time, since npm mostly waits.
const installed = Object.entries(installations).map(([way, install]) => ({ way, bin: install(dir) }));
await Promise.allSettled(installed.map(({ bin }) => bin));
for (const { way, bin } of installed) {
  const works = await step(`installed as ${way}, the commands run`, async () => checkCommands(await bin));
  if (works && way === 'packed package') await useInstalled(await bin, dir);
}
