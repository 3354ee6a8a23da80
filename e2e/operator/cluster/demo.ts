/** `npm run cluster -- demo`, followed by the commands that it prints. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { down } from '../../../hack/cluster/lifecycle.ts';
import { freePort } from '../../support/ports.ts';
import { run } from '../../support/process.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { ROOT } from '../real-cluster.ts';

const NAME = 'e2e-demo';

async function shell(script: string): Promise<string> {
  const { code, stdout, stderr } = await run('bash', ['-ec', script], { cwd: ROOT, timeoutMs: 600_000 });
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

await down(NAME);
let firstPut = '';
await step('one command leads to a store that takes the put which it prints', async () => {
  const printed = await shell(`npm run cluster -- demo --name ${NAME}`);
  firstPut = /first put:\n\n([^]*?)\n\n/.exec(printed)![1]!;
  const answer = await shell(firstPut);
  assert.match(answer, /^OK\ndefault\/autoscaled: .*quorum group main/);
});
await step("the README's store and put work in the same shell", async () => {
  await using dir = TempDir.create('demo');
  const commands = /kubectl apply -f crds\/samples\/minimal[^]*? put hello world\n/
    .exec(readFileSync(`${ROOT}/README.md`, 'utf8'))![0]
    .replace(/\n\n\S[^]*?\n\n/, `\ncd '${dir.path}'\n`)
    .replaceAll('12379', String(await freePort()));
  const answer = await shell(`${firstPut}\ntrap 'kill $!' EXIT\n${commands}`);
  assert.match(answer, /minimal condition met\n[^]*^OK$/m);
});
await down(NAME);
