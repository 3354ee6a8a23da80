import { expect, test } from '@jest/globals';
import { manifestOf } from './lost-object.ts';
import type { ConflictEntry } from './page.ts';
import { conflictsText } from './screen.ts';

const time = '2026-01-02T03:04:05.000Z';
const entry = (
  key: string,
  path: string,
  value: string,
  more: Partial<ConflictEntry> = {},
): ConflictEntry => ({
  ...{ time, key, path, space: 'client', kind: 'ConfigMap', category: 'edit', rule: 'field', writtenAt: 'b' },
  ...{ winner: null, loser: { lamport: 8, log: '1.0' }, size: value.length, value: btoa(value), ...more },
});
const page = {
  conflicts: [
    entry('/map', 'data/x', '"1"'),
    entry('/lease', '', 'x', { category: 'routine' }),
    entry('/secret', 'data/password', 'hidden', { kind: 'Secret' }),
    entry('/pod', '', 'x', { category: 'controller', kind: 'Pod' }),
    entry('/map', 'data/y', '"\x1b[2J"'),
  ],
  needsPerson: [{ time, key: '/account', id: 'f00', what: 'It is\nbroken.', cure: ['Mend it:', '$ mend'] }],
  takenBack: [{ time, key: '/pod', what: 'the request to delete', by: 'b' }],
};

test('the screen has each key once, no routine and no secret, whatever the number of replicas', () => {
  const replicas = ['a', 'b'].map((endpoint) => ({ endpoint, ...page }));
  expect(conflictsText(replicas, false, false).split('\n')).toEqual([
    'Needs a person: 1. Each ends with its cause, or with --dismiss ID.',
    '',
    'f00  /account',
    '  It is\\nbroken.',
    '  Mend it:',
    '    $ mend',
    '',
    'Lost edits: 2 keys.',
    'KEY      FIELD          LOST         RULE   WRITE  TIME',
    '/map     data/y         "\\u001b[2J"  field  8@b    2026-01-02T03:04:05Z',
    '         data/x         "1"          field  8@b    2026-01-02T03:04:05Z',
    '/secret  data/password  6 B          field  8@b    2026-01-02T03:04:05Z',
    '',
    'Taken back, because it was decided about a site that was out of reach: 1.',
    'CHANGE                 KEY   TAKEN BACK BY  TIME',
    'the request to delete  /pod  b              2026-01-02T03:04:05Z',
    '',
    '--show KEY prints a lost edit, so that it can be applied again.',
    '--all also shows what controllers make (1 Pod) and heartbeats and status (1 key).',
  ]);
  expect(conflictsText(replicas, true, false)).toMatch(
    /controllers: 1 key[^]*\/pod[^]*status: 1 key[^]*\/lease/,
  );
});

test('a manifest is the present object with the lost fields, without what the server sets', () => {
  const widget = (uid: string, spec: string): Buffer =>
    Buffer.from(
      `{"apiVersion":"x.y/v1","kind":"W","metadata":{"name":"w","uid":"${uid}"},"spec":${spec},"status":1}`,
    );
  const lost = widget('u', '{"a/b":9007199254740993,"c":"old"}');
  const printed = (uid: string): string =>
    JSON.stringify(manifestOf(lost, ['spec/a~1b', 'spec/d'], widget(uid, '{"a/b":1,"c":"new","d":1}')));
  const start = '{"apiVersion":"x.y/v1","kind":"W","metadata":{"name":"w"},"spec":{"a/b":9007199254740993';
  expect([printed('u'), printed('another')]).toEqual([`${start},"c":"new"}}`, `${start},"c":"old"}}`]);
  expect(manifestOf(Buffer.from('k8s:enc:x'), [], null)).toBeNull();
});

const change = (key: string, more = {}) => ({ time, key, what: 'what', by: 'b', ...more });

test.each([
  ['a pod has ended', { endedPods: [change('/pod')] }, /merge has ended: 1[^]*\/pod/],
  ["a person's deletion is reverted", { takenBack: [change('/pod', { byPerson: true })] }, /^Reverted/],
  ['the sites are reconnecting', { reconnecting: ['its corrections'] }, /Waiting for its corrections/],
])('it does not say that all is well if %s', (_, more, expected) => {
  const text = conflictsText([{ endpoint: 'a', ...more }], false, false);
  expect(text).toMatch(expected);
  expect(text).not.toContain('nothing needs a person');
});

test.each([
  [{}, 'No edit was lost, and nothing needs a person.'],
  [{ error: 'timed out' }, 'No loss is listed, but the list is incomplete.'],
  [{ dropped: 3 }, 'No loss is listed, but the list is incomplete.'],
])('if the second replica has %j, it says: %s', (more, expected) => {
  const text = conflictsText([{ endpoint: 'a' }, { endpoint: 'b', ...more }], false, false);
  expect(text.split('\n')[0]).toBe(expected);
});

test('earlier partitions are only counted, and --all shows them with their own times', () => {
  const endedPods = [change('/old'), change('/new', { time: '2026-02-01T00:01:00.000Z' })];
  const replicas = [{ endpoint: 'a', ...page, endedPods, partitionSince: '2026-02-01T00:00:00.000Z' }];
  const text = conflictsText(replicas, false, false);
  expect(text.match(/ \/\w+/g)).toEqual([' /account', ' /new']);
  expect(text).toContain('before: 3 lost edits, 1 ended pod.');
  expect(conflictsText(replicas, true, false)).toMatch(/\/new +b +2026-02-01.*\n +\/old +b +2026-01-02/);
});

test('a list that is full at one replica says that older entries may be missing', () => {
  const textOf = (length: number) =>
    conflictsText(
      [{ endpoint: 'a', endedPods: Array.from({ length }, (_, i) => change(`/${i}`)) }],
      false,
      false,
    );
  expect(textOf(1_023)).toContain('has ended: 1023.');
  expect(textOf(1_024)).toContain('has ended: 1024 or more, because a replica keeps only its last 1024.');
});
