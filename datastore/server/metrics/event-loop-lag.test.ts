import { describe, expect, test } from '@jest/globals';
import { Registry } from 'prom-client';
import { sampleEventLoopLag } from '../../host/event-loop-lag.ts';
import { provideEventLoopLag } from './event-loop-lag.ts';

function measuredLoop() {
  const registry = new Registry();
  let nowMs = 0;
  let activeMs = 0;
  let timer = { delayMs: 0, fire: () => {} };
  const samples = sampleEventLoopLag({
    nowMs: () => nowMs,
    activeMs: () => activeMs,
    after: (delayMs, fire) => (timer = { delayMs, fire }),
  });
  provideEventLoopLag(registry, samples);
  return {
    /** Fires the timer after the loop has worked for `workMs`. @returns the delay of the next one */
    sample(workMs: number): number {
      nowMs += Math.max(timer.delayMs, workMs);
      activeMs += workMs;
      timer.fire();
      return timer.delayMs;
    },
    async scrapeMaxMs(): Promise<number> {
      return Number(/^nodejs_eventloop_lag_max_seconds (.*)$/m.exec(await registry.metrics())![1]) * 1_000;
    },
  };
}

describe('the lag of the event loop', () => {
  test('is sampled often only under load, so that an idle replica can sleep', () => {
    const loop = measuredLoop();
    const delays = [1, 100, 5, 0, 0].map((workMs) => loop.sample(workMs));
    // After the load, it returns to the times at which the other periodic timers fire.
    expect(delays).toEqual([250, 10, 10, 230, 250]);
  });

  test('covers the time since the last scrape', async () => {
    const loop = measuredLoop();
    for (const workMs of [100, 60, 5]) loop.sample(workMs);
    expect(await loop.scrapeMaxMs()).toBeCloseTo(50, 0);
    expect(await loop.scrapeMaxMs()).toBe(0);
  });
});
