import { expect, test } from '@jest/globals';
import { HANDOVER_MS, PRIMARY_PATIENCE_MS, SERVICE_SETTLE_MS } from '../limits.ts';
import { report } from '../testing.ts';
import { chooseSuccessor, planPrimary, type PrimaryInput, type PrimaryPod } from './primary.ts';

/** @param linked the replicas that it has links to */
const pod = (ordinal: number, changes: Partial<PrimaryPod> = {}, linked = [0, 1, 2]): PrimaryPod => ({
  name: `shop-${ordinal}`,
  uid: `u${ordinal}`,
  ready: true,
  deleting: false,
  running: true,
  draining: false,
  leavesSoon: false,
  report: report(ordinal, linked),
  ...changes,
});

const linked = [pod(1), pod(2)];
const unlinked = [pod(1, {}, [1, 2]), pod(2, {}, [1, 2])];
const silent = { ready: false, report: undefined };
const open = { pod: 'shop-0', isOpen: true, formerPods: [] };
const closed = { pod: 'shop-0', isOpen: false, formerPods: ['u0'] };

const plan = (route: PrimaryInput['route'], pods: PrimaryPod[], more: Partial<PrimaryInput> = {}) =>
  planPrimary({ route, pods, routeAgeMs: 0, troubleMs: 0, terminationMs: 30_000, ...more });

test('the primary stays as long as it is ready, even if it will be deleted or does not answer', () => {
  expect(plan(open, [pod(0, { leavesSoon: true, report: undefined }), ...linked]).type).toBe('stay');
});

test('a primary that is not ready for a moment stays', () => {
  const pods = [pod(0, silent), ...linked];
  expect(plan(open, pods, { troubleMs: PRIMARY_PATIENCE_MS - 1 }).type).toBe('wait');
  expect(plan(open, pods, { troubleMs: PRIMARY_PATIENCE_MS }).type).toBe('close');
  expect(plan(closed, [pod(0), ...linked]).type).toBe('reopen');
});

test.each([[[]], [[pod(0, { ...silent, deleting: true })]], [[pod(0, { draining: true })]]])(
  'the Service is closed at once when the primary leaves, unless there is no successor: %#',
  (old) => {
    expect(plan(open, [...old, ...linked]).type).toBe('close');
    expect(plan(open, [...old, pod(1, { ready: false })]).type).toBe('wait');
  },
);

test('a deleted primary has ended, and has closed its links, before the Service moves', () => {
  const deleted = { ...silent, deleting: true };
  expect(plan(closed, [pod(0, deleted), ...unlinked], { routeAgeMs: 30_000 }).type).toBe('wait');
  expect(plan(closed, linked).type).toBe('wait');
  for (const old of [[], [pod(0, { ...deleted, running: false })], [pod(0, { ...silent, uid: 'new' })]])
    expect(plan(closed, [...old, ...unlinked])).toEqual({
      type: 'handOver',
      successor: 'shop-1',
      disconnect: null,
      donors: ['shop-2'],
      isLastAttempt: false,
    });
});

test('a primary that still runs loses its clients once they cannot return, and sends its writes', () => {
  const pods = [pod(0, { draining: true }), ...linked];
  expect(plan(closed, pods).type).toBe('wait');
  expect(plan(closed, pods, { routeAgeMs: SERVICE_SETTLE_MS })).toMatchObject({
    disconnect: 'shop-0',
    donors: ['shop-0', 'shop-2'],
  });
});

test.each([true, false])('a primary that hangs or has crashed cannot hand over; running: %p', (running) => {
  const pods = [pod(0, { ...silent, running }), ...unlinked];
  expect(plan(closed, pods, { routeAgeMs: HANDOVER_MS - 1 }).type).toBe('wait');
  expect(plan(closed, pods, { routeAgeMs: HANDOVER_MS })).toEqual({ type: 'failOver', successor: 'shop-1' });
});

test('the successor is one that has caught up and will stay', () => {
  expect(chooseSuccessor([pod(0), pod(1, { leavesSoon: true }), pod(2)], 'shop-0')).toBe('shop-2');
  expect(chooseSuccessor([pod(0, {}, [0, 2]), pod(1), pod(2, { leavesSoon: true })], 'shop-3')).toBe(
    'shop-0',
  );
  expect(chooseSuccessor([pod(0), pod(1, {}, [1, 2]), pod(2)], 'shop-3')).toBe('shop-1');
});
