/**
 * The clients of etcd's robustness tests write, watch and compact at the three members of a quorum group under
 * faults, and etcd's checker judges what they were told (e2e/tools/robustness/). Needs root.
 *
 *   node e2e/group/linearizability.ts [--store quorum|etcd] [--rounds 1] [--only REGEXP]
 *
 * With EDGESTORE_E2E_KEEP=1, what the clients were told stays in the folder `history` of each case.
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { isolate } from '../robustness/slow-links/network.ts';
import { Hosts } from '../support/hosts.ts';
import type { EtcdLike } from '../support/member.ts';
import { Program } from '../support/process.ts';
import { runOnly, step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { tool } from '../tools/tools.ts';
import { FAULTS, Trio } from './trio.ts';

const WRITES_BETWEEN = 50n;

const { values } = parseArgs({
  options: {
    store: { type: 'string', default: 'quorum' },
    rounds: { type: 'string', default: '1' },
    only: { type: 'string' },
  },
});
runOnly(values.only);
isolate();
const hosts = new Hosts(3);

async function writesGoOn(trio: Trio, member: EtcdLike): Promise<void> {
  let first: bigint | undefined;
  await until(`${member.name} shows new writes`, 90, async () => {
    const { revision } = (await trio.at(member).range('any', '')).header!;
    return revision >= (first ??= revision) + WRITES_BETWEEN;
  });
}

/** Cuts a member off from some others, until `work` is done. */
async function cut(
  trio: Trio,
  member: EtcdLike,
  from: EtcdLike[],
  work: () => Promise<unknown>,
): Promise<void> {
  const hostOf = (one: EtcdLike): number => trio.members.indexOf(one);
  hosts.cut(hostOf(member), from.map(hostOf));
  try {
    await work();
  } finally {
    hosts.heal();
  }
}

/** Brings a fault to a member, and mends it. */
type Strike = (trio: Trio, member: EtcdLike) => Promise<void>;

const strikes: Readonly<Record<string, Strike>> = {
  ...Object.fromEntries<Strike>(
    FAULTS.map((fault) => [
      `a member is ${fault}`,
      (trio, member) => trio.without(member, fault, () => writesGoOn(trio, trio.others(member)[0]!)),
    ]),
  ),

  'a member is cut off': (trio, member) =>
    cut(trio, member, trio.others(member), async () => {
      await trio.leaderless(member);
      await writesGoOn(trio, await trio.leader(trio.others(member)));
    }),

  async 'two members reach only the third'(trio, member) {
    const leader = await trio.leader();
    const far = member === leader ? trio.others(leader)[0]! : member;
    const third = trio.others(leader).find((other) => other !== far)!;
    // Whether the far member notices is up to the store, so only the writes measure how long the cut lasts.
    await cut(trio, leader, [far], async () => {
      for (let turn = 0; turn < 8; turn++) await writesGoOn(trio, third);
    });
  },

  async 'a member is cut off, and the others are killed'(trio, member) {
    const others = trio.others(member);
    await cut(trio, member, others, async () => {
      await writesGoOn(trio, await trio.leader(others));
      await Promise.all(others.map((other) => other.kill()));
    });
    // The member that is behind must make a quorum with one of those that have gone on.
    await others[0]!.start();
    await writesGoOn(trio, member);
    await others[1]!.start();
  },

  async 'all members are killed'(trio) {
    await Promise.all(trio.members.map((member) => member.kill()));
    await trio.cluster.start();
  },
};

/** Each case has a new store, because the checker's search grows with every call that has no answer. */
async function checkUnder(traffic: string, strike: Strike): Promise<string> {
  await using dir = TempDir.create('group-linearizability');
  await using trio = await Trio.start(values.store, dir, hosts);
  const name = 'etcd-robustness';
  const checker = new Program({
    name,
    command: tool(name),
    args: [traffic, dir.join('history'), ...trio.cluster.endpoints],
    logFile: dir.join('checker.log'),
  });
  checker.start();
  try {
    await checker.waitForLine('recording');
    await writesGoOn(trio, await trio.leader());
    for (const role of ['leader', 'follower', 'leader']) {
      const leader = await trio.leader();
      const member = role === 'leader' ? leader : trio.others(leader)[0]!;
      await strike(trio, member);
      await writesGoOn(trio, member);
    }
    await trio.leader();
    assert.equal((await checker.stop(300_000))?.code, 0, `${dir.path}: ${problemsOf(checker)}`);
    return checker.tail(1);
  } finally {
    checker.kill();
  }
}

function problemsOf(checker: Program): string {
  const lines = checker.log().split('\n');
  return lines
    .filter((line) => !line.startsWith('{"level":"info"'))
    .join('\n')
    .slice(-4_000);
}

for (let round = 1; round <= Number(values.rounds); round++)
  for (const [fault, strike] of Object.entries(strikes))
    for (const traffic of ['kubernetes', 'etcd'])
      await step(`round ${round}: ${traffic} traffic is valid while ${fault}`, () =>
        checkUnder(traffic, strike),
      );
