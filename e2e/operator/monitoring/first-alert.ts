/** Follows the first section of docs/operations/monitoring.md, on a machine with a network of its own. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { runGuide } from '../../guides/guide.ts';
import { Machine } from '../../guides/machine.ts';
import { ROOT } from '../../support/edgestore.ts';
import { run } from '../../support/process.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';

await step(
  "the manual warns of the error with which Debian's Prometheus rejects the file for Kubernetes",
  async () => {
    const { stderr } = await run('promtool', [
      'check',
      'config',
      `${ROOT}/charts/edgestore/prometheus/kubernetes.yaml`,
    ]);
    const [error] =
      /field \w+ not found/.exec(stderr) ?? assert.fail(`it has not rejected the file: ${stderr}`);
    assert.ok(
      readFileSync(`${ROOT}/docs/operations/monitoring.md`, 'utf8').includes(error),
      `it lacks "${error}"`,
    );
  },
);

await step("an alert of npm start's replicas fires in a real Prometheus, and ends", async () => {
  await using dir = TempDir.create('first-alert');
  const laptop = await Machine.create('laptop', dir.path);
  try {
    // The data of the developer's own `npm start` stay untouched.
    await laptop.mustRun(
      `export PATH='${dirname(process.execPath)}:${process.env['PATH']}' TMPDIR=$HOME; cd '${ROOT}' && ` +
        'mkdir -p .data && mount -t tmpfs tmpfs .data',
    );
    return `${await runGuide({ name: '../operations/monitoring', show: false, machines: { laptop } })} blocks`;
  } finally {
    await laptop.stop();
  }
});
