/** The program of an earlier commit, for tests that compare with it or upgrade from it. */
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './edgestore.ts';
import { output } from './output.ts';

/** The parts of a checkout that an image contains. */
export const PROGRAM_PARTS = [
  'datastore',
  'operator',
  'crds',
  'package.json',
  'package-lock.json',
  'LICENSE',
];

/** Writes these parts of `commit` to `folder`. If its dependencies differ from ours, npm installs them. */
export async function checkOutProgram(commit: string, folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  await output('git', ['archive', '-o', join(folder, 'program.tar'), commit, ...PROGRAM_PARTS], ROOT);
  await output('tar', ['-xf', 'program.tar'], folder);
  const lock = (root: string): string => readFileSync(join(root, 'package-lock.json'), 'utf8');
  if (lock(folder) === lock(ROOT)) symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  else await output('npm', ['ci', '--omit=dev', '--no-audit', '--no-fund'], folder);
}
