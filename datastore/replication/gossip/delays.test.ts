import { expect, test } from '@jest/globals';
import { SimClock } from '../../testing/sim-clock.ts';
import { behindMs, measureDelay } from './delays.ts';
import type { Peer } from './peer.ts';
import { ReplicationDelay } from './replication-delay.ts';
import type { ReplicaPort } from './types.ts';

const holding = (clock: number) => ({ clockOf: () => clock }) as unknown as ReplicaPort;

test.each([
  ['before the first pong', { session: { answeredMs: -Infinity } }],
  ['while there is no link', null],
])('a replica is not behind because of a write that has become durable %s', (_, link) => {
  const clock = new SimClock();
  const delay = new ReplicationDelay();
  const peer = { delay, link, log: 1, stats: { clockSkewMs: 0 } } as unknown as Peer;
  delay.expect(1, { clock: 5, wallMs: clock.wallMs() - 20_000 }, 0);
  expect(behindMs([peer], clock, holding(4))).toBe(20_000);
  expect(behindMs([peer], clock, holding(5))).toBe(0);
  // Its delay is unknown, so it must not be reported later either.
  const samples: number[] = [];
  measureDelay(peer, clock, holding(5), (seconds) => samples.push(seconds));
  expect([...samples, ...delay.arrived(5, clock.wallMs())]).toEqual([]);
});
