/** node --test e2e/bench/wan/links.test.ts */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { TempDir } from '../../support/temp.ts';

test('the proxies end when the benchmark is killed', async () => {
  await using dir = TempDir.create('links');
  writeFileSync(
    dir.join('benchmark.mjs'),
    `import { Links } from '${import.meta.resolve('./links.ts')}';
     await Links.start([1, 2], [0, 0], 0);
     process.kill(process.pid, 'SIGKILL');`,
  );
  const benchmark = spawn(process.execPath, [dir.join('benchmark.mjs')], { detached: true });
  // The output is closed when the process of the proxies has ended, too.
  const closed = once(benchmark, 'close').then(([, signal]) => signal as string);
  const ending = await Promise.race([closed, sleep(10_000, 'the proxies still run', { ref: false })]);
  if (benchmark.stdout.readable) process.kill(-benchmark.pid!, 'SIGKILL');
  assert.equal(ending, 'SIGKILL');
});
