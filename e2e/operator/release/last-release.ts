/** The last release, for the tests that upgrade from it. */
import assert from 'node:assert/strict';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { versionOf } from '../../../hack/image/main.ts';
import { ROOT } from '../../support/edgestore.ts';
import { output } from '../../support/output.ts';

/** The last commit of 0.4.0. After each release, change it and raise the version. */
export const LAST_RELEASE = '4fa3f1be531528f064f677273e97d2545e0bd328';

/** A shallow clone does not have earlier releases. */
export const isShallowClone = async (): Promise<boolean> =>
  (await output('git', ['rev-parse', '--is-shallow-repository'])).trim() === 'true';

/** PATH@VERSION of each package that the programs of a checkout need. */
function productionPackages(root: string): string[] {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { version: string; dev?: boolean }>;
  };
  return Object.entries(packages).flatMap(([path, { version, dev }]) =>
    path === '' || dev ? [] : `${path}@${version}`,
  );
}

/**
 * Writes the sources of a release to `folder`, and builds its image with its own script and dependencies.
 * @returns the path of the image
 */
export async function buildRelease(commit: string, folder: string): Promise<string> {
  await output('git', ['archive', '-o', join(folder, 'source.tar'), commit]);
  await output('tar', ['-xf', 'source.tar'], folder);
  assert.notEqual(
    versionOf(folder),
    versionOf(ROOT),
    'raise the version: with the same tag, no pod is updated',
  );
  const installed = new Set(productionPackages(ROOT));
  if (productionPackages(folder).every((one) => installed.has(one)))
    symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  else await output('npm', ['ci', '--omit=dev', '--prefer-offline', '--no-audit', '--no-fund'], folder);
  await output(process.execPath, ['hack/image/main.ts'], folder);
  return join(folder, 'dist/edgestore-image.tar');
}
