import { expect, test } from '@jest/globals';
import { alarmParagraphs } from './alarm-text.ts';

test('an alarm is explained once for all replicas that raise it', () => {
  const replicas = ['a', 'b', 'c'].map((name) => ({ name, alarms: name === 'b' ? [] : ['LOCAL-KEYS'] }));
  expect(alarmParagraphs(replicas)).toEqual([
    `Alarm LOCAL-KEYS at a, c
  Replicas disagree about which keys are not replicated.
  Start all replicas with the same --local-keys.
  See docs/reference/flags.md#replication`,
  ]);
});

test.each(['later\x1b[2J', 'constructor'])('the unknown alarm %j is shown as text', (alarm) => {
  const [text] = alarmParagraphs([{ name: 'a', alarms: [alarm] }]);
  expect(text).toContain('does not know the alarm');
  expect(text).not.toContain('\x1b');
});
