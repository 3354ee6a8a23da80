/**
 * Schedules that broke earlier designs and concern the membership: what may be collected while members join
 * or leave. Others are where they need more: two halves that evict each other, and a removed member that
 * proposes a change, in agreement.test.ts; evicted, restored and cloned disks in server/cluster.test.ts and
 * server/lifecycle/.
 */
import { expect, test } from '@jest/globals';
import { Retirements } from '../log/retirements.ts';
import { Stability } from '../gc/stability.ts';
import { logId, slotOf, type LogId } from '../types.ts';
import {
  adding,
  bindLog,
  firstConfiguration,
  joining,
  removing,
  settleLogs,
  type Configuration,
} from './configuration.ts';

const [A, B, X] = [logId(0, 1), logId(1, 1), logId(2, 1)];
const start = settleLogs(
  [A, B, X].reduce<Configuration>(
    (from, log) => bindLog(from, slotOf(log), log) ?? from,
    firstConfiguration(
      ['a', 'b', 'x'].map((name, slot) => ({
        id: BigInt(slot + 1),
        name,
        slot,
        peerURLs: [`http://${name}:1`],
      })),
    ),
  ),
)!;
const held = (clock: number): Map<LogId, { clock: number; lamport: number }> =>
  new Map([A, B, X].map((log) => [log, { clock, lamport: clock }]));
/** A deletion by A that every reporting member holds. */
const deletion = { log: A, lamport: 5 };

/** Whether the deletion is stable in A's view, with this configuration and these reports. */
function at(
  configuration: Configuration,
  reports: readonly { readonly log: LogId; readonly config: number }[],
): boolean {
  const own = { vector: held(9), configNumber: configuration.number, newestRetirement: 0 };
  const stability = new Stability({
    own: () => A,
    durable: () => own,
    covers: () => true,
    retired: new Retirements(),
  });
  const { members, number } = configuration;
  stability.setMembers(
    members.filter((m) => m.standing !== 'evicted').map(({ slot, log }) => ({ slot, log })),
    number,
  );
  for (const { log, config } of reports)
    stability.learnReport({ log, configNumber: config, sequence: 9, newestRetirement: 0, held: held(9) });
  return stability.isStable(deletion);
}

test('a deletion is stable once all members report that they hold it', () => {
  expect(
    at(start, [
      { log: B, config: 1 },
      { log: X, config: 1 },
    ]),
  ).toBe(true);
});

test('schedule 7: nothing is stable without a joiner, from before its snapshot is made', () => {
  const added = adding({ id: 9n, name: '', slot: null, peerURLs: ['http://j:1'] })(start)!;
  const reports = [
    { log: B, config: added.number },
    { log: X, config: added.number },
  ];
  expect(at(added, reports)).toBe(false);
  const joined = joining({
    id: 9n,
    name: 'j',
    slot: null,
    incarnation: 4,
    peerURLs: ['http://j:1'],
    earlier: [],
  })(added)!;
  expect(at(joined, reports)).toBe(false);
  // All members must know that it has joined.
  const all = [B, X, logId(3, 4)].map((log) => ({ log, config: joined.number }));
  expect(at(joined, all.slice(0, 2))).toBe(false);
  expect(at(joined, all)).toBe(true);
  // Nor is it stable at a member that does not know of the joiner, if others do.
  expect(at(start, reports)).toBe(false);
});

test('schedule 8: nothing is stable while a member does not know of a removal', () => {
  const removed = removing(3n)(start)!;
  expect(removed.removed).toEqual([{ log: X, number: 2 }]);
  expect(at(removed, [{ log: B, config: 1 }])).toBe(false);
  expect(at(removed, [{ log: B, config: 2 }])).toBe(true);
});

test('schedule 12: a removed log cannot be used again', () => {
  const removed = removing(3n)(start)!;
  expect(() =>
    joining({ id: 3n, name: 'x', slot: 2, incarnation: 1, peerURLs: ['http://x:1'], earlier: [] })(removed),
  ).toThrow('was removed');
});
