/**
 * `npm run test:planted [PART OF A NAME]...`: plants each defect of defects.ts in a copy of the repository,
 * and checks that its regression test fails, or that the simulation finds it.
 */
import { spawn, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fromRoot, ROOT } from '../files.ts';
import { plantedDefects, simulatedDefects, type Defect, type PlantedDefect } from './defects.ts';
import { witnessDefects } from './witness-defects.ts';

const SIMULATION = ['--disable-warning=ExperimentalWarning', 'datastore/testing/simulation/main.ts'];
/** Most defects fail one of the first ten, but what a seed does changes with the code. */
const SEEDS_MAX = 60;

/** @returns the name of the test if it fails; otherwise null */
function runTest(copy: string, [testFile, testName]: PlantedDefect['test']): string | null {
  const args = ['test', '--silent', '--', '--json', '--forceExit', '--runInBand', testFile, '-t', testName];
  const { stdout } = spawnSync('npm', args, { cwd: copy, encoding: 'utf8', maxBuffer: Infinity });
  // An edit that does not compile fails the file, but no test.
  return (JSON.parse(stdout) as { numFailedTests: number }).numFailedTests > 0 ? testName : null;
}

/** @returns the first line of the first failure; null if all seeds pass */
async function simulate(copy: string, defect: Defect): Promise<string | null> {
  const kind = witnessDefects.includes(defect) ? '--witnesses' : '--groups';
  const args = [...SIMULATION, kind, '--jobs=1', `--seeds=${SEEDS_MAX}`];
  const child = spawn(process.execPath, args, { cwd: copy, stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    for await (const line of createInterface(child.stdout)) if (/^seed \d+: /.test(line)) return line;
    return null;
  } finally {
    child.kill('SIGKILL');
  }
}

async function findWith(copy: string, defect: Defect | PlantedDefect): Promise<string | null> {
  const path = join(copy, defect.file);
  const original = readFileSync(path, 'utf8');
  writeFileSync(path, original.replace(...defect.edit));
  const found = 'test' in defect ? runTest(copy, defect.test) : await simulate(copy, defect);
  writeFileSync(path, original);
  return found;
}

const parts = process.argv.slice(2);
const isChosen = ({ name }: Defect): boolean =>
  parts.length === 0 || parts.some((part) => name.includes(part));

const copy = mkdtempSync(join(tmpdir(), 'edgestore-planted-'));
try {
  const isSource = (path: string): boolean => !/^(node_modules|dist|\..*)$/.test(fromRoot(path));
  cpSync(ROOT, copy, { recursive: true, filter: isSource });
  symlinkSync(join(ROOT, 'node_modules'), join(copy, 'node_modules'));
  for (const defect of [...plantedDefects, ...simulatedDefects, ...witnessDefects].filter(isChosen)) {
    const found = await findWith(copy, defect);
    console.log(
      found === null ? `MISSED  ${defect.name}` : `caught  ${defect.name} (${found.slice(0, 120)})`,
    );
    if (found === null) process.exitCode = 1;
  }
} finally {
  rmSync(copy, { recursive: true });
}
