import { expect, test } from '@jest/globals';
import { execFileSync } from 'node:child_process';

/** The factor by which V8 says that the heap may grow, in a process that has run `code` and then allocates. */
function growthAfter(code: string, limitMiB = 4_096): number {
  const trace = execFileSync(
    process.execPath,
    [
      `--max-old-space-size=${limitMiB}`,
      '--expose-gc',
      '--trace-gc-verbose',
      '--disable-warning=ExperimentalWarning',
      '--input-type=module',
      '-e',
      `import { limitHeapGrowth } from './datastore/host/heap.ts';
       import { IdleMemory } from './datastore/host/idle-memory.ts';
       import { nodeClock } from './datastore/host/node-clock.ts';
       let look;
       new IdleMemory({ ...nodeClock, after: (ms, fn) => (look = fn) });
       function load(utilization) {
         performance.eventLoopUtilization = () => ({ utilization });
         look();
       }
       ${code};
       globalThis.kept = Array.from({ length: 500_000 }, (_, i) => ({ i }));
       gc();`,
    ],
    { encoding: 'utf8' },
  );
  return Number([...trace.matchAll(/\[HeapController\] factor ([\d.]+)/g)].at(-1)![1]);
}

test('the heap of a busy process at most doubles', () => {
  expect(growthAfter('load(0.9)')).toBe(2);
});

test('V8 chooses again when the load has ended', () => {
  expect(growthAfter('load(0.9); load(0.1)')).not.toBe(2);
});

test('a load raises neither the growth of a small heap, nor that of the small profile', () => {
  expect(growthAfter('load(0.9)', 256)).toBeLessThan(1.5);
  expect(growthAfter('limitHeapGrowth(50); load(0.9)')).toBe(1.5);
});
