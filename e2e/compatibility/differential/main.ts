/**
 * Sends the same random requests to real etcd and to EdgeStore. All responses and events must be equal,
 * including revisions.
 *
 *   node e2e/compatibility/differential/main.ts [--seed N] [--ops N] [--seeds K]
 *       [--subject edgestore|etcd] [--no-shrink]
 *
 * Each of the K seeds from N on runs with two new servers. If there is a difference, it prints the seed and a
 * minimal sequence of operations that shows it, and exits with 1.
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { etcdCluster } from '../../support/etcd.ts';
import type { Cluster, ClusterOptions, EtcdLike } from '../../support/member.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { compareRoutes } from './gateway-routes.ts';
import { describe, type Operation } from './operations.ts';
import { compare, compareRandom, type Finding } from './run.ts';
import { ComparedServer } from './server.ts';
import { shrink } from './shrink.ts';

const SHRINK_SECONDS = 120;
/** The number of operations that are printed for a failing seed: the last ones. */
const PRINTED = 15;
/** The reference is never killed, so it does not need durable writes. */
const REFERENCE_FLAGS = ['--unsafe-no-fsync'];

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    ops: { type: 'string', default: '20000' },
    seeds: { type: 'string', default: '5' },
    subject: { type: 'string', default: 'edgestore' },
    'no-shrink': { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
  },
});
const firstSeed = values.seed === undefined ? Math.floor(Math.random() * 1_000_000) : Number(values.seed);
const makeSubject = (options: ClusterOptions): Promise<Cluster> =>
  values.subject === 'etcd' ? etcdCluster({ ...options, flags: REFERENCE_FLAGS }) : edgestoreCluster(options);

/** Starts two new servers for `run`. */
async function onFreshServers<T>(
  run: (reference: ComparedServer, subject: ComparedServer) => Promise<T>,
): Promise<T> {
  await using dir = TempDir.create('differential');
  await using subjectDir = TempDir.create('differential-subject');
  await using reference = await etcdCluster({ dir, flags: REFERENCE_FLAGS });
  await using subject = await makeSubject({ dir: subjectDir });
  await Promise.all([reference.start(), subject.start()]);
  const [member] = subject.members as [EtcdLike];
  const restart = async (kill: boolean): Promise<void> => {
    await (kill ? member.kill() : member.stop());
    await member.start();
  };
  const servers = [
    new ComparedServer(reference.members[0]!.endpoint),
    new ComparedServer(member.endpoint, restart),
  ] as const;
  try {
    return await run(...servers);
  } finally {
    for (const server of servers) server.close();
  }
}

async function report(seed: number, finding: Finding): Promise<void> {
  console.log(`seed ${seed}: difference after ${finding.operations.length} operations`);
  console.log(`  ${finding.difference}`);
  console.log(`  in the response to ${describe(finding.operations.at(-1)!)}`);
  let least = finding;
  if (!values['no-shrink']) {
    await shrink(
      finding.operations,
      async (operations: readonly Operation[]) => {
        const again = await onFreshServers((reference, subject) => compare(reference, subject, operations));
        if (again === undefined) return false;
        least = again;
        return true;
      },
      performance.now() + SHRINK_SECONDS * 1000,
    );
  }
  console.log(`  minimal sequence of ${least.operations.length} operations:`);
  for (const operation of least.operations.slice(-PRINTED)) console.log(`    ${describe(operation)}`);
  console.log(`  ${least.difference}`);
  console.log(`  reference: ${JSON.stringify(least.answers[0])}`);
  console.log(`  subject:   ${JSON.stringify(least.answers[1])}`);
}

await step('all routes of the JSON gateway', async () => {
  const difference = await onFreshServers((reference, subject) =>
    compareRoutes(reference.endpoint, subject.endpoint),
  );
  if (difference !== undefined) assert.fail(difference);
});
for (let seed = firstSeed; seed < firstSeed + Number(values.seeds); seed++) {
  await step(`seed ${seed}, ${values.ops} operations`, async () => {
    const counts = new Map<string, number>();
    const finding = await onFreshServers((reference, subject) =>
      compareRandom(reference, subject, seed, Number(values.ops), (operation) => {
        counts.set(operation.call, (counts.get(operation.call) ?? 0) + 1);
        if (values.verbose) console.log(describe(operation));
      }),
    );
    if (finding !== undefined) {
      await report(seed, finding);
      assert.fail(finding.difference);
    }
    return [...counts]
      .sort((a, b) => b[1] - a[1])
      .map(([call, count]) => `${count} ${call}`)
      .join(', ');
  });
}
