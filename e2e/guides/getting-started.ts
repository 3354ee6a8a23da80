/** Runs docs/getting-started.md, and the README's commands for the same replicas. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { shellWord } from '../../datastore/base/printable.ts';
import { ROOT } from '../support/edgestore.ts';
import { TempDir } from '../support/temp.ts';
import { BACKGROUND_OUTPUT } from './blocks.ts';
import { runGuide } from './guide.ts';
import { Machine } from './machine.ts';

/** What the page sends for a button. The suite `ui` presses them in a browser. */
const request = (button: string): string =>
  `page=$(grep -o 'http://.*#.*' ${BACKGROUND_OUTPUT})
  curl -fsS -X POST -H "Authorization: Bearer \${page#*#}" "\${page%#*}api/${button}"`;

export async function runGettingStarted(show: boolean): Promise<void> {
  await using dir = TempDir.create('guide-start');
  const laptop = await Machine.create('laptop', dir.path);
  const press = async (...buttons: string[]): Promise<void> => {
    for (const button of buttons) await laptop.mustRun(request(button));
  };
  try {
    // A checkout of links, so that the data of the real one stays as it is.
    await laptop.mustRun(
      `ln -s ${shellWord(ROOT)}/* . && PATH=$PATH:${shellWord(process.env['PATH'] ?? '')}`,
    );
    await runGuide({ name: '../getting-started', machines: { laptop }, show, actions: { press } });
    await laptop.mustRun('etcdctl del hello');
    const commands = readFileSync(`${ROOT}/README.md`, 'utf8').match(/^ {4}etcdctl --endpoints 127.*/gm)!;
    assert.deepEqual(await laptop.run(commands.join('\n'), 60), { code: 0, text: 'OK\nhello\nworld\n' });
  } finally {
    await laptop.stop();
  }
}
