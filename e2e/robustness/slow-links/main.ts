/**
 * Real replicas with real TCP and TLS behind slow lines (docs/performance.md). The simulation models
 * neither TCP nor a line that several connections share, and the proxies of other suites end TCP.
 *
 *   node e2e/robustness/slow-links/main.ts [--only REGEXP]
 *
 * It needs root, and the group `tunnels` of e2e/tools/debian.sh. The scenarios mostly wait, so they run at
 * the same time. EDGESTORE_MAIN names another version to test.
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { logCalls } from '../../../hack/generate/log-messages.ts';
import { concurrently, runOnly, skip, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { isolate } from './network.ts';
import { LEASE_EXPIRED, scenarios, type Scenario } from './scenarios.ts';
import { Sites, type Replica } from './sites.ts';

const { values } = parseArgs({ options: { only: { type: 'string' } } });
runOnly(values.only);
if (process.getuid?.() !== 0) {
  await skip('all scenarios', 'network namespaces need root');
  process.exit(0);
}
isolate();
// This reads all source files. Later, it would stop the router for longer than a lease lives.
assert.ok(
  logCalls().some(({ message }) => message === LEASE_EXPIRED),
  `replicas no longer log '${LEASE_EXPIRED}'; adapt the scenarios`,
);

/** Clusters start one after another, because only starting takes much processor time. */
let starting: Promise<unknown> = Promise.resolve();

async function play(scenario: Scenario): Promise<string> {
  await using dir = TempDir.create(`slow-links-${/\w+/.exec(scenario.name)![0]}`);
  await using sites = new Sites(dir, scenario.sites);
  const started = starting.then(() => sites.start());
  starting = started.catch(() => undefined);
  try {
    await started;
    return await scenario.run(sites, sites.replicas as [Replica, Replica, Replica]);
  } catch (error) {
    const logs = sites.replicas.map(
      ({ program }) => `end of the log of ${program.name}:\n${program.tail(8)}`,
    );
    throw new Error([(error as Error).message, ...logs].join('\n'), { cause: error });
  }
}

await concurrently('scenarios', () =>
  Promise.all(scenarios.map((scenario) => step(scenario.name, () => play(scenario)))),
);
process.exit();
