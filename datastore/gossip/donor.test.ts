import { expect, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { silent } from '../host/log.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { Donor } from './donor.ts';
import type { DonorEvents } from './donor.ts';
import type { Session } from './session.ts';
import type { PeerStats, ReplicaPort } from './types.ts';

const NOTHING = new Uint8Array(0);
const HELD = 50;

/** A donor whose response has just ended, with frames that were written meanwhile. */
async function afterResponse(metered: object | null = null) {
  const clock = new ManualClock();
  const sent: number[] = [];
  // Sending a frame takes a millisecond.
  clock.monotonicMs = () => sent.length;
  const session = {
    metered,
    bufferedBytes: 0,
    carries: () => true,
    send() {},
    sendEncoded: (message: Uint8Array) => sent.push(message[0]!),
  } as unknown as Session;
  const replica = {
    contentsDiffer: () => false,
    respondTo: () => ({ next: () => Promise.resolve(null), close() {} }),
  } as unknown as ReplicaPort;
  const events: DonorEvents = { mayRespond: () => true, mismatch() {}, tooLarge() {}, beforeResponse() {} };
  const donor = new Donor(session, replica, clock, silent, {} as PeerStats, events);
  const push = (n: number): void =>
    donor.push({
      message: Uint8Array.of(n),
      frames: [],
      ackWanted: false,
      made: null,
      meteredDelayMs: () => 0,
    });
  const ask = async (): Promise<void> => {
    donor.receiveVector({ type: 'vector', request: 1, full: false, vector: NOTHING, digest: NOTHING });
    await Promise.resolve();
  };
  const responded = ask();
  for (let n = 0; n < HELD; n++) push(n);
  await responded;
  return { clock, donor, sent, push, ask };
}

test('the frames held back during a response are sent in time slices, before later ones', async () => {
  const { clock, sent, push, ask } = await afterResponse();
  expect(sent.length).toBe(limits.slice_ms);
  for (let turn = 0; turn < 20; turn++) {
    const before = sent.length;
    push(HELD + turn);
    await ask();
    clock.turn();
    expect(sent.length - before).toBeLessThanOrEqual(limits.slice_ms);
  }
  expect(sent).toEqual([...Array(HELD + 20).keys()]);
});

test('no frame that was held back is sent after the stop', async () => {
  const { clock, donor, sent } = await afterResponse();
  donor.stop();
  await clock.settle();
  expect(sent.length).toBe(limits.slice_ms);
});

test('on a metered link, a new response replaces the frames that are still held back', async () => {
  const { clock, sent, push, ask } = await afterResponse({ drop() {} });
  const responded = ask();
  push(HELD);
  await responded;
  await clock.settle();
  expect(sent.slice(limits.slice_ms)).toEqual([HELD]);
});
