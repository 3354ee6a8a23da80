import { expect, test } from '@jest/globals';
import type { GroupStatus } from '../group/status.ts';
import { groupLines, needlessOverride } from './group-text.ts';

/** As 0.6.0 reports it. */
const OLD: GroupStatus = { name: 'g', role: 'follower', primary: 'a', term: 2, members: [], split: false };
const quorum = (...voters: string[]): GroupStatus => ({ ...OLD, kind: 'quorum', voters });

test('members that disagree about the voters are named', () => {
  const replicas = [
    { name: 'a', group: quorum('a') },
    { name: 'b', group: quorum('a', 'b', 'c') },
    { name: 'c', group: quorum('a', 'b', 'c') },
    { name: 'far', group: { ...OLD, name: 'old' } },
    { name: 'single', group: null },
  ];
  expect(groupLines(replicas)).toEqual([
    'Group g is a quorum group. Voters: a. (As seen by a.)',
    'Group g is a quorum group. Voters: a, b, c. (As seen by b, c.)',
    'Group old is a merging group: a member that is cut off goes on alone.',
  ]);
});

test('a new group that waits for its members is not called a merging one, and may be overridden', () => {
  const waiting: GroupStatus = {
    ...OLD,
    kind: 'merging',
    role: 'electing',
    primary: null,
    hasMajority: true,
  };
  expect(groupLines([{ name: 'a', group: waiting }])).toEqual([]);
  expect(needlessOverride('a', waiting)).toBeNull();
  expect(needlessOverride('a', { ...OLD, primary: null })).toContain('merging group');
});

test('a witness has a line, which names the members that see it differently', () => {
  const witness = { description: 'the hub', inReach: true, inSync: ['a', 'b'], problem: null };
  const replicas = [
    { name: 'a', group: { ...quorum('a', 'b'), witness } },
    { name: 'b', group: { ...quorum('a', 'b'), witness: { ...witness, inReach: false, problem: 'down' } } },
  ];
  expect(groupLines(replicas)).toEqual([
    'Group g is a quorum group. Voters: a, b.',
    'Witness of group g: the hub. In sync: a, b. Either voter may fail. (As seen by a.)',
    'Witness of group g: the hub (out of reach). In sync: a, b. The next fault would stop the group. (As seen by b.)',
  ]);
});
