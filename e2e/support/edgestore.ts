/** Starts EdgeStore from this checkout. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { flagsOf } from '../../hack/image/executables.ts';
import { Cluster, type ClusterOptions, type Launcher } from './member.ts';

/** The root of the checkout. */
export const ROOT = fileURLToPath(new URL('../..', import.meta.url)).replace(/\/$/, '');

/**
 * The program's entry point. `npm run e2e` sets EDGESTORE_MAIN to the compiled program. It can also name the
 * entry point of another checkout, to compare two versions.
 */
export function edgestoreMain(): string {
  return process.env['EDGESTORE_MAIN'] ?? `${ROOT}/datastore/main.ts`;
}

/**
 * Runs `node datastore/main.ts serve` with the same Node and the same flags for it as the image has. Inside
 * npm scripts that is the pinned Node.
 */
export function edgestoreLauncher(): Launcher {
  const main = edgestoreMain();
  if (!existsSync(main)) throw new Error(`${main} does not exist`);
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  if (major < 22 || (major === 22 && minor < 19)) {
    throw new Error(
      `EdgeStore needs Node >= 22.19, but this is ${process.versions.node}. Start the test with npm, ` +
        'which uses the pinned version',
    );
  }
  return { kind: 'edgestore', command: process.execPath, args: [...flagsOf('edgestore'), main, 'serve'] };
}

/** Creates an EdgeStore cluster. `start` starts it. */
export function edgestoreCluster(options: ClusterOptions): Promise<Cluster> {
  return Cluster.create(edgestoreLauncher(), options);
}
