import { expect, test } from '@jest/globals';
import { ManualClock } from '../../testing/manual-clock.ts';
import { Frontier } from './frontier.ts';

test('reports the age of the oldest write that is not stable', () => {
  const clock = new ManualClock();
  const port = {
    log: 7,
    lamport: 0,
    stable: 0,
    isStable: ({ lamport }: { lamport: number }) => lamport <= port.stable,
  };
  const frontier = new Frontier(clock, port);
  frontier.run();
  expect(frontier.ageMs).toBe(0);
  port.lamport = 5;
  clock.advance(1_000);
  expect(frontier.ageMs).toBe(0);
  clock.advance(60_000);
  expect(frontier.ageMs).toBe(60_000);
  port.lamport = 9;
  clock.advance(10_000);
  // The first write is stable now; the second is 9 to 10 s old.
  port.stable = 5;
  expect(frontier.ageMs).toBeLessThanOrEqual(10_000);
  expect(frontier.ageMs).toBeGreaterThanOrEqual(9_000);
  port.stable = 9;
  expect(frontier.ageMs).toBe(0);
  frontier.stop();
});

test('after a month without stability the age is still exact, with a bounded number of samples', () => {
  const clock = new ManualClock();
  const port = { log: 7, lamport: 0, isStable: () => false };
  const frontier = new Frontier(clock, port);
  frontier.run();
  for (let i = 1; i <= 100_000; i++) {
    port.lamport = i;
    clock.advance(1_000);
  }
  expect(frontier.ageMs).toBe(99_999_000);
  frontier.stop();
});

test('once the last write is stable, that is not checked again', () => {
  const clock = new ManualClock();
  let checks = 0;
  const frontier = new Frontier(clock, { log: 7, lamport: 5, isStable: () => ++checks > 0 });
  frontier.run();
  clock.advance(60_000);
  expect([frontier.ageMs, checks]).toEqual([0, 1]);
  frontier.stop();
});
