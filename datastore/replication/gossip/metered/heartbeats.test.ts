import { expect, test } from '@jest/globals';
import { leaseObject } from '../../../testing/lease-object.ts';
import { heartbeatDelayMs } from './heartbeats.ts';

const renewed = leaseObject({ name: 'scheduler', durationS: 15, acquiredMs: 1_000, renewedMs: 3_000 });

test('a renewed Lease may wait for a third of its duration', () => {
  expect(heartbeatDelayMs(renewed)).toBe(5_000);
});

test('a truncated Lease, and other values, do not wait', () => {
  for (let end = 0; end < renewed.length; end++) expect(heartbeatDelayMs(renewed.subarray(0, end))).toBe(0);
  expect(heartbeatDelayMs(Buffer.from('{"kind":"Lease","apiVersion":"coordination.k8s.io/v1"}'))).toBe(0);
});
