/**
 * Measures what 1 to 5 replicas serve if each has 0.3 of a core. It needs root for cgroups, and takes about
 * four minutes a round. --report writes the plot and the tables to dist/reports/.
 *
 *   npm run bench:capacity -- [--replicas 1,2,3,4,5] [--seconds 6] [--rounds 3] [--report]
 */
import { parseArgs } from 'node:util';
import { Cluster } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { inTurns, roundsOf } from '../figures/method.ts';
import { releaseLauncher } from '../release-launcher.ts';
import { measureCapacity } from './measure.ts';
import { capacityTables, writeCapacityReport, type Capacity } from './report.ts';
import { workloads } from './workloads.ts';

const { values } = parseArgs({
  options: {
    replicas: { type: 'string', default: '1,2,3,4,5' },
    seconds: { type: 'string', default: '6' },
    rounds: { type: 'string', default: '3' },
    report: { type: 'boolean', default: false },
  },
});
if (!/^[1-5](,[1-5])*$/.test(values.replicas)) throw new Error('--replicas must be numbers from 1 to 5');
if (!(Number(values.seconds) > 0)) throw new Error('--seconds must be a positive number');

const rounds = roundsOf(values.rounds);

await using programDir = TempDir.create('bench-program');
const edgestore = releaseLauncher(programDir);
const results: Capacity[] = [];
await inTurns(values.replicas.split(',').map(Number), rounds, async (members) => {
  await using dir = TempDir.create('capacity');
  await using cluster = await Cluster.create(edgestore, { dir, members });
  await cluster.start();
  for (const workload of workloads) {
    const result = await measureCapacity(cluster, workload, Number(values.seconds));
    console.log(`${workload.name} with ${members}: ${result.perSecond.toFixed(0)}/s`);
    results.push(result);
  }
});
console.log(capacityTables(results));
if (values.report) writeCapacityReport(results);
