/**
 * `npm run test:planted [PART OF A NAME]...`: plants each defect of defects.ts in a copy of the repository,
 * and checks that its regression test fails.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fromRoot, ROOT } from '../files.ts';
import { plantedDefects, type PlantedDefect } from './defects.ts';

function isCaught(copy: string, { file, edit, test: [testFile, testName] }: PlantedDefect): boolean {
  const path = join(copy, file);
  const original = readFileSync(path, 'utf8');
  writeFileSync(path, original.replace(...edit));
  const args = ['test', '--silent', '--', '--json', '--forceExit', '--runInBand', testFile, '-t', testName];
  const { stdout } = spawnSync('npm', args, { cwd: copy, encoding: 'utf8', maxBuffer: Infinity });
  writeFileSync(path, original);
  // An edit that does not compile fails the file, but no test.
  return (JSON.parse(stdout) as { numFailedTests: number }).numFailedTests > 0;
}

const parts = process.argv.slice(2);
const isChosen = ({ name }: PlantedDefect): boolean =>
  parts.length === 0 || parts.some((part) => name.includes(part));

const copy = mkdtempSync(join(tmpdir(), 'edgestore-planted-'));
try {
  const isSource = (path: string): boolean => !/^(node_modules|dist|\..*)$/.test(fromRoot(path));
  cpSync(ROOT, copy, { recursive: true, filter: isSource });
  symlinkSync(join(ROOT, 'node_modules'), join(copy, 'node_modules'));
  for (const defect of plantedDefects.filter(isChosen)) {
    const caught = isCaught(copy, defect);
    console.log(`${caught ? 'caught' : 'MISSED'}  ${defect.name}`);
    if (!caught) process.exitCode = 1;
  }
} finally {
  rmSync(copy, { recursive: true });
}
