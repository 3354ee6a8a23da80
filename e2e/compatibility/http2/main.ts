/**
 * Runs h2spec, the conformance tests for HTTP/2 and HPACK.
 *
 *   node e2e/compatibility/http2/main.ts
 *
 * accepted.json lists tests that may fail, with the reasons. If one of them passes, the run fails, so that
 * the list stays correct.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import { run } from '../../support/process.ts';
import { check, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';
import { parseReport } from './report.ts';

const accepted = JSON.parse(
  readFileSync(fileURLToPath(new URL('accepted.json', import.meta.url)), 'utf8'),
) as Readonly<Record<string, string>>;
/** The time that a test waits for a response. Only failing tests wait that long. */
const TEST_TIMEOUT_SECONDS = '5';

await using dir = TempDir.create('http2');
// One test opens one more stream than is allowed.
await using cluster = await edgestoreCluster({ dir, flags: ['--max-concurrent-streams', '100'] });
await cluster.start();
const member = cluster.members[0];
if (member === undefined) throw new Error('the cluster has no member');
const { pid } = member;
const report = dir.join('h2spec.xml');
const { stdout, stderr } = await run(
  tool('h2spec'),
  [
    '-h',
    '127.0.0.1',
    '-p',
    new URL(member.endpoint).port,
    '-P',
    '/etcdserverpb.KV/Range',
    '-o',
    TEST_TIMEOUT_SECONDS,
    '--junit-report',
    report,
  ],
  { timeoutMs: 180_000 },
);

const tests = parseReport(readFileSync(report, 'utf8'));
if (tests.length < 100) throw new Error(`h2spec ran only ${tests.length} tests:\n${stdout}${stderr}`);
for (const { name, failure } of tests) {
  await step(name, () => {
    if (accepted[name] === undefined) assert.equal(failure, '');
    else assert.notEqual(failure, '', 'the test passes, so it must be removed from accepted.json');
  });
}
await check('all tests of accepted.json exist', () =>
  Object.keys(accepted).filter((name) => !tests.some((test) => test.name === name)),
);
await step('the server is still running and healthy', async () => {
  assert.equal((await fetch(`${member.endpoint}/health`)).status, 200);
  assert.equal(member.pid, pid);
});
