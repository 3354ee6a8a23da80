/** Runs the Jest tests that `npm test` leaves out, because they start whole clusters (jest.config.js). */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fromJest, writeResults } from '../results.ts';
import { TempDir } from '../support/temp.ts';

await using dir = TempDir.create('jest');
const report = dir.join('report.json');
const args = ['run', '--silent', 'test:clusters', '--', '--json', `--outputFile=${report}`];
const { status } = spawnSync('npm', args, { stdio: 'inherit' });
writeResults(fromJest(readFileSync(report, 'utf8'), '', process.cwd()));
process.exitCode = status ?? 1;
