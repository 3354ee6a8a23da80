import { describe, expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import type { Link, Network } from '../../host/host.ts';
import { networkContract } from '../../host/network.contract.ts';
import { GossipCluster, type GossipNode } from '../../testing/gossip-cluster.ts';
import { MemoryNet } from '../../testing/memory-net.ts';
import { SimClock } from '../../testing/sim-clock.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { toys, type ToyReplica } from '../../testing/toy-replica.ts';
import { closeReasons } from './close-codes.ts';
import { askToJoin } from './join.ts';
import { provenNetwork, type ProofOptions } from './proven-network.ts';

const secret = new TextEncoder().encode('the secret of the cluster');
const another = new TextEncoder().encode('another secret');

/** What a replica is configured with; `old`: a version that knows no proofs, or one without a secret. */
type Setting = 'old' | Pick<ProofOptions, 'secrets' | 'acceptUnproven'>;
const strict = { secrets: [secret], acceptUnproven: false };
const migrating = { secrets: [secret], acceptUnproven: true };
const certificateOnly = { secrets: [], acceptUnproven: false };

class ProvenCluster extends GossipCluster<ToyReplica> {
  constructor(members: number) {
    super(toys, 1, members);
  }

  network(machine: string, setting: Setting): Network {
    const net = this.net.machine(machine);
    if (setting === 'old') return net;
    return provenNetwork(net, { clock: this.clock, random: this.random, ...setting });
  }

  run(name: string, setting: Setting): Promise<GossipNode<ToyReplica>> {
    return this.start(name, { gossip: { net: this.network(name, setting), expectProof: true } });
  }
}

networkContract('provenNetwork', async () => {
  const clock = new SimClock();
  const random = new SimRandom(1);
  const net = new MemoryNet({ clock, random });
  const [near, far] = ['near', 'far'].map((name) =>
    provenNetwork(net.machine(name), { clock, random, ...strict }),
  );
  return {
    network: near!,
    address: 'far',
    listen: async (onLink) => {
      const listener = await far!.listen('http://far:2380', onLink);
      return { url: 'http://far:2380', close: () => listener.close() };
    },
    until: async (condition) => void (await clock.until(condition, 10_000)),
    cleanUp: () => Promise.resolve(),
  };
});

describe('members prove themselves', () => {
  const settings: Record<string, Setting> = {
    old: 'old',
    strict,
    migrating,
    certificateOnly,
    another: { secrets: [another], acceptUnproven: false },
    replacing: { secrets: [another, secret], acceptUnproven: false },
    replaced: { secrets: [secret, another], acceptUnproven: false },
  };
  const cases: readonly (readonly [string, string, 'proven' | 'unproven' | 'rejected'])[] = [
    ['strict', 'strict', 'proven'],
    ['strict', 'migrating', 'proven'],
    ['migrating', 'migrating', 'proven'],
    ['migrating', 'old', 'unproven'],
    ['strict', 'old', 'rejected'],
    ['strict', 'another', 'rejected'],
    ['migrating', 'another', 'rejected'],
    ['replacing', 'replaced', 'proven'],
    ['certificateOnly', 'old', 'rejected'],
    ['certificateOnly', 'strict', 'rejected'],
  ];
  test.each(cases)('%s and %s: %s, whoever dials', async (one, other, expected) => {
    for (const [a, b] of [
      [one, other],
      [other, one],
    ]) {
      const cluster = new ProvenCluster(2);
      const first = await cluster.run('m0', settings[a!]!);
      const second = await cluster.run('m1', settings[b!]!);
      await cluster.clock.run(20_000);
      const connected = cluster.stats('m0', 'm1').connected && cluster.stats('m1', 'm0').connected;
      const alarms = [...first.gossip.linkAlarms(), ...second.gossip.linkAlarms()];
      expect([connected, alarms.includes('unprovenPeer')]).toEqual(
        { proven: [true, false], unproven: [true, true], rejected: [false, false] }[expected],
      );
      await cluster.stop();
    }
  });

  test('a cluster gets a secret one replica after another, and stays connected', async () => {
    const cluster = new ProvenCluster(3);
    for (const name of cluster.names) await cluster.run(name, 'old');
    for (const setting of [migrating, strict])
      for (const name of cluster.names) {
        const disk = cluster.crash(name).replica.disk();
        await cluster.start(name, { disk, gossip: { net: cluster.network(name, setting) } });
        await cluster.clock.run(15_000);
        cluster.nodes.get(name)!.replica.put(name, 'written');
        await cluster.converge();
      }
    await cluster.stop();
  });
});

describe('without a proof', () => {
  /** A strict replica, and a link of a stranger to it. */
  async function stranger(path = '') {
    const cluster = new ProvenCluster(2);
    await cluster.run('m0', strict);
    const link = await cluster.clock.wait(cluster.net.machine('x').dial(`http://m0:2380${path}`), 1_000);
    const received: Uint8Array[] = [];
    const closed: number[] = [];
    link.onMessage = (message) => received.push(message);
    link.onClose = (code) => closed.push(code);
    return { cluster, link, received, closed };
  }

  test('a stranger is told nothing', async () => {
    const { cluster, received, closed } = await stranger();
    await cluster.clock.run(100);
    expect(received).toEqual([]);
    expect(closed).toEqual([closeReasons.unproven.code]);
  });

  test('a stranger that offers a proof gets only a challenge, for a limited time', async () => {
    const { cluster, received, closed } = await stranger('/?proof=1');
    await cluster.clock.run(limits.handshake_ms + 1_000);
    expect(received.map(({ length }) => length)).toEqual([37]);
    expect(closed).toEqual([closeReasons.handshakeTimeout.code]);
  });

  test('a request to join is not looked at', async () => {
    const cluster = new ProvenCluster(2);
    await cluster.run('m0', strict);
    const ask = (setting: Setting) =>
      cluster.clock.wait(
        askToJoin(cluster.network('x', setting), cluster.clock, 'http://m0:2380', new Uint8Array(0)),
        20_000,
      );
    await expect(ask('old')).rejects.toThrow(closeReasons.unproven.text);
    // Proven, but a toy replica has no membership.
    await expect(ask(strict)).rejects.toThrow(closeReasons.unexpected.text);
  });

  test('a host between two members cannot insert, change or repeat messages', async () => {
    for (const attack of ['insert', 'change', 'repeat']) {
      const clock = new SimClock();
      const random = new SimRandom(2);
      const net = new MemoryNet({ clock, random });
      const options = { clock, random, ...strict };
      const received: string[] = [];
      const closed: number[] = [];
      await provenNetwork(net.machine('m0'), options).listen('http://m0:2380', (link) => {
        link.onMessage = (message) => received.push(new TextDecoder().decode(message));
        link.onClose = (code) => closed.push(code);
      });
      let toMember: Link | null = null;
      let last = new Uint8Array(0);
      await net.machine('between').listen('http://between:2380', (link) => {
        void net
          .machine('between')
          .dial('http://m0:2380/?proof=1')
          .then((onwards) => {
            toMember = onwards;
            onwards.onMessage = (message) => link.send(message);
            link.onMessage = (message) => onwards.send((last = message.slice()));
          });
      });
      const link = await clock.wait(
        provenNetwork(net.machine('m1'), options).dial('http://between:2380'),
        1_000,
      );
      link.send(new TextEncoder().encode('genuine'));
      await clock.run(100);
      expect(received).toEqual(['genuine']);
      if (attack === 'change') last[0]! ^= 1;
      toMember!.send(attack === 'insert' ? new TextEncoder().encode('forged message, long enough') : last);
      await clock.run(100);
      expect(received).toEqual(['genuine']);
      expect(closed).toEqual([closeReasons.malformed.code]);
    }
  });
});
