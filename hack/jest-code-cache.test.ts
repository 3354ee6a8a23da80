import { expect, jest, test } from '@jest/globals';
import { setFlagsFromString } from 'node:v8';

test('a module is evaluated anew at each load, also after a test has set a flag of V8', async () => {
  const loaded = new Set<unknown>();
  const load = () =>
    jest.isolateModulesAsync(async () => void loaded.add((await import('./files.ts')).isProduct));
  await load();
  await load();
  setFlagsFromString('--stack-trace-limit=11');
  await load();
  expect(loaded.size).toBe(3);
});
