/** Which slot a replica gets for its name, and what a change of its name or volume does. */
import { expect, test } from '@jest/globals';
import { settingsFrom, type Settings } from '../../config/settings.ts';
import { decodeMessage, encodeMessage } from '../../replication/gossip/wire.ts';
import { silent } from '../../host/log.ts';
import { decodeJoinRequest, encodeJoinResponse } from '../../replication/membership/codec.ts';
import {
  adding,
  firstConfiguration,
  type Configuration,
} from '../../replication/membership/configuration.ts';
import { decideJoin } from '../../replication/membership/join-requests.ts';
import { logId } from '../../replication/types.ts';
import type { Identified } from '../../store/types.ts';
import { MemoryDisk } from '../../testing/memory-disk.ts';
import { MemoryNames } from '../../testing/memory-names.ts';
import { MemoryNet } from '../../testing/memory-net.ts';
import { SimClock } from '../../testing/sim-clock.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { identify, memberIdFor } from './identity.ts';

type Flags = Readonly<Record<string, string>>;

const url = (host: number): string => `http://host${host}:2380`;

function settingsOf(name: string, host: number, flags: Flags = {}): Settings {
  const common = {
    name,
    'data-dir': 'data',
    'initial-advertise-peer-urls': url(host),
    'peer-insecure': 'true',
  };
  return settingsFrom(new Map(Object.entries({ ...common, ...flags })));
}

/** A cluster that has been founded at host 0, whose founder decides alone about requests to join. */
async function foundedBy(founder: string, founderFlags: Flags = {}) {
  const clock = new SimClock();
  const random = new SimRandom(1);
  const net = new MemoryNet({ clock, random });
  const { memberId: self, slot, initialClusterToken: token } = settingsOf(founder, 0, founderFlags);
  const first = firstConfiguration([{ id: self, name: founder, slot, peerURLs: [url(0)] }]);
  let configuration: Configuration = { ...first, number: 1 };
  await net.machine('host0').listen(url(0), (link) => {
    link.onMessage = (bytes) => {
      const message = decodeMessage(bytes);
      if (message.type !== 'join') return;
      const known = { clusterId: 'c1', self, token, ready: true, configuration };
      void decideJoin(
        {
          ...known,
          isRetired: () => false,
          connectedLog: () => null,
          propose: async (change) => (configuration = change(configuration) ?? configuration),
        },
        decodeJoinRequest(message.bytes),
      ).then((response) => link.send(encodeMessage({ type: 'joined', bytes: encodeJoinResponse(response) })));
    };
  });
  /** @param before what an earlier start has left on the disk; absent: the disk is empty */
  const start = async (name: string, host: number, flags: Flags = {}, before?: Identified) => {
    const disk = new MemoryDisk({ random });
    await disk.makeDir('data');
    const settings = settingsOf(name, host, {
      'initial-cluster': `${founder}=${url(0)},${name}=${url(host)}`,
      'initial-cluster-state': 'existing',
      ...flags,
    });
    const machine = { clock, random, disk, net: net.machine(`host${host}`), names: new MemoryNames() };
    const log = before === undefined ? null : logId(before.self.slot, before.incarnation);
    return clock.wait(identify(settings, machine, silent)(before?.membership ?? null, log), 60_000);
  };
  const add = (host: number): void => {
    const peerURLs = [url(host)];
    configuration = adding({ id: memberIdFor(token)(peerURLs), name: '', slot: null, peerURLs })(
      configuration,
    )!;
  };
  return { start, add, names: () => configuration.members.map(({ name }) => name) };
}

const pairs = [
  { founder: 'ip-10-0-1-10', name: 'ip-10-0-2-10', slot: 0, flags: {} },
  { founder: 'master-101', name: 'master-301', slot: 102, flags: {} },
  { founder: 'paris-0', name: 'rome-0', slot: 1, flags: {} },
  { founder: 'a.example.com', name: 'b.example.com', slot: 1, flags: {} },
  { founder: 'n-0', name: 'n-7', slot: 7, flags: {} },
  { founder: 'ip-10-0-1-10', name: 'ip-10-0-2-10', slot: 64, flags: { 'slot-base': '64' } },
  { founder: 'host-250', name: 'host-251', slot: 65, flags: { 'slot-base': '64' } },
];

test.each(pairs)(
  '$name joins $founder, and keeps slot $slot ($flags)',
  async ({ founder, name, slot, flags }) => {
    const { start } = await foundedBy(founder, flags);
    const joined = await start(name, 1, flags);
    expect(joined.self).toMatchObject({ name, slot });
    expect((await start(name, 1, flags, joined)).self).toEqual(joined.self);
    // It has lost its disk.
    expect((await start(name, 1, flags)).self).toEqual(joined.self);
  },
);

test.each(pairs)('$name joins $founder after `member add` ($flags)', async ({ founder, name, flags }) => {
  const { start, add, names } = await foundedBy(founder, flags);
  add(1);
  await start(name, 1, flags);
  expect(names().toSorted()).toEqual([founder, name].toSorted());
});

test.each([
  [['ip-10-0-1-10', 'ip-10-0-2-10', 'ip-10-0-3-10'], '0'],
  [['master-101', 'master-201', 'master-301'], '0'],
  [['a', 'b-7', 'c-7'], '64'],
  [['host-1', 'host-2', 'host-250'], '64'],
])('the founders %j agree on different slots from %s on', (names, base) => {
  const list = names.map((name, host) => `${name}=${url(host)}`).join(',');
  const views = names.map((name, host) =>
    settingsOf(name, host, { 'initial-cluster': list, 'slot-base': base }),
  );
  const slots = [0, 1, 2].map((n) => Number(base) + n);
  expect(views.map(({ slot }) => slot)).toEqual(slots);
  for (const { initialCluster } of views) expect(initialCluster.map(({ slot }) => slot)).toEqual(slots);
});

test('a pod whose slot belongs to another site is refused', async () => {
  const { start } = await foundedBy('north-0');
  await expect(start('south-0', 1, { 'slot-base': '0' })).rejects.toThrow('slot 0 belongs to member north-0');
});

test('a namesake at another address does not take the place of a member', async () => {
  const { start } = await foundedBy('north-0');
  await start('south-0', 1);
  await expect(start('south-0', 2)).rejects.toThrow('names must be unique');
});

test('a renamed host is the same member, with its disk and without it', async () => {
  const { start, names } = await foundedBy('a');
  const joined = await start('old-5', 1);
  const { id } = joined.self;
  expect((await start('new-9', 1, {}, joined)).self).toMatchObject({
    id,
    slot: 5,
    name: 'old-5',
    newName: 'new-9',
  });
  expect((await start('new-9', 1)).self).toMatchObject({ id, slot: 5, name: 'new-9' });
  expect(names()).toEqual(['a', 'new-9']);
});

test('a volume in the wrong pod, or of another member, is noticed', async () => {
  const pod = { 'slot-base': '0' };
  const { start } = await foundedBy('store-0', pod);
  await start('store-2', 2, pod);
  const volume = await start('store-1', 1, pod);
  await expect(start('store-3', 3, pod, volume)).rejects.toThrow('belongs to slot 1');
  await expect(start('other-1', 4, pod, volume)).rejects.toThrow('belongs to store-1');
  await expect(start('store-2', 2, {}, volume)).rejects.toThrow('belongs to store-1');
  await expect(start('renamed', 2, {}, volume)).rejects.toThrow('belongs to store-1');
});
