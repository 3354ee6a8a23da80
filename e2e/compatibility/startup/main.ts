/**
 * Gives the same configurations to etcd and to EdgeStore. Both must start or both refuse, and a client must
 * see the same, except for the differences in docs/operations/starting-like-etcd.md.
 *
 *   node e2e/compatibility/startup/main.ts [--releases 3.4,3.5,3.6,3.7] [--request-mib N] [--only REGEXP]
 */
import { deepStrictEqual } from 'node:assert';
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { ROOT, edgestoreLauncher } from '../../support/edgestore.ts';
import { etcdLauncher } from '../../support/etcd.ts';
import { freePorts } from '../../support/ports.ts';
import { concurrently, runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';
import { differences, forms, mistakes } from './forms.ts';
import { binaryOf, checkNames } from './names.ts';
import { observe } from './observe.ts';
import { publicSetups } from './public-setups.ts';
import { checkRaisedLimits } from './raised-limits.ts';
import { RELEASES, type Release, type Setup } from './setup.ts';

const { values } = parseArgs({
  options: {
    releases: { type: 'string', default: '3.7' },
    // More than fits into one message between replicas.
    'request-mib': { type: 'string', default: '17' },
    only: { type: 'string' },
  },
});
const page = readFileSync(`${ROOT}/docs/operations/starting-like-etcd.md`, 'utf8');

function checkWarnings(log: string, expected: readonly string[]): void {
  const logged = log.split('\n').filter((line) => line.includes('check the configuration'));
  assert.ok(
    logged.length === expected.length && expected.every((text) => logged.some((line) => line.includes(text))),
    `expected the warnings ${JSON.stringify(expected)}, but got: ${logged.join('\n')}`,
  );
}

async function compare(setup: Setup, release: Release): Promise<void> {
  await using dir = TempDir.create('startup');
  const [C, P, M, H] = (await freePorts(4)) as [number, number, number, number];
  // The same ports, because the IDs follow from them.
  const etcd = { ...etcdLauncher(), command: tool(binaryOf(release)) };
  const theirs = await observe(etcd, setup, dir.join('etcd'), { C, P, M, H });
  const ours = await observe(edgestoreLauncher(), setup, dir.join('edgestore'), { C, P, M, H });
  const { differs, refused } = setup;
  if (differs !== undefined)
    assert.ok(page.includes(`\n| ${differs.row}`), `the docs lack the row ${differs.row}`);
  const etcdRefuses = refused !== undefined || (differs !== undefined && 'etcdRefuses' in differs);
  assert.equal(
    theirs.seen === null,
    etcdRefuses,
    `unexpected result of etcd: ${theirs.log.slice(0, 200)} … ${theirs.log.slice(-700)}`,
  );
  const refusal = differs !== undefined && 'refuses' in differs ? differs.refuses : refused;
  assert.equal(ours.seen === null, refusal !== undefined, `unexpected result: ${ours.log.slice(-700)}`);
  if (refusal !== undefined)
    return assert.ok(ours.log.includes(refusal), `expected "${refusal}" in: ${ours.log}`);
  if (differs === undefined) deepStrictEqual(ours.seen, theirs.seen);
  checkWarnings(ours.log, setup.warnings ?? []);
}

runOnly(values.only);

for (const release of RELEASES.filter((one) => values.releases.split(',').includes(one))) {
  await step(`etcd ${release}: every flag, variable and key is known`, () => checkNames(release));
  const setups = [...publicSetups, ...forms, ...mistakes, ...differences]
    .filter(({ releases = RELEASES }) => releases.includes(release))
    .values();
  // Three at a time, because etcd mostly waits for its election.
  await concurrently(`etcd ${release}: configurations`, () =>
    Promise.all(
      [0, 1, 2].map(async () => {
        for (const setup of setups)
          await step(`etcd ${release}: ${setup.name}`, () => compare(setup, release));
      }),
    ),
  );
}
await step('raised limits hold on every path', () => checkRaisedLimits(Number(values['request-mib'])));
process.exit();
