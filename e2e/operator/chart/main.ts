/**
 * Tests the chart: the rendered objects with different values, and installation, upgrade and uninstall with a
 * real apiserver. The operator does not run here. Other suites install the chart on a real cluster.
 *
 *   node e2e/operator/chart/main.ts [--only REGEXP]
 */
import { parseArgs } from 'node:util';
import { hubCases } from '../../fleet/chart-cases.ts';
import { runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { cases, type ChartCase } from './cases.ts';
import { releaseCases } from './releases.ts';
import { ChartServer } from './server.ts';

const { values } = parseArgs({ options: { only: { type: 'string' } } });
runOnly(values.only);

async function runAll(all: readonly ChartCase[]): Promise<void> {
  for (const { name, run } of all) await step(name, run);
}

await runAll([...cases, ...releaseCases, ...hubCases]);
await using dir = TempDir.create('chart');
await using server = await ChartServer.start(dir);
await runAll(server.cases);
