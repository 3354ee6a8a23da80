/**
 * The scenarios. Their limits are mostly bytes on the line, which do not depend on the speed of the machine.
 * The limits in seconds are several times what the line needs.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { secondsUntil, until } from '../../support/until.ts';
import type { Shape } from './line.ts';
import { LOAD_VALUE_BYTES, type Replica, type Sites } from './sites.ts';

export interface Scenario {
  readonly name: string;
  /** The site of each of the three replicas. */
  readonly sites: readonly number[];
  /** @returns the figures for the report */
  run(sites: Sites, replicas: readonly [Replica, Replica, Replica]): Promise<string>;
}

/** The links of the last replica to both others share one line. */
const SHARED_LINE = [0, 0, 1];
const THREE_SITES = [0, 1, 2];

const line = (kBPerSecond: number, roundTripMs = 300): Shape => ({
  bytesPerSecond: kBPerSecond * 1_000,
  delayMs: roundTripMs / 2,
});
const kB = (bytes: number): string => `${Math.round(bytes / 1_000)} kB`;

function expectCarried(bytes: number, limitBytes: number): string {
  assert.ok(bytes <= limitBytes, `the line carried ${kB(bytes)}; expected at most ${kB(limitBytes)}`);
  return `${kB(bytes)} on the line`;
}

export const LEASE_EXPIRED = 'expired a lease whose keeper is away';

/** The keys do not tell, because the keeper soon grants such a lease again. */
function expectNoLeaseExpired({ replicas }: Sites): void {
  for (const { program } of replicas)
    assert.ok(
      !program.log().includes(LEASE_EXPIRED),
      `${program.name} has ended a lease that was being renewed`,
    );
}

/** Waits until repeated data have arrived too: the line is not full for 10 s. */
async function drained({ network }: Sites, { bytesPerSecond }: Shape): Promise<void> {
  await until(
    'the line has room again',
    120,
    async () => {
      const carried = network.meter();
      await sleep(10_000);
      return carried() < 0.8 * 10 * bytesPerSecond;
    },
    1_000,
  );
}

/** The far replica misses `bytes`, and starts again behind a slow line. */
async function catchUp(sites: Sites, shape: Shape, bytes: number): Promise<string> {
  const [near, , far] = sites.replicas as [Replica, Replica, Replica];
  await far.program.stop();
  await sites.write(near, bytes);
  sites.network.shape(shape);
  const carried = sites.network.meter();
  const [, seconds] = await Promise.all([far.start(), sites.converged(240)]);
  await drained(sites, shape);
  return `${seconds} s, ${expectCarried(carried(), 2.5 * bytes)}`;
}

/** Writes for 100 s. The backlog at the end is what a queue that grows without end would leave. */
async function steady(sites: Sites, writers: readonly Replica[], bytesPerSecond: number): Promise<string> {
  await sites.load(writers, bytesPerSecond, 100);
  const behindSeconds = Math.round((LOAD_VALUE_BYTES * (await sites.missingKeys())) / bytesPerSecond);
  assert.ok(behindSeconds <= 40, `a replica lacks the writes of ${behindSeconds} s; expected at most 40 s`);
  await sites.converged(90);
  return `${behindSeconds} s behind`;
}

