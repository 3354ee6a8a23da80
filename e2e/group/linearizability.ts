/**
 * The clients of etcd's robustness tests use three members while these are stopped, killed and paused, and
 * etcd's checker judges their calls and watches (e2e/tools/robustness/).
 *
 *   node e2e/group/linearizability.ts [--store group|etcd] [--rounds 1] [--only REGEXP]
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import type { Rpc } from '../robustness/shared/rpc.ts';
import { Program } from '../support/process.ts';
import { runOnly, step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { tool } from '../tools/tools.ts';
import { FAULTS, storeOption, Trio, type Fault } from './trio.ts';

const WRITES_BETWEEN = 30;

const { values } = parseArgs({
  options: { ...storeOption, rounds: { type: 'string', default: '1' }, only: { type: 'string' } },
});
runOnly(values.only);

async function writesGoOn(rpc: Rpc): Promise<void> {
  const revisions = new Set<bigint>();
  const look = async (): Promise<boolean> =>
    revisions.add((await rpc.range('any', '')).header!.revision).size > WRITES_BETWEEN;
  await until('the clients write', 60, look, 30);
}

/** Each case has a new store, because the checker's search grows with every call that has no answer. */
async function checkUnder(traffic: string, fault: Fault): Promise<string> {
  await using dir = TempDir.create('group-linearizability');
  await using trio = await Trio.start(values.store, dir);
  const name = 'etcd-robustness';
  const checker = new Program({
    name,
    command: tool(name),
    args: [traffic, ...trio.cluster.endpoints],
    logFile: dir.join('checker.log'),
  });
  checker.start();
  try {
    await checker.waitForLine('recording');
    await writesGoOn(trio.any(0));
    for (const role of ['leader', 'follower', 'leader']) {
      const leader = await trio.leader();
      const member = role === 'leader' ? leader : trio.others(leader)[0]!;
      await trio.without(member, fault, () => writesGoOn(trio.at(trio.others(member)[0]!)));
      await writesGoOn(trio.at(member));
    }
    assert.equal((await checker.stop(240_000))?.code, 0, checker.tail(12).slice(-4_000));
    return checker.tail(1);
  } finally {
    checker.kill();
  }
}

for (let round = 1; round <= Number(values.rounds); round++)
  for (const traffic of ['kubernetes', 'etcd'])
    for (const fault of FAULTS)
      await step(`round ${round}: ${traffic} traffic is linearizable while members are ${fault}`, () =>
        checkUnder(traffic, fault),
      );
