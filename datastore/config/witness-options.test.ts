import { expect, test } from '@jest/globals';
import { settingsFrom } from './settings.ts';

const settings = (flags: Record<string, string>) =>
  settingsFrom(new Map(Object.entries({ group: 'shop', witness: 'https://w.example:2379', ...flags })));

test('a witness implies a quorum, and has a key that is named after the group', () => {
  expect(settings({})).toMatchObject({
    withoutQuorum: 'stop',
    witnessKey: '/edgestore/witness/shop',
    witnessStore: [{ host: 'w.example', port: 2379, tls: true }],
  });
  expect(settings({ witness: 'hub' })).toMatchObject({ withoutQuorum: 'stop', witnessStore: 'hub' });
  expect(settings({ witness: '' })).toMatchObject({ withoutQuorum: '', witnessStore: null });
});

test.each([
  [{ group: '' }, '--witness needs --group'],
  [{ 'without-quorum': 'continue' }, 'with --without-quorum=continue'],
  [{ 'write-acks': '2' }, 'with --write-acks=2'],
  [{ 'group-voters': '3' }, 'with --group-voters=3'],
  [{ witness: 'http://127.0.0.1:2379' }, "this replica's own URL"],
  [{ witness: 'hub,http://w.example:2379' }, 'must be "hub", or URLs'],
  [{ witness: 'unix://socket' }, 'has no host'],
  [{ witness: 'hub', 'witness-key': '/a' }, '--witness-key cannot be used with --witness=hub'],
  [{ witness: '', 'witness-user': 'a' }, '--witness-user needs --witness'],
  [{ 'witness-user': 'a' }, 'must be given together'],
  [{ 'witness-cert': 'a.crt' }, 'must be given together'],
  [{ witness: 'http://w.example:2379', 'witness-cacert': 'ca.crt' }, 'need https'],
])('%j is refused', (flags, message) => {
  expect(() => settings(flags)).toThrow(message);
});
