import { expect, test } from '@jest/globals';
import { slicesOf } from './time-slices.ts';

test('jobs take turns, and all together end each slice in time', async () => {
  let nowMs = 0;
  const later: (() => void)[] = [];
  const slices = slicesOf({ monotonicMs: () => nowMs, soon: (fn) => void later.push(fn) });
  const steps: string[] = [];
  function* job(name: string, count: number): Generator<undefined, string> {
    for (let i = 0; i < count; i++) {
      steps.push(name);
      nowMs += 2;
      yield;
    }
    return name;
  }
  const done = Promise.all([slices.run(job('long', 6)), slices.run(job('short', 1))]);
  expect(steps).toEqual([]);
  later.shift()!();
  expect(steps).toEqual(['long', 'short', 'long']);
  while (later.length > 0) later.shift()!();
  expect(steps).toHaveLength(7);
  expect(await done).toEqual(['long', 'short']);
});

test('a job that fails does not stop the others', async () => {
  const slices = slicesOf({ monotonicMs: () => 0, soon: (fn) => setImmediate(fn) });
  function* failing(): Generator<undefined, never> {
    throw new Error('no');
  }
  function* working(): Generator<undefined, number> {
    yield;
    return 1;
  }
  const results = await Promise.allSettled([slices.run(failing()), slices.run(working())]);
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
});

test('all long work of a host shares one slice a turn, in the order of asking', async () => {
  let nowMs = 0;
  const later: (() => void)[] = [];
  const clock = { monotonicMs: () => nowMs, soon: (fn: () => void) => void later.push(fn) };
  const turns: string[] = [''];
  const work = (name: string): void => {
    turns[turns.length - 1] += name;
    nowMs += 3;
  };
  const pausing = async (name: string): Promise<void> => {
    const pause = slicesOf(clock).pauses();
    for (let i = 0; i < 4; i++) {
      work(name);
      const turn = pause();
      if (turn !== undefined) await turn;
    }
  };
  void pausing('a');
  let steps = 4;
  slicesOf(clock).add(() => (work('s'), --steps > 0));
  void pausing('b');
  while (later.length > 0) {
    expect(later).toHaveLength(1);
    turns.push('');
    later.pop()!();
    await new Promise(setImmediate);
  }
  expect(turns.filter((turn) => turn !== '')).toEqual(['aabb', 'aa', 'ss', 'bb', 'ss']);
});
