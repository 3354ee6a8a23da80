import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { writeProgram } from '../../hack/build/program.ts';
import { flagsOf } from '../../hack/image/executables.ts';
import { ROOT } from '../support/edgestore.ts';
import type { Launcher } from '../support/member.ts';
import type { TempDir } from '../support/temp.ts';

/** EdgeStore as in a release. */
export function releaseLauncher(dir: TempDir): Launcher {
  const app = dir.join('app');
  writeProgram(ROOT, app);
  const node = dir.join('node');
  cpSync(process.execPath, node);
  return { kind: 'edgestore', command: node, args: [...flagsOf('edgestore'), join(app, 'edgestore.js')] };
}
