/**
 * Runs an unmodified Kubernetes control plane on etcd, then on EdgeStore. The apiserver's own cache
 * consistency checker is on.
 *
 *   node e2e/kubernetes/soak/main.ts [--minutes 16] [--pods 1000] [--nodes 100] [--replicas 1|3]
 *                                    [--pause 0] [--only etcd|edgestore] [--record]
 *
 * --pause is the number of seconds between two rounds. The test passes if
 *
 * - every step ends, and no program crashes;
 * - the consistency checker succeeded (in runs of at least 15 minutes) and never failed;
 * - the run on EdgeStore logged no error that no run on etcd has logged.
 *
 * The known errors on etcd are in etcd-errors.json, since one run does not show all of them. --record adds
 * those of this run. Give it two idle cores: with much less, the deletion of a namespace's pods exceeds the
 * apiserver's timeout of a minute, which is no known error.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { etcdCluster } from '../../support/etcd.ts';
import { check } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { ControlPlane } from '../control-plane.ts';
import { errorLines } from '../error-lines.ts';
import { churn, createNodes, type Timings } from '../scenario.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '16' },
    pods: { type: 'string', default: '1000' },
    nodes: { type: 'string', default: '100' },
    replicas: { type: 'string', default: '1' },
    pause: { type: 'string', default: '0' },
    only: { type: 'string' },
    record: { type: 'boolean', default: false },
  },
});
const KNOWN = new URL('etcd-errors.json', import.meta.url);
const minutes = Number(values.minutes);
const pods = Number(values.pods);
const nodes = Number(values.nodes);
const replicas = Number(values.replicas);
const pauseSeconds = Number(values.pause);

interface Outcome {
  readonly errors: Map<string, number>;
  readonly problems: string[];
}

async function soak(kind: 'etcd' | 'edgestore'): Promise<Outcome> {
  await using dir = TempDir.create(`soak-${kind}`);
  await using store = await (kind === 'etcd' ? etcdCluster : edgestoreCluster)({ dir, members: replicas });
  await store.start();
  const problems: string[] = [];
  await using plane = await ControlPlane.create({ dir, name: 'a', etcd: store.endpoints[0] ?? '' });
  console.log(`${kind}: apiserver ready after ${await plane.start()} s`);
  const end = Date.now() + minutes * 60_000;
  await createNodes(plane.api, nodes);
  const rounds: Timings[] = [];
  do {
    try {
      const timings = await churn(plane.api, `churn-${rounds.length}`, pods);
      rounds.push(timings);
      console.log(`${kind}: round ${rounds.length} ${JSON.stringify(timings)}`);
    } catch (error) {
      problems.push(`round ${rounds.length + 1}: ${String(error)}`);
    }
    problems.push(...plane.ended());
    if (problems.length === 0) await sleep(pauseSeconds * 1_000);
  } while (problems.length === 0 && Date.now() < end - 60_000);
  while (problems.length === 0 && Date.now() < end) await sleep(1_000);
  const checks = (status: string): Promise<number> =>
    plane.metric('apiserver_storage_consistency_checks_total', (labels) =>
      labels.includes(`status="${status}"`),
    );
  const [success, failure, error] = await Promise.all([
    checks('success'),
    checks('failure'),
    checks('error'),
  ]);
  console.log(`${kind}: consistency checks: ${success} success, ${failure} failure, ${error} error`);
  if (success === 0 && minutes >= 15) problems.push('the consistency checker has not succeeded once');
  if (failure > 0) problems.push(`the consistency checker failed ${failure} times`);
  problems.push(...plane.ended());
  return { errors: errorLines(plane.programs), problems };
}

const known = new Set(JSON.parse(readFileSync(KNOWN, 'utf8')) as string[]);
for (const kind of ['etcd', 'edgestore'] as const) {
  if (values.only !== undefined && values.only !== kind) continue;
  await check(`${pods} pods, ${minutes} min on ${kind} × ${replicas}`, async () => {
    const { errors, problems } = await soak(kind);
    console.log(`${kind}: ${errors.size} different errors in the logs`);
    for (const [line, count] of errors) console.log(`  ${count} × ${line}`);
    if (kind === 'etcd') for (const line of errors.keys()) known.add(line);
    else
      for (const line of errors.keys())
        if (!known.has(line)) problems.push(`this error has never been logged on etcd: ${line}`);
    return problems;
  });
}
if (values.record) writeFileSync(KNOWN, `${JSON.stringify([...known].sort(), null, 2)}\n`);
