/** The program of an earlier commit, for tests that compare with it or upgrade from it. */
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './edgestore.ts';
import { run } from './process.ts';

/** The parts of a checkout that an image contains. */
export const PROGRAM_PARTS = [
  'datastore',
  'operator',
  'crds',
  'package.json',
  'package-lock.json',
  'LICENSE',
];

async function mustRun(command: string, args: readonly string[], cwd: string): Promise<void> {
  const { code, stderr } = await run(command, args, { timeoutMs: 300_000, cwd });
  if (code !== 0) throw new Error(`${command} ${args.join(' ')}: ${stderr}`);
}

/** Writes these parts of `commit` to `folder`. If its dependencies differ from ours, npm installs them. */
export async function checkOutProgram(commit: string, folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  await mustRun('git', ['archive', '-o', join(folder, 'program.tar'), commit, ...PROGRAM_PARTS], ROOT);
  await mustRun('tar', ['-xf', 'program.tar'], folder);
  const lock = (root: string): string => readFileSync(join(root, 'package-lock.json'), 'utf8');
  if (lock(folder) === lock(ROOT)) symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  else await mustRun('npm', ['ci', '--omit=dev', '--no-audit', '--no-fund'], folder);
}
