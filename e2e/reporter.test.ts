import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { CRASH_EXIT_CODE, REPORTER_FLAGS, readResults } from './results.ts';
import { run } from './support/process.ts';
import { TempDir } from './support/temp.ts';

const STEPS = import.meta.resolve('./support/steps.ts');

/** Runs a suite as the runner does. Its timer stands for connections that are still open. */
async function runSuite(body: string): Promise<{ code: number; stderr: string; results: string[] }> {
  await using dir = TempDir.create('reporter');
  writeFileSync(
    dir.join('suite.mjs'),
    `import assert from 'node:assert/strict';
     import { Skipped, check, concurrently, hasFailed, runOnly, skip, step } from '${STEPS}';
     setInterval(() => {}, 1000);
     ${body}
     process.exit();`,
  );
  // Otherwise the suite would report to the test runner that has started this file.
  delete process.env['NODE_TEST_CONTEXT'];
  const { code, stderr } = await run(process.execPath, [...REPORTER_FLAGS, dir.join('suite.mjs')], {
    env: { E2E_RESULTS: dir.join('results.json') },
  });
  const results = readResults(dir.join('results.json')) ?? [];
  return {
    code,
    stderr,
    results: results.map(({ name, status, reason }) => `${name} ${status} ${reason}`.trim()),
  };
}

test('a suite whose steps pass, are skipped or are left out ends with 0', async () => {
  const { code, results } = await runSuite(`
    runOnly('a|b');
    await skip('a', 'no root');
    await step('aa', () => Promise.reject(new Skipped('no mounts')));
    await step('c', () => assert.fail());
    assert.equal(await step('b', () => 'remark'), true);
    assert.equal(hasFailed(), false);`);
  assert.deepEqual(
    { code, results },
    { code: 0, results: ['a skipped no root', 'aa skipped no mounts', 'b passed'] },
  );
});

test('a failed step has a stack trace, the next one runs, and the last one is reported', async () => {
  const { code, stderr, results } = await runSuite(`
    assert.equal(await step('a', function culprit() { assert.ok(false, 'wrong'); }), false);
    assert.equal(hasFailed(), true);
    await check('b', () => []);
    await check('c', async () => ['one', 'two']);`);
  assert.deepEqual(
    { code, results },
    { code: 1, results: ['a failed wrong', 'b passed', 'c failed one two'] },
  );
  assert.match(stderr, /at culprit .*suite\.mjs:\d+/);
});

test('concurrent steps overlap, and each has its own result', async () => {
  const { code, results } = await runSuite(`
    const { promise, resolve } = Promise.withResolvers();
    await concurrently('one', () => Promise.all([
      step('a', () => promise),
      step('b', () => assert.fail('no')).then(() => step('c', resolve)),
    ]));
    await concurrently('two', () => step('d', () => {}).then(() => assert.fail('outside')));`);
  assert.equal(code, 1);
  assert.deepEqual(results, ['a passed', 'b failed no', 'c passed', 'two failed outside', 'd passed']);
});

for (const [what, crash] of Object.entries({
  'an error between steps': `throw new Error('boom');`,
  'a promise without a handler': `void Promise.reject(new Error('boom')); await new Promise(() => {});`,
})) {
  test(`${what} ends the suite at once`, async () => {
    const { code, stderr, results } = await runSuite(`await step('a', () => {}); ${crash}`);
    assert.deepEqual({ code, results }, { code: CRASH_EXIT_CODE, results: ['a passed'] });
    assert.match(stderr, /Error: boom/);
  });
}

for (const end of [`process.kill(process.pid, 'SIGKILL')`, 'process.exit(0)']) {
  test(`a step has failed if the suite ends in it by ${end}`, async () => {
    const { results } = await runSuite(`
      await step('a', () => {});
      await step('b', () => new Promise(() => setImmediate(() => ${end})));`);
    assert.deepEqual(results, ['a passed', 'b failed the suite ended in it']);
  });
}
