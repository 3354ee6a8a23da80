import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { slicesOf } from '../../host/time-slices.ts';
import { hello } from '../../testing/hello.ts';
import { idleLink } from '../../testing/idle-link.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { closeReasons } from './close-codes.ts';
import { IncompleteMessages } from './parts.ts';
import { Session } from './session.ts';
import { emptyStats } from './types.ts';
import { WIRE_VERSION } from './versions.ts';
import { decodeMessage, encodeMessage } from './wire.ts';

const PARTS = 16;
const longMessage = (parts = PARTS): Uint8Array =>
  encodeMessage({
    type: 'frames',
    ackWanted: false,
    frames: [new Uint8Array(parts * limits.part_bytes - 99)],
  });
const longTypes = [...new Array<string>(PARTS - 1).fill('part'), 'last part'];

/** Accepted sessions of one replica. Each part that they send takes a millisecond. */
function sessions(count: number) {
  const clock = new ManualClock();
  const slices = slicesOf(clock);
  const current = hello({ versionMax: WIRE_VERSION });
  const links = Array.from({ length: count }, () => {
    const sent: string[] = [];
    const link = idleLink({
      send(bytes) {
        const message = decodeMessage(bytes);
        sent.push(message.type === 'part' && message.last ? 'last part' : message.type);
      },
      close: () => void sent.push('close'),
    });
    const events = { hello() {}, message() {}, closed() {}, config() {}, join() {}, failed() {} };
    const session = new Session(link, false, current, clock, new IncompleteMessages(), events, slices);
    session.start();
    link.onMessage(encodeMessage({ type: 'hello', hello: current }));
    session.accept(emptyStats('m1'), () => 1);
    sent.length = 0;
    return { session, link, sent };
  });
  clock.lookMs = 1;
  return { clock, links };
}

test('a long message is sent to all peers in shared time slices, and later messages follow it', async () => {
  const { clock, links } = sessions(3);
  const message = longMessage();
  for (const { session } of links) {
    session.sendEncoded(message);
    session.send({ type: 'nudge' });
  }
  clock.turn();
  expect(links.flatMap(({ sent }) => sent)).toHaveLength(limits.slice_ms);
  expect(links[0]!.session.bufferedBytes).toBeGreaterThan(message.length / 2);
  await clock.settle();
  for (const { session, sent } of links)
    expect([sent, session.bufferedBytes]).toEqual([[...longTypes, 'nudge'], 0]);
});

test('a batch of ordinary frames is sent at once', () => {
  const { session, sent } = sessions(1).links[0]!;
  session.sendEncoded(longMessage(limits.push_batch_bytes / limits.part_bytes + 1));
  expect(sent.at(-1)).toBe('last part');
});

test('the messages that wait do not pile up if clients write faster than the slices send', () => {
  const { session } = sessions(1).links[0]!;
  const message = longMessage();
  for (let i = 0; i < 12; i++) session.sendEncoded(message);
  expect(session.bufferedBytes).toBeLessThanOrEqual(limits.send_backlog_bytes + message.length);
});

test('what waits is sent before the link is closed, and dropped if the peer has closed it', async () => {
  const { clock, links } = sessions(2);
  for (const { session } of links) session.sendEncoded(longMessage());
  links[0]!.session.close(closeReasons.duplicateLink);
  links[1]!.link.onClose(1006, '');
  await clock.settle();
  expect(links.map(({ sent }) => sent)).toEqual([[...longTypes, 'close'], []]);
});
