import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { WriteQueue } from './write-queue.ts';

/** Each step takes a slice of its own. */
function slowQueue() {
  let nowMs = 0;
  const fatal: unknown[] = [];
  const clock = {
    monotonicMs: () => (nowMs += limits.slice_ms),
    soon: (fn: () => void) => void setImmediate(fn),
  };
  return { queue: new WriteQueue(clock, (error) => fatal.push(error)), fatal };
}

const threeSteps = (): Iterator<undefined, undefined> => [undefined, undefined, undefined].values();

function failingSteps(): Iterator<undefined, undefined> {
  const steps = threeSteps();
  return {
    next() {
      if (steps.next().done === true) throw new Error('broken');
      return { value: undefined };
    },
  };
}

test('a write runs at once while the queue is open, and its error rejects', async () => {
  const { queue } = slowQueue();
  let hasRun = false;
  const failed = queue.enqueue(() => {
    hasRun = true;
    throw new Error('refused');
  });
  expect(hasRun).toBe(true);
  await expect(failed).rejects.toThrow('refused');
});

test('writers and readers keep their order, although each writer closes the queue again', async () => {
  const { queue } = slowQueue();
  const order: string[] = [];
  const write = (name: string) => queue.enqueue(() => (order.push(name), queue.apply(threeSteps())));
  const first = write('first')
    .then(() => new Promise(setImmediate))
    .then(() => write('again'));
  const second = write('second');
  queue.whenOpen(() => order.push('timer'));
  await Promise.all([first, second, queue.whenWhole(() => order.push('reader')), write('third')]);
  expect(order).toEqual(['first', 'second', 'timer', 'reader', 'third', 'again']);
});

test('writers wait for all holds, but readers for none', async () => {
  const { queue } = slowQueue();
  const releases = [queue.hold(), queue.hold()];
  let hasRun = false;
  const written = queue.enqueue(() => (hasRun = true));
  for (const release of releases) {
    await queue.whenWhole(() => new Promise(setImmediate));
    expect(hasRun).toBe(false);
    release();
  }
  expect(await written).toBe(true);
});

test('an evaluation that fails is refused, and the next writer goes on', async () => {
  const { queue, fatal } = slowQueue();
  const refused = queue.evaluate(
    failingSteps(),
    () => Promise.resolve('written'),
    (error) => Promise.resolve(String(error)),
  );
  expect([await queue.enqueue(() => 'next'), await refused, fatal]).toEqual(['next', 'Error: broken', []]);
});

test('a change that fails halfway is fatal, and nobody who waits for it writes', async () => {
  const { queue, fatal } = slowQueue();
  const written: string[] = [];
  void queue.apply(failingSteps());
  queue.whenOpen(() => written.push('timer'));
  await expect(queue.enqueue(() => written.push('client'))).rejects.toThrow('broken');
  expect([written, fatal.length]).toEqual([[], 1]);
});
