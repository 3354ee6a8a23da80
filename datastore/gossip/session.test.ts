import { expect, jest, test } from '@jest/globals';
import type { Link } from '../host/host.ts';
import { hello } from '../testing/hello.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { closeReasons } from './close-codes.ts';
import { IncompleteMessages } from './parts.ts';
import { Session } from './session.ts';
import type { SessionEvents } from './session.ts';
import { encodeMessage } from './wire.ts';

test('a second request to join ends the link, so that requests cannot pile up while one is decided', () => {
  const link: Link = {
    remote: '',
    path: '/',
    certificate: null,
    proven: true,
    bufferedBytes: 0,
    send() {},
    allow() {},
    close() {},
    onMessage() {},
    onClose() {},
  };
  const join = jest.fn<SessionEvents['join']>();
  const closed = jest.fn<SessionEvents['closed']>();
  const events = { join, closed, hello() {}, message() {}, config() {}, failed() {} };
  new Session(link, false, hello(), new ManualClock(), new IncompleteMessages(), events).start();
  for (let i = 0; i < 5; i++) link.onMessage(encodeMessage({ type: 'join', bytes: Uint8Array.of(i) }));
  expect(join.mock.calls.map(([, bytes]) => bytes[0])).toEqual([0]);
  expect(closed.mock.calls.map(([, reason]) => reason)).toEqual([closeReasons.unexpected]);
});
