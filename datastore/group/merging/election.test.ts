/** Elections as short scripts: members hear each other's standings, and their effects are carried out by hand. */
import { describe, expect, test } from '@jest/globals';
import { termCounter } from '../terms.ts';
import { Election } from './election.ts';

const T = 1_000;

class Member {
  role = 'electing';
  historyTerm = 0;
  revision = 1;
  isReluctant = false;
  mayStand = true;
  majorityMs = -Infinity;
  isDiskStuck = false;
  lacksRecords = false;
  effects = [];

  constructor(slot, needsSecond) {
    this.slot = slot;
    this.election = new Election({ slot, timeoutMs: T, needsSecond }, 0);
  }

  get standing() {
    const { term, vote, successor, primary, isCandidate } = this.election;
    const { slot, historyTerm, revision, isReluctant } = this;
    const role =
      primary === null ? (isCandidate ? 'candidate' : this.role) : primary === slot ? 'primary' : 'follower';
    return { slot, role, term, vote, successor, historyTerm, revision, isReluctant, vector: new Map() };
  }
}

class Group {
  nowMs = 0;

  constructor(size, needsSecond = false) {
    this.members = Array.from({ length: size }, (_, slot) => new Member(slot, needsSecond));
  }

  /** One step of a member that has last heard these standings. */
  step(member, others) {
    const effects = member.election.step({
      nowMs: this.nowMs,
      own: member.standing,
      others,
      members: this.members.length,
      mayStand: member.mayStand,
      majorityMs: member.majorityMs,
      isDiskWritable: true,
      holds: () => !member.lacksRecords,
    });
    member.effects.push(effects);
    if (effects.term !== null && !member.isDiskStuck) member.election.voted(effects.term);
    if (member.election.primary !== null) member.historyTerm = member.election.term;
    return effects;
  }

  /** These members hear each other, and nobody else. Followers confirm the rounds of their primary. */
  connect(...part) {
    for (let turn = 0; turn < 8; turn++)
      for (const member of part) {
        const others = part.filter((other) => other !== member);
        const { needsRound } = this.step(
          member,
          others.map(({ standing }) => standing),
        );
        const followers = others.filter(({ election }) => election.primary === member.slot);
        if (needsRound && 2 * (followers.length + 1) > this.members.length) member.majorityMs = this.nowMs;
      }
    this.nowMs += 10;
    return part.map(({ election }) => election.primary);
  }
}

const groupOf = (size, needsSecond) => {
  const group = new Group(size, needsSecond);
  return [group, ...group.members];
};

describe('an election', () => {
  test('goes to the lowest slot if all histories are equal', () => {
    const [group, a, b, c] = groupOf(3);
    expect(group.connect(c, b, a)).toEqual([0, 0, 0]);
    expect(termCounter(a.election.term)).toBe(1);
  });

  test('goes to the history of the highest term, and then to the longest', () => {
    const [group, a, b, c] = groupOf(3);
    Object.assign(a, { historyTerm: 1, revision: 9 });
    Object.assign(b, { historyTerm: 2, revision: 5 });
    Object.assign(c, { historyTerm: 2, revision: 6 });
    expect(group.connect(a, b, c)).toEqual([2, 2, 2]);
  });

  test('goes to the successor that a primary names', () => {
    const [group, a, b, c] = groupOf(3);
    group.connect(a, b, c);
    a.election.resign(2);
    expect(group.connect(a, b, c)).toEqual([2, 2, 2]);
  });

  test('passes over a reluctant member, unless it has the newest history', () => {
    const [group, a, b] = groupOf(2);
    a.isReluctant = true;
    expect(group.connect(a, b)).toEqual([1, 1]);
    b.election.resign(null);
    a.revision++;
    expect(group.connect(a, b)).toEqual([0, 0]);
  });

  test('is not won before the term is on the disks of all in reach, or for 2 T', () => {
    const [group, a, b] = groupOf(2);
    b.isDiskStuck = true;
    expect(group.connect(a, b)).toEqual([null, null]);
    group.nowMs += 2 * T;
    expect(group.connect(a, b)).toEqual([0, 0]);
  });

  test('is never won by a candidate whose own term is not durable', () => {
    const [group, a] = groupOf(1);
    a.isDiskStuck = true;
    group.connect(a);
    group.nowMs += 100 * T;
    expect(group.connect(a)).toEqual([null]);
  });

  test('makes the candidate fetch the records of its voters first', () => {
    const [group, a, b] = groupOf(2);
    a.lacksRecords = true;
    expect(group.connect(a, b)).toEqual([null, null]);
    expect(a.effects.at(-1).pull).toEqual([1]);
    a.lacksRecords = false;
    expect(group.connect(a, b)).toEqual([0, 0]);
  });

  test('does not begin while a member in reach still has a primary', () => {
    const [group, a, b, c] = groupOf(3);
    group.connect(a, b, c);
    for (let turn = 0; turn < 3; turn++) group.step(b, [c.standing]);
    expect(b.standing).toMatchObject({ role: 'electing', term: a.election.term });
  });

  test('has no candidate that waits for others, but takes its vote', () => {
    const [group, a, b] = groupOf(3);
    Object.assign(a, { mayStand: false, isReluctant: true });
    expect(group.connect(a)).toEqual([null]);
    expect(group.connect(a, b)).toEqual([1, 1]);
  });

  test.each([
    [false, 0],
    [true, null],
  ])('of a lone member, if a second is needed: %s', (needsSecond, primary) => {
    const [group, a] = groupOf(3, needsSecond);
    expect(group.connect(a)).toEqual([primary]);
  });
});

describe('when two primaries meet', () => {
  test.each([1, 5])('the one with a majority stays, after %i elections of the lone member', (elections) => {
    const [group, a, b, c] = groupOf(3);
    group.connect(a, b, c);
    for (let count = 0; count < elections; count++) {
      c.election.resign(null);
      expect(group.connect(c)).toEqual([2]);
    }
    const lonerTerm = c.election.term;
    // The follower hears the lone member first.
    expect(group.connect(b, c, a)).toEqual([0, 0, 0]);
    expect(c.election.term).toBeGreaterThan(lonerTerm);
  });

  test('the one with a majority also stays if the lone member returns without a role', () => {
    const [group, a, b, c] = groupOf(3);
    group.connect(a, b, c);
    group.connect(c);
    c.election.resign(null);
    expect(group.connect(c, b, a)).toEqual([0, 0, 0]);
  });

  test('the terms decide if neither has a majority', () => {
    const [group, a, b, c, d] = groupOf(4);
    group.connect(a, b, c, d);
    expect(group.connect(c, d)).toEqual([2, 2]);
    expect(group.connect(a, b, c, d)).toEqual([2, 2, 2, 2]);
  });

  test('one that was paused does not count on what its followers said before', () => {
    const [group, a, b, c] = groupOf(3);
    group.connect(a, b, c);
    a.majorityMs = group.nowMs;
    const outdated = c.standing;
    expect(group.connect(b, c)).toEqual([1, 1]);
    expect(group.step(a, [b.standing, outdated])).toMatchObject({ term: null, needsRound: true });
    group.nowMs += T;
    group.step(a, [b.standing, outdated]);
    expect(a.election).toMatchObject({ primary: 1, term: b.election.term });
  });
});
