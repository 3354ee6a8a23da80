import { expect, test } from '@jest/globals';
import { spawnSync } from 'node:child_process';

/** Runs a module in a process of its own, and returns the numbers that it prints. */
function numbers(code: string): number[] {
  const { stdout, stderr } = spawnSync(
    process.execPath,
    [
      '--expose-gc',
      // Instead of 8 s.
      '--gc-memory-reducer-start-delay-ms=100',
      '--disable-warning=ExperimentalWarning',
      '--input-type=module',
      '-e',
      `import { IdleMemory, returnFreedMemory } from './datastore/host/idle-memory.ts';
       import { nodeClock } from './datastore/host/node-clock.ts';
       import { setTimeout as sleep } from 'node:timers/promises';
       const MIB = 2 ** 20;
       const resident = () => process.memoryUsage.rss() / MIB;
       ${code}`,
    ],
    { encoding: 'utf8', timeout: 50_000 },
  );
  expect(stderr).toBe('');
  return stdout.trim().split(/\s+/).map(Number);
}

(process.platform === 'linux' ? test : test.skip)(
  'freed memory is returned to the system, even if a value at the end is still in use',
  () => {
    const [before = 0, after = 0] = numbers(`
      let all = Array.from({ length: 200_000 }, () => Buffer.alloc(300));
      all = all.slice(-10);
      gc(); await sleep(100); gc(); await sleep(100);
      const before = resident();
      returnFreedMemory();
      console.log(before, resident(), all.length);`);
    expect(before - after).toBeGreaterThan(30);
  },
);

test('an idle process collects the garbage of its last load, and only then', () => {
  const [first = 0, busy = 0, idle = 0] = numbers(`
    const heap = () => process.memoryUsage().heapUsed / MIB;
    const lists = Array.from({ length: 100 }, () => Array.from({ length: 10_000 }, (_, i) => ({ i })));
    // The memory reducer waits for the end of a load, which it knows by a collection.
    gc();
    const first = heap();
    lists.length = 0;
    await sleep(500);
    const busy = heap();
    const memory = new IdleMemory({ ...nodeClock, after: (ms, fn) => nodeClock.after(ms / 20, fn) });
    for (let i = 0; i < 400 && heap() > first / 2; i++) await sleep(25);
    memory.stop();
    console.log(first, busy, heap());`);
  expect(busy).toBeGreaterThan(first * 0.9);
  expect(idle).toBeLessThan(first / 2);
});

(process.platform === 'linux' ? test : test.skip)('a process that is never idle returns freed memory', () => {
  const [before = 0, after = 0] = numbers(`
    let [look, used] = [null, 0];
    process.cpuUsage = () => ({ user: (used += 2e6), system: 0 });
    new IdleMemory({ ...nodeClock, after: (ms, fn) => (look = fn) });
    look();
    let all = Array.from({ length: 2_000 }, () => Buffer.alloc(50_000, 1));
    all = all.slice(-10);
    gc(); await sleep(100); gc();
    const before = resident();
    look();
    console.log(before, resident(), all.length);`);
  expect(before - after).toBeGreaterThan(50);
});
