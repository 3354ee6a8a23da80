import { expect, test } from '@jest/globals';
import { settingsFrom } from '../../config/settings.ts';
import { Discovery } from '../../replication/gossip/discovery.ts';
import { decodeMessage } from '../../replication/gossip/wire.ts';
import { silent } from '../../host/log.ts';
import { decodeJoinRequest } from '../../replication/membership/codec.ts';
import { logId } from '../../replication/types.ts';
import { MemoryDisk } from '../../testing/memory-disk.ts';
import { MemoryNames } from '../../testing/memory-names.ts';
import { MemoryNet } from '../../testing/memory-net.ts';
import { SimClock } from '../../testing/sim-clock.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { identify } from './identity.ts';

/** A replica that bootstraps from SRV records. The other member notes the slots that it is asked for. */
async function fixture(other: string, name: string, flag = name) {
  const clock = new SimClock();
  const random = new SimRandom(1);
  const disk = new MemoryDisk({ random });
  await disk.makeDir('data');
  const names = new MemoryNames();
  names.records.set(
    '_etcd-server._tcp.example',
    [other, name].map((host) => ({ host, port: 2380 })),
  );
  const net = new MemoryNet({ clock, random });
  const asked = new Set<number | null>();
  await net.machine(other).listen(`http://${other}:2380`, (link) => {
    link.onMessage = (bytes) => {
      const message = decodeMessage(bytes);
      if (message.type === 'join') asked.add(decodeJoinRequest(message.bytes).slot);
      link.close(1001, 'gone');
    };
  });
  const options = {
    name: flag,
    'data-dir': 'data',
    'discovery-srv': 'example',
    'initial-advertise-peer-urls': `http://${name}:2380`,
    'peer-insecure': 'true',
  };
  const settings = settingsFrom(new Map(Object.entries(options)));
  const discovery = new Discovery(settings.discovery, names, silent);
  const host = { clock, random, disk, net: net.machine(name), names };
  const identifier = (joining: boolean) => identify({ ...settings, joining }, host, silent, discovery);
  return { clock, asked, identifier };
}

test.each([
  ['a', 'ip-10-0-0-7'],
  ['ip-10-0-1-7', 'ip-10-0-2-7'],
])(
  'beside %s, the replica %s restarts with the slot that it got from the SRV records',
  async (other, name) => {
    const { clock, identifier } = await fixture(other, name);
    const { self, membership, incarnation } = await clock.wait(identifier(false)(null, null), 60_000);
    expect(self.slot).toBe(1);
    expect((await clock.wait(identifier(false)(membership, logId(1, incarnation)), 1_000)).self).toEqual(
      self,
    );
  },
);

test.each([
  ['a', 'b-7', null],
  ['b-0', 'b-7', 7],
])('beside %s, the quarantined replica %s asks for the slot %s', async (other, name, slot) => {
  const { clock, asked, identifier } = await fixture(other, name);
  void identifier(true)(null, null);
  await clock.run(1_000);
  expect([...asked]).toEqual([slot]);
});

test('--name need not be the name in the SRV record', async () => {
  const { clock, identifier } = await fixture('a', 'b', 'infra1');
  const { self, membership, incarnation } = await clock.wait(identifier(false)(null, null), 60_000);
  expect(self).toMatchObject({ slot: 1, name: 'b', newName: 'infra1' });
  expect((await clock.wait(identifier(false)(membership, logId(1, incarnation)), 1_000)).self).toEqual(self);
});
