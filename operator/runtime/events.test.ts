import { expect, test } from '@jest/globals';
import { silent } from '../../datastore/host/log.ts';
import { SimClock } from '../../datastore/testing/sim-clock.ts';
import { eventRecorder } from './events.ts';
import type { KubeObject } from './objects.ts';
import { FakeApiserver } from './testing.ts';

async function written(note: string, name = 'a'): Promise<KubeObject> {
  const api = new FakeApiserver();
  const recorder = eventRecorder(api, new SimClock().machine(), silent, 'operator', 'p'.repeat(253));
  const about = { apiVersion: 'v1', kind: 'Pod', metadata: { name } };
  recorder.record(about, { type: 'Normal', reason: 'R', action: 'A', note });
  await recorder.flush();
  return api.calls[0]?.body as KubeObject;
}

test.each([
  ['a'.repeat(1_024), 'a'.repeat(1_024)],
  ['a'.repeat(1_025), `${'a'.repeat(1_021)}…`],
  ['ü'.repeat(600), `${'ü'.repeat(510)}…`],
  ['😀'.repeat(600), `${'😀'.repeat(255)}…`],
])('a note has at most 1,024 bytes, and whole characters (%#)', async (note, expected) =>
  expect((await written(note))['note']).toBe(expected),
);

test('the name and the reporting instance are within the limits of the apiserver', async () => {
  const event = await written('', `${'a'.repeat(235)}-${'b'.repeat(17)}`);
  expect(event.metadata.name).toMatch(/^a{235}\.[0-9a-f]{16}$/);
  expect(Buffer.byteLength(event['reportingInstance'] as string)).toBe(128);
});
