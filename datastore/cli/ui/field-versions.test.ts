import { expect, test } from '@jest/globals';
import { fieldVersions } from './field-versions.ts';

const bytes = (object: object) => Buffer.from(JSON.stringify(object));
const deployment = (replicas: number, image: string) =>
  bytes({
    kind: 'Deployment',
    apiVersion: 'apps/v1',
    metadata: { name: 'web', uid: 'u' },
    spec: { replicas, template: { spec: { containers: [{ name: 'web', image }] } } },
  });
const [lost, current] = [deployment(2, 'web:1'), deployment(3, 'web:2')];
const replicas = { path: 'spec/replicas', lost: '2', current: '3' };
const image = {
  path: expect.stringMatching(/containers\/\[.*web.*\]\/image$/),
  lost: 'web:1',
  current: 'web:2',
};

test.each([
  ['spec/replicas', [replicas]],
  ['spec/template', [image]],
  ['spec/template/{unit}', [image]],
  ['', [replicas, image]],
])('a loss at "%s" shows the fields that differ there', (path, expected) => {
  expect(fieldVersions('/registry/deployments/a/web', [path], lost, current)).toEqual(expected);
});

test('a key that is gone is told from a value that says so', () => {
  expect(fieldVersions('k', [''], Buffer.from('deleted'), null)).toEqual([
    { path: '', lost: 'deleted', current: { remark: 'deleted' } },
  ]);
});

test('control characters and bytes are shown as escapes', () => {
  expect(fieldVersions('k', [''], Buffer.from('a\u202eb'), Buffer.from([0xff]))).toEqual([
    { path: '', lost: 'a\\u202eb', current: '\\xff' },
  ]);
});

const secret = bytes({ kind: 'Secret', apiVersion: 'v1', metadata: { annotations: { applied: 'hunter2' } } });

test.each([
  ['a Secret under any key', '/other', secret],
  ['a Secret that cannot be decoded', '/tenant/secrets/a/b', Buffer.from('{hunter2')],
  ['a Secret of a site', 'secrets/a/b', Buffer.from('hunter2')],
  ['the credentials of a fleet', '/edgestore.dev/fleet/credentials', Buffer.from('hunter2')],
])('no value is shown of %s', (_, key, value) => {
  const hidden = { remark: 'hidden, because it is secret' };
  expect(fieldVersions(key, [''], value, current)).toEqual([{ path: '', lost: hidden, current: hidden }]);
  expect(fieldVersions(key, [''], lost, value)).toEqual([{ path: '', lost: hidden, current: hidden }]);
});
