/**
 * Tests the chart: the rendered objects with different values, and installation, upgrade and uninstall with a
 * real apiserver. The operator does not run here. Other suites install the chart on a real cluster.
 *
 *   node e2e/operator/chart/main.ts [--only TEXT]
 */
import { parseArgs } from 'node:util';
import { writeResults } from '../../results.ts';
import type { Result } from '../../results.ts';
import { TempDir } from '../../support/temp.ts';
import { cases } from './cases.ts';
import type { ChartCase } from './cases.ts';
import { releaseCases } from './releases.ts';
import { ChartServer } from './server.ts';

const { values } = parseArgs({ options: { only: { type: 'string', default: '' } } });
const results: Result[] = [];

async function runAll(all: readonly ChartCase[]): Promise<void> {
  for (const { name, run } of all.filter((each) => each.name.includes(values.only))) {
    const started = Date.now();
    const reason = await run().then(
      () => '',
      (error: unknown) => (error instanceof Error ? error.message : String(error)),
    );
    const seconds = (Date.now() - started) / 1000;
    const status = reason === '' ? 'ok    ' : 'FAILED';
    const details = reason === '' ? '' : `\n${reason}`;
    console.log(`${status} ${seconds.toFixed(1).padStart(5)} s  ${name}${details}`);
    results.push({
      suite: 'operator/chart',
      name,
      status: reason === '' ? 'passed' : 'failed',
      reason: reason.split('\n')[0] ?? '',
      seconds,
    });
  }
}

await runAll([...cases, ...releaseCases]);
await using dir = TempDir.create('chart');
await using server = await ChartServer.start(dir);
await runAll(server.cases);
writeResults(results);
process.exitCode = results.some(({ status }) => status === 'failed') ? 1 : 0;
