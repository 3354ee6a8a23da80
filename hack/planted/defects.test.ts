import { expect, test } from '@jest/globals';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../files.ts';
import { plantedDefects, simulatedDefects } from './defects.ts';
import { witnessDefects } from './witness-defects.ts';

const contains = (file: string, text: string): boolean =>
  readFileSync(join(ROOT, file), 'utf8').includes(text);

test('the code and the test of every planted defect still exist', () => {
  const outdated = plantedDefects.filter((one) => !contains(one.file, one.edit[0]) || !contains(...one.test));
  expect(outdated).toEqual([]);
  expect([...simulatedDefects, ...witnessDefects].filter((one) => !contains(one.file, one.edit[0]))).toEqual(
    [],
  );
});
