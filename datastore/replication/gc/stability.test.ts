import { describe, expect, test } from '@jest/globals';
import type { Report } from '../log/frame.ts';
import { Retirements } from '../log/retirements.ts';
import { Stability, type MemberLog } from './stability.ts';
import { logId, type LogId } from '../types.ts';
import type { LogPosition, Vector } from '../log/vector.ts';

const covers = (mine: Vector, other: Vector): boolean => {
  for (const [log, { clock }] of other) if ((mine.get(log)?.clock ?? 0) < clock) return false;
  return true;
};

const [a, b, c, gone] = [logId(1, 1), logId(2, 1), logId(3, 1), logId(9, 1)];
const vector = (...entries: [LogId, number][]) =>
  new Map<LogId, LogPosition>(entries.map(([log, n]) => [log, { clock: n, lamport: n * 10 }]));
const report = (
  log: LogId,
  sequence: number,
  held: ReturnType<typeof vector>,
  configNumber = 1,
  newestRetirement = 0,
): Report => ({ log, sequence, configNumber, newestRetirement, held });
const members = [a, b, c].map((log, i) => ({ slot: i + 1, log }));

/** The replica that decides what is stable, and what it has on disk. */
class OwnReplica {
  vector: Vector = vector([a, 5], [b, 5], [c, 5]);
  configNumber = 1;
  newestRetirement = 0;
  readonly retired = new Retirements();
  readonly stability: Stability = new Stability({
    own: () => a,
    durable: () => this,
    covers: (held) => covers(this.vector, new Map([...held].filter(([log]) => !this.retired.has(log)))),
    retired: this.retired,
  });

  setMembers(list: readonly MemberLog[] = members, configNumber = 1): void {
    this.configNumber = configNumber;
    this.stability.setMembers(list, configNumber);
  }
}

function make(configNumber = 1): OwnReplica {
  const own = new OwnReplica();
  own.setMembers(members, configNumber);
  return own;
}

describe('a stamp is stable', () => {
  const stamp = { log: a, lamport: 40 };

  test('as soon as it is durable, in a cluster with a single member', () => {
    const own = new OwnReplica();
    const { stability } = own;
    expect(stability.isStable(stamp)).toBe(false);
    own.setMembers([{ slot: 1, log: a }], 0);
    expect(stability.isStable(stamp)).toBe(true);
    expect(stability.isStable({ log: a, lamport: 51 })).toBe(false);
  });

  test('once every member has reported it', () => {
    const own = make();
    const { stability } = own;
    expect(stability.isStable(stamp)).toBe(false);
    stability.learnReport(report(b, 1, vector([a, 4])));
    expect(stability.isStable(stamp)).toBe(false);
    stability.learnReport(report(c, 1, vector([a, 3])));
    expect(stability.isStable(stamp)).toBe(false);
    stability.learnReport(report(c, 2, vector([a, 4])));
    expect(stability.isStable(stamp)).toBe(true);
    expect(stability.isStable({ log: a, lamport: 41 })).toBe(false);
    stability.learnReport(report(c, 1, vector([a, 3])));
    expect(stability.isStable(stamp)).toBe(true);
  });

  test('not while a member holds something that is missing own', () => {
    const own = make();
    const { stability } = own;
    stability.learnReport(report(b, 1, vector([a, 5], [gone, 1])));
    stability.learnReport(report(c, 1, vector([a, 5])));
    expect(stability.isStable(stamp)).toBe(false);
    own.vector = new Map([...own.vector, ...vector([gone, 1])]);
    stability.invalidate();
    expect(stability.isStable(stamp)).toBe(true);
  });

  test('not while a member knows a newer configuration than this replica', () => {
    const own = make();
    const { stability } = own;
    stability.learnReport(report(b, 1, vector([a, 5]), 2));
    stability.learnReport(report(c, 1, vector([a, 5]), 1));
    expect(stability.isStable(stamp)).toBe(false);
    own.setMembers(members, 2);
    expect(stability.isStable(stamp)).toBe(false);
    stability.learnReport(report(c, 1, vector([a, 5]), 2));
    expect(stability.isStable(stamp)).toBe(true);
  });

  test('not while a member does not know the newest configuration', () => {
    const own = make(3);
    const { stability } = own;
    stability.learnReport(report(b, 1, vector([a, 5]), 2));
    stability.learnReport(report(c, 1, vector([a, 5]), 3));
    expect(stability.isStable(stamp)).toBe(false);
    stability.learnReport(report(b, 1, vector([a, 5]), 3));
    expect(stability.isStable(stamp)).toBe(true);
  });

  test('not while the log of a member is unknown, or this replica is not a member', () => {
    const own = make();
    const { stability } = own;
    own.setMembers(
      [
        { slot: 1, log: a },
        { slot: 2, log: null },
      ],
      1,
    );
    expect(stability.isStable(stamp)).toBe(false);
    own.setMembers([{ slot: 2, log: b }], 1);
    stability.learnReport(report(b, 1, vector([a, 5])));
    expect(stability.isStable(stamp)).toBe(false);
  });

  test('if its log is retired, once every member knows that', () => {
    const own = make();
    const { stability } = own;
    own.retired.add(gone, { clock: 7, lamport: 70, at: 90 });
    own.newestRetirement = 90;
    const old = { log: gone, lamport: 70 };
    stability.learnReport(report(b, 1, vector([a, 5]), 1, 90));
    stability.learnReport(report(c, 1, vector([a, 5], [gone, 7]), 1, 0));
    expect([stability.isStable(old), stability.isStable(stamp)]).toEqual([false, true]);
    stability.learnReport(report(c, 1, vector([a, 5]), 1, 90));
    expect(stability.isStable(old)).toBe(true);
    // A member knows a retirement that is unknown own.
    stability.learnReport(report(b, 2, vector([a, 5]), 1, 95));
    expect([stability.isStable(old), stability.isStable(stamp)]).toEqual([false, false]);
  });
});
