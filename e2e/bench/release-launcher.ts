import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { writeProgram } from '../../hack/build/program.ts';
import { flagsOf } from '../../hack/image/executables.ts';
import { ROOT } from '../support/edgestore.ts';
import type { Launcher } from '../support/member.ts';
import type { TempDir } from '../support/temp.ts';

/** EdgeStore as in a release, built from the checkout in `root`. */
export function releaseLauncher(dir: TempDir, root = ROOT): Launcher {
  const app = dir.join('app');
  writeProgram(root, app);
  const node = dir.join('node');
  cpSync(process.execPath, node);
  return { kind: 'edgestore', command: node, args: [...flagsOf('edgestore'), join(app, 'edgestore.js')] };
}
