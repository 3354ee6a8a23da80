/** The pure rules of a quorum group, as short scripts. */
import { describe, expect, test } from '@jest/globals';
import { lastCommonIndex, termEnds } from '../../store/lineage.ts';
import { committedRound } from './commit.ts';
import { QuorumElection } from './election.ts';
import { nextVoters } from './voters.ts';

const T = 1_000;
const voter = (slot) => ({ slot, disk: 100 + slot });
const voters = (count) => Array.from({ length: count }, (_, slot) => voter(slot));

class Member {
  entry = { term: 0, index: 0 };
  mayStand = true;
  isNeeded = false;

  constructor(slot) {
    Object.assign(this, voter(slot));
    this.election = new QuorumElection(slot, T, 0);
  }

  get standing() {
    const { term, vote, successor, primary, isCandidate } = this.election;
    const { slot, disk, entry, mayStand } = this;
    const withoutPrimary = isCandidate ? 'candidate' : 'electing';
    const role = primary === null ? withoutPrimary : primary === slot ? 'primary' : 'follower';
    return { slot, disk, entry, mayStand, role, term, vote, successor, isReluctant: false };
  }
}

function group(size) {
  const members = voters(size).map(({ slot }) => new Member(slot));
  let nowMs = 0;
  /** Lets some time pass, in which the members of each part hear each other. */
  function run(ms, ...parts) {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += T / 10)
      for (const part of parts)
        for (const member of part) {
          const others = part.filter((other) => other !== member).map(({ standing }) => standing);
          const { term, isNeeded } = member.election.step({
            nowMs,
            own: member.standing,
            others,
            voters: voters(size),
          });
          if (term !== null) member.election.voted(term);
          member.isNeeded = isNeeded;
        }
  }
  const primaries = () =>
    members.filter(({ standing }) => standing.role === 'primary').map(({ slot }) => slot);
  return { members, run, primaries };
}

describe('the election', () => {
  test('takes the newest entry: a later term before a higher index', () => {
    const { members, run, primaries } = group(3);
    members[0].entry = { term: 1, index: 9 };
    members[2].entry = { term: 2, index: 3 };
    run(T, members);
    expect(primaries()).toEqual([2]);
  });

  test('needs a majority of the voters, and a minority does not even raise its term', () => {
    const { members, run, primaries } = group(5);
    run(10 * T, members.slice(0, 2));
    expect([primaries(), members[0].election.term]).toEqual([[], 0]);
  });

  test('does not count a member with another disk', () => {
    const { members, run, primaries } = group(3);
    members[1].disk = 7;
    run(10 * T, members.slice(0, 2));
    expect(primaries()).toEqual([]);
  });

  test('makes a primary without a quorum resign, and its return deposes nobody', () => {
    const { members, run, primaries } = group(3);
    run(T, members);
    expect(primaries()).toEqual([0]);
    run(2 * T, members.slice(0, 1), members.slice(1));
    const { term } = members[1].election;
    expect(primaries()).toEqual([1]);
    run(2 * T, members);
    expect([primaries(), members[0].election.term]).toEqual([[1], term]);
  });

  test('tells a member that may not stand when nobody else can win', () => {
    const { members, run, primaries } = group(3);
    Object.assign(members[1], { entry: { term: 1, index: 1 }, mayStand: false });
    run(3 * T, members.slice(0, 2));
    expect([primaries(), members[1].isNeeded]).toEqual([[], true]);
    run(3 * T, members);
    expect([primaries(), members[1].isNeeded]).toEqual([[0], false]);
  });
});

describe('a commit', () => {
  const holder = (slot, first, last) => ({ ...voter(slot), first, last });

  test('needs a majority of the voters', () => {
    expect(
      committedRound(voters(5), [holder(0, 1, 9), holder(1, 1, 7), holder(2, 1, 5), holder(6, 1, 9)]),
    ).toBe(5);
  });

  test('does not count a follower for the rounds that it has skipped', () => {
    expect(committedRound(voters(5), [holder(0, 1, 7), holder(1, 1, 5), holder(2, 7, 7)])).toBe(0);
  });
});

test('two members have the same entries up to the shorter end of their last common term', () => {
  const [first, second, third] = [1, 2, 3].map((term) => ({ term, first: 10 * term - 9 }));
  expect(lastCommonIndex(termEnds([first], 14), termEnds([first, second], 30))).toBe(10);
  expect(lastCommonIndex(termEnds([first, { term: 2, first: 8 }], 9), termEnds([first, third], 30))).toBe(7);
  expect(lastCommonIndex(termEnds([first], 4), termEnds([third], 30))).toBe(0);
});

describe('the voters', () => {
  const seats = (count, changes = {}) =>
    voters(count).map((one) => ({ ...one, isDraining: false, isCaughtUp: true, ...changes[one.slot] }));
  const next = (count, votersMax, all) =>
    nextVoters({ voters: voters(count), votersMax, seats: all, primary: 0 })?.map(({ slot }) => slot) ?? null;

  test.each([
    ['grow by one member that has caught up', 3, 5, seats(6, { 3: { isCaughtUp: false } }), [0, 1, 2, 4]],
    ['do not grow beyond the limit', 3, 3, seats(5), null],
    ['shrink to the limit', 5, 3, seats(5), [0, 1, 2, 3]],
    ['keep a silent member', 3, 3, seats(4, { 1: { isCaughtUp: false, disk: null } }), null],
    ['lose a removed member', 3, 3, seats(2), [0, 1]],
    ['lose a replaced disk before they get another', 3, 5, seats(4, { 1: { disk: 7 } }), [0, 2]],
    [
      'get a replacement before a drained member goes',
      3,
      3,
      seats(4, { 1: { isDraining: true } }),
      [0, 1, 2, 3],
    ],
    ['lose a drained member', 3, 3, seats(3, { 1: { isDraining: true } }), [0, 2]],
    [
      'keep it if the rest is no quorum',
      3,
      3,
      seats(3, { 1: { isDraining: true }, 2: { isCaughtUp: false } }),
      null,
    ],
  ])('%s', (_, count, votersMax, all, expected) => expect(next(count, votersMax, all)).toEqual(expected));
});
