import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Line } from './line.ts';

test('packets queue behind each other, and a full queue drops them until it has room again', () => {
  const line = new Line();
  line.shape = { bytesPerSecond: 1_000, delayMs: 150 };
  const arrivals = [0, 0, 0, 0, 1_000, 10_000].map((nowMs) => line.carry(1_000, nowMs));
  assert.deepEqual(arrivals, [1_150, 2_150, 3_150, null, 4_150, 11_150]);
  assert.equal(line.carriedBytes, 5_000);
});
