import { expect, jest, test } from '@jest/globals';
import { hello } from '../../testing/hello.ts';
import { idleLink } from '../../testing/idle-link.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { closeReasons } from './close-codes.ts';
import { IncompleteMessages } from './parts.ts';
import { Session, type SessionEvents } from './session.ts';
import { emptyStats } from './types.ts';
import { encodeMessage } from './wire.ts';

test('a second request to join ends the link, so that requests cannot pile up while one is decided', () => {
  const link = idleLink();
  const join = jest.fn<SessionEvents['join']>();
  const closed = jest.fn<SessionEvents['closed']>();
  const events = { join, closed, hello() {}, message() {}, config() {}, failed() {} };
  new Session(link, false, hello(), new ManualClock(), new IncompleteMessages(), events).start();
  for (let i = 0; i < 5; i++) link.onMessage(encodeMessage({ type: 'join', bytes: Uint8Array.of(i) }));
  expect(join.mock.calls.map(([, bytes]) => bytes[0])).toEqual([0]);
  expect(closed.mock.calls.map(([, reason]) => reason)).toEqual([closeReasons.unexpected]);
});

test('a slow link may be silent for longer, because TCP takes longer to repeat a packet', () => {
  const clock = new ManualClock();
  const link = idleLink({ isSlow: true });
  const events = { join() {}, closed() {}, hello() {}, message() {}, config() {}, failed() {} };
  const session = new Session(link, false, hello(), clock, new IncompleteMessages(), events);
  session.accept(emptyStats('peer'), () => 2);
  clock.advance(45_000);
  expect(session.state).toBe('accepted');
  clock.advance(10_000);
  expect(session.state).toBe('closed');
});
