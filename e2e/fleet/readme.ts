/**
 * The fleet example of the README as it is typed, and then what helps to understand a failing site.
 *
 *   node e2e/fleet/readme.ts
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { ROOT } from '../support/edgestore.ts';
import { Program, run } from '../support/process.ts';
import { step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { tool } from '../tools/tools.ts';
import { planDemo } from '../ui/commands.ts';

const PATIENCE_SECONDS = 240;

const section = readFileSync(`${ROOT}/README.md`, 'utf8')
  .split(/^## /m)
  .find((text) => /^ {4}edgestore fleet dev/m.test(text))!;
const [first, ...rest] = section.match(/(?<=^ {4})\S.*/gm)!;

await using dir = TempDir.create('fleet-readme');
const cwd = dir.join('');
const env = {
  PATH: `${ROOT}/bin:${dirname(tool('kubectl'))}:${process.env['PATH']}`,
  KUBECACHEDIR: dir.join('cache'),
};
await planDemo(dir.join('.data/fleet'));
const demo = new Program({
  name: 'fleet dev',
  command: 'bash',
  args: ['-c', `exec ${first}`],
  logFile: dir.join('dev.log'),
  env,
  cwd,
});

async function shell(script: string, variables = {}): Promise<string> {
  const { code, stdout, stderr } = await run('bash', ['-ec', script], {
    cwd,
    env: { ...env, ...variables },
    timeoutMs: PATIENCE_SECONDS * 1_000,
  });
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

const kubectl = (args: string): Promise<string> =>
  shell(`kubectl ${args}`, { KUBECONFIG: dir.join('.data/fleet/kubeconfig') });
const shows = (args: string, expected: RegExp): Promise<unknown> =>
  until(
    `kubectl ${args}`,
    PATIENCE_SECONDS,
    async () => (assert.match(await kubectl(args), expected), true),
    1_000,
  );

demo.start();
try {
  await demo.waitForLine('Ctrl-C stops everything', PATIENCE_SECONDS * 1_000);
  await step("the README's commands bring an application to both sites", async () => {
    assert.match(await shell(rest.join('\n')), /successfully rolled out/);
    await shows(
      'get pods -A --no-headers',
      /^(berlin--shop .* 1\/1 +Running .*\n){3}paris--shop .* 1\/1 +Running .*\n$/,
    );
  });
  await step("the hub shows a pod's log, but not through the proxy of its node", async () => {
    assert.equal(
      await kubectl('-n paris--shop logs deployment/web'),
      'This pod is simulated: no container runs.\n',
    );
    const pod = await kubectl('-n paris--shop get pods -o jsonpath={.items[0].metadata.name}');
    await assert.rejects(
      kubectl(`get --raw /api/v1/nodes/berlin--simulated/proxy/containerLogs/paris--shop/${pod}/nginx`),
      /BadRequest/,
    );
  });
  await step('kubectl describe at the hub has the warnings of the site', async () => {
    await kubectl('-n paris--shop run broken --image=web:bad');
    await shows('-n paris--shop describe pod broken', /Warning +Failed .*Back-off pulling image "web:bad"/);
  });
  await step('kubectl drain at the hub empties the node at the site', async () => {
    await kubectl('drain berlin--simulated');
    assert.equal(
      await kubectl('--context berlin get pods -A --field-selector spec.nodeName=simulated -o name'),
      '',
    );
  });
} finally {
  await demo.stop(60_000);
}
