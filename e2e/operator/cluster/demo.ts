/** `npm run cluster -- demo`, followed by the commands that it prints. */
import assert from 'node:assert/strict';
import { down } from '../../../hack/cluster/lifecycle.ts';
import { run } from '../../support/process.ts';
import { step } from '../../support/steps.ts';
import { ROOT } from '../real-cluster.ts';

const NAME = 'e2e-demo';

async function shell(script: string): Promise<string> {
  const { code, stdout, stderr } = await run('bash', ['-ec', script], { cwd: ROOT, timeoutMs: 600_000 });
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

await down(NAME);
await step('one command leads to a store that takes the put which it prints', async () => {
  const printed = await shell(`npm run cluster -- demo --name ${NAME}`);
  const answer = await shell(/first put:\n\n([^]*?)\n\n/.exec(printed)![1]!);
  assert.match(answer, /^OK\ndefault\/autoscaled: .*group main/);
});
await down(NAME);