export const scenarios: readonly Scenario[] = [
  {
    name: 'catch-up: 200 kB from two peers behind one line of 4 kB/s',
    sites: SHARED_LINE,
    run: (sites) => catchUp(sites, line(4), 200_000),
  },
  {
    name: 'slowest catch-up: 150 kB from two peers behind one line of 2 kB/s',
    sites: SHARED_LINE,
    run: (sites) => catchUp(sites, line(2), 150_000),
  },
  {
    name: 'leases: renewed ones survive a catch-up at 4 kB/s',
    sites: SHARED_LINE,
    async run(sites, [first, second]) {
      for (const keeper of [first, second]) await sites.keepLease(keeper, 10);
      await sites.converged(60);
      const figures = await catchUp(sites, line(4), 200_000);
      expectNoLeaseExpired(sites);
      return figures;
    },
  },
  {
    name: 'burst: 200 kB cross a line of 4 kB/s, and renewed leases survive',
    sites: SHARED_LINE,
    async run(sites, replicas) {
      for (const keeper of replicas) await sites.keepLease(keeper, 10);
      await sites.converged(60);
      sites.network.shape(line(4));
      const carried = sites.network.meter();
      await sites.write(replicas[0], 200_000);
      const seconds = await sites.converged(200);
      await drained(sites, line(4));
      expectNoLeaseExpired(sites);
      return `${seconds} s, ${expectCarried(carried(), 600_000)}`;
    },
  },
  {
    name: 'steady load: 70 % of a line of 16 kB/s, after a burst',
    sites: SHARED_LINE,
    async run(sites, [near]) {
      sites.network.shape(line(16));
      const carried = sites.network.meter();
      await sites.write(near, 300_000);
      const figures = await steady(sites, [near], 0.7 * 16_000);
      return `${figures}, ${expectCarried(carried(), 1.6 * sites.writtenBytes)}`;
    },
  },
  {
    name: 'rolling restart: sites 600 ms apart do not send their 300 kB again',
    sites: THREE_SITES,
    async run(sites, replicas) {
      for (const replica of replicas) await sites.write(replica, 300_000);
      await sites.converged(60);
      sites.network.shape(line(32, 600));
      const carried = sites.network.meter();
      for (const replica of replicas) {
        await replica.program.stop();
        await replica.start();
        await sites.write(replica, 1);
        await sites.converged(90);
      }
      await drained(sites, line(32));
      return expectCarried(carried(), 150_000);
    },
  },
  {
    name: 'membership: a member is added and removed behind a burst at 8 kB/s',
    sites: SHARED_LINE,
    async run(sites, replicas) {
      const [near, , far] = replicas;
      const peerURLs = ['https://10.8.0.1:2380'];
      const added = async (at: Replica): Promise<string | undefined> => {
        type List = { members: { ID: string; peerURLs: string[] }[] };
        const { members } = await at.call<List>('cluster/member/list', {});
        return members.find((member) => member.peerURLs[0] === peerURLs[0])?.ID;
      };
      // A request that has timed out may still take effect, so the lists decide.
      const change = (at: Replica, path: string, request: object, isListed: boolean): Promise<number> =>
        secondsUntil(
          `${path} takes effect everywhere`,
          150,
          async () => {
            if (((await added(at)) !== undefined) !== isListed) await at.call(path, request);
            return (await Promise.all(replicas.map(added))).every((id) => (id !== undefined) === isListed);
          },
          1_000,
        );
      sites.network.shape(line(8));
      const carried = sites.network.meter();
      await sites.write(near, 200_000);
      const addSeconds = await change(far, 'cluster/member/add', { peerURLs }, true);
      await sites.write(near, 200_000);
      const removeSeconds = await change(near, 'cluster/member/remove', { ID: await added(near) }, false);
      await sites.converged(120);
      return `added in ${addSeconds} s, removed in ${removeSeconds} s, ${expectCarried(carried(), 800_000)}`;
    },
  },
  {
    name: 'missing link: all sites write, and the others are at 60 % of 16 kB/s',
    sites: THREE_SITES,
    async run(sites, replicas) {
      for (const keeper of replicas) await sites.keepLease(keeper, 10);
      await sites.converged(60);
      sites.network.shape(line(16));
      sites.network.cut(0, 2);
      const carried = sites.network.meter();
      // A line from the site in the middle carries the writes of two of the three sites.
      const figures = await steady(sites, replicas, 0.6 * 16_000 * 1.5);
      expectNoLeaseExpired(sites);
      return `${figures}, ${expectCarried(carried(), (2 * sites.writtenBytes) / 1.5)}`;
    },
  },
];
