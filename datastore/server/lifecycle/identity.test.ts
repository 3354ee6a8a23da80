import { expect, test } from '@jest/globals';
import { quarantineDataDir } from './salvage/quarantine.ts';
import type { Settings } from '../../config/settings.ts';
import { decodeMessage, encodeMessage } from '../../replication/gossip/wire.ts';
import { silent } from '../../host/log.ts';
import { identify } from './identity.ts';
import {
  decodeJoinRequest,
  encodeJoinResponse,
  type JoinResult,
} from '../../replication/membership/codec.ts';
import { bindLog, firstConfiguration } from '../../replication/membership/configuration.ts';
import { logId } from '../../replication/types.ts';
import { MemoryDisk } from '../../testing/memory-disk.ts';
import { MemoryNames } from '../../testing/memory-names.ts';
import { MemoryNet } from '../../testing/memory-net.ts';
import { TOKEN_DIFFERS } from '../../replication/membership/join-requests.ts';
import { SimClock } from '../../testing/sim-clock.ts';
import { SimRandom } from '../../testing/sim-random.ts';

const member = (slot: number) => ({
  id: BigInt(slot + 1),
  name: `r${slot}`,
  slot,
  peerURLs: [`http://r${slot}:2380`],
});

/** A replica r1 with an empty disk, and a member r0 that responds with `answers`; null closes the link. */
async function joinFixture(): Promise<{
  clock: SimClock;
  disk: MemoryDisk;
  net: MemoryNet;
  asked: number[];
  answers: (JoinResult | null)[];
  start: () => ReturnType<ReturnType<typeof identify>>;
  identified: ReturnType<typeof identify>;
  identifier: (initial: readonly string[]) => ReturnType<typeof identify>;
}> {
  const clock = new SimClock();
  const random = new SimRandom(1);
  const disk = new MemoryDisk({ random });
  await disk.makeDir('data');
  const net = new MemoryNet({ clock, random });
  const asked: number[] = [];
  const answers: (JoinResult | null)[] = [];
  await net.machine('r0').listen('http://r0:2380', (link) => {
    link.onMessage = (bytes) => {
      const message = decodeMessage(bytes);
      if (message.type !== 'join') return;
      const { incarnation } = decodeJoinRequest(message.bytes);
      asked.push(incarnation);
      const result = answers.shift();
      if (result == null) return link.close(1001, 'gone');
      const configuration = bindLog(firstConfiguration([0, 1].map(member)), 1, logId(1, incarnation))!;
      link.send(
        encodeMessage({
          type: 'joined',
          bytes: encodeJoinResponse({ result, reason: '', clusterId: 'c1', id: 2n, slot: 1, configuration }),
        }),
      );
    };
  });
  const settings: Partial<Settings> = {
    name: 'r1',
    slot: 1,
    slotGiven: true,
    dataDir: 'data',
    joining: true,
    clusterId: 0xc1n,
    memberId: 2n,
    initialClusterToken: 't',
    advertisePeerUrls: ['http://r1:2380'],
    advertiseClientUrls: [],
  };
  const identifier = (initial: readonly string[]): ReturnType<typeof identify> => {
    const initialCluster = initial.map((name) => ({
      slot: Number(name.slice(1)),
      id: BigInt(name.slice(1)) + 1n,
      name,
      peerUrls: [`http://${name}:2380`],
    }));
    return identify(
      { ...settings, initialCluster } as Settings,
      { clock, random, disk, net: net.machine('r1'), names: new MemoryNames() },
      silent,
    );
  };
  const identified = identifier(['r0', 'r1']);
  return { clock, disk, net, asked, answers, identified, identifier, start: () => identified(null, null) };
}

test('a replica that dies before its identity is durable asks with the same incarnation again', async () => {
  const { clock, disk, asked, answers, start, identified } = await joinFixture();
  void start();
  await clock.run(100);
  disk.powerLoss();
  answers.push('joined');
  const { incarnation, membership } = await clock.wait(start(), 60_000);
  expect([asked.length, new Set(asked)]).toEqual([2, new Set([incarnation])]);
  await clock.wait(identified(membership, logId(1, incarnation)), 1_000);
  expect(await disk.list('data')).toEqual([]);
});

test('an incarnation removed before its replica heard of its admission is replaced', async () => {
  const { clock, disk, asked, answers, start } = await joinFixture();
  answers.push('outdated', 'joined');
  const { incarnation } = await clock.wait(start(), 60_000);
  expect([asked.length, new Set(asked).size, asked[1]]).toEqual([2, 2, incarnation]);
  expect(await disk.list('data')).toEqual([`asked-${incarnation.toString(16).padStart(8, '0')}`]);
});

test('after a quarantine the replica asks the last known members, not the initial ones', async () => {
  for (const initial of [['r1', 'r2'], ['r1']]) {
    const { clock, asked, answers, disk, identifier } = await joinFixture();
    await quarantineDataDir(disk, 'data', ['http://r0:2380', 'http://r1:2380']);
    answers.push('joined');
    const { incarnation, membership } = await clock.wait(identifier(initial)(null, null), 60_000);
    expect([initial, asked, membership.configuration.members.length]).toEqual([initial, [incarnation], 2]);
  }
});

test('a member that does not know the cluster token is overruled by one that does', async () => {
  const { clock, net, answers, identifier } = await joinFixture();
  const refusal = { reason: TOKEN_DIFFERS, clusterId: 'c1', id: 0n, slot: 0, configuration: null };
  const bytes = encodeJoinResponse({ ...refusal, result: 'refused' });
  await net.machine('r2').listen('http://r2:2380', (link) => {
    link.onMessage = () => link.send(encodeMessage({ type: 'joined', bytes }));
  });
  answers.push('retry', 'joined');
  const start = identifier(['r0', 'r1', 'r2']);
  expect((await clock.wait(start(null, null), 60_000)).membership.id).toBe(2n);
  await expect(clock.wait(start(null, null), 60_000)).rejects.toThrow(TOKEN_DIFFERS);
});
