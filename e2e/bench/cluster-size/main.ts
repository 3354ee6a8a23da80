/**
 * Latency and throughput against the size of the cluster, beside etcd: the experiment of the paper
 * "Rearchitecting Kubernetes for the Edge". Needs root, because each member has its own hosts file.
 *
 *   npm run bench:cluster-size -- [--members 1,3,5,7] [--delays 0,5,25,50] [--operations 100000]
 *     [--repetitions 10] [--nodes 1000] [--pods 10000] [--minutes M] [--dir dist/reports/cluster-size]
 *
 * Results are appended to runs.jsonl in the directory, and runs that are there already are not repeated. So
 * the command can be interrupted; after --minutes it starts no further run. It ends by writing the report.
 * To keep one commit in all runs, continue in a checkout of that commit.
 * quick.ts runs a small part as a test.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { output } from '../../support/output.ts';
import { REPORTS } from '../../support/reports.ts';
import { TempDir } from '../../support/temp.ts';
import { releaseLauncher } from '../release-launcher.ts';
import { report, SYSTEMS } from './report.ts';
import { MACHINE, Results, type ExperimentRun } from './results.ts';
import { execute } from './runs.ts';

const { values } = parseArgs({
  options: {
    members: { type: 'string', default: '1,3,5,7' },
    delays: { type: 'string', default: '0,5,25,50' },
    operations: { type: 'string', default: '100000' },
    repetitions: { type: 'string', default: '10' },
    nodes: { type: 'string', default: '1000' },
    pods: { type: 'string', default: '10000' },
    minutes: { type: 'string', default: 'Infinity' },
    dir: { type: 'string', default: join(REPORTS, 'cluster-size') },
  },
});
const numbers = (list: string): number[] => list.split(',').map(Number);

/** The systems take turns, and each repetition is complete before the next one begins. */
function* plan(): Iterable<ExperimentRun> {
  const [operations, nodes, pods] = [Number(values.operations), Number(values.nodes), Number(values.pods)];
  for (let repetition = 1; repetition <= Number(values.repetitions); repetition++) {
    for (const delayMs of numbers(values.delays))
      for (const members of numbers(values.members))
        for (const system of SYSTEMS)
          if (members > 1 || delayMs === 0)
            yield { part: 'load', system, members, delayMs, repetition, operations };
    if (repetition > 1) continue;
    const cluster = { members: 3, delayMs: 25, repetition };
    for (const system of SYSTEMS) yield { part: 'partition', system, ...cluster };
    for (const system of SYSTEMS) yield { part: 'kubernetes', system, ...cluster, nodes, pods };
  }
}

mkdirSync(values.dir, { recursive: true });
const results = new Results(join(values.dir, 'runs.jsonl'));
const endMs = performance.now() + Number(values.minutes) * 60_000;
await using dir = TempDir.create('cluster-size-program');
const edgestore = releaseLauncher(dir);
const commit = (await output('git', ['rev-parse', '--short=7', 'HEAD'])).trim();
for (const run of plan()) {
  if (results.find(run) !== undefined || performance.now() >= endMs) continue;
  console.log(JSON.stringify(run));
  results.add({ run, outcome: await execute(run, edgestore), machine: MACHINE, commit });
}
const finished = [...plan()].flatMap((run) => results.find(run) ?? []);
for (const [name, content] of report(finished)) writeFileSync(join(values.dir, name), content);
