/**
 * An older EdgeStore for upgrade tests: an image with a lower version, and a chart whose CRD lacks a field
 * and whose operator lacks a flag.
 */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PROGRAM_PARTS, checkOutProgram } from '../../support/checkout.ts';
import { ROOT } from '../real-cluster.ts';

/** The field that the older CRD does not have. */
export const NEW_FIELD = 'maxConnectionAge';

/** The version that the older replicas and operator report. */
export const OLDER_VERSION = '0.0.1';

function edit(path: string, from: RegExp, to: string): void {
  const text = readFileSync(path, 'utf8');
  const edited = text.replace(from, to);
  assert.notEqual(edited, text, `${path} does not match ${String(from)}`);
  writeFileSync(path, edited);
}

/** Writes the older chart to `folder`. */
export function olderChart(folder: string): string {
  cpSync(join(ROOT, 'charts/edgestore'), folder, { recursive: true });
  edit(join(folder, 'Chart.yaml'), /^version: .*$/m, 'version: 0.0.1');
  edit(join(folder, 'templates/crds.yaml'), new RegExp(`^( +)${NEW_FIELD}:\\n(?:\\1 +.*\\n)+`, 'm'), '');
  edit(join(folder, 'templates/deployment.yaml'), /^ +- --workers=.*\n/m, '');
  return folder;
}

/**
 * Writes a checkout for the older image to `folder`: the program of `commit`, or else the present one. Either
 * gets a lower version.
 */
export async function olderProgram(folder: string, commit?: string): Promise<string> {
  if (commit === undefined) {
    mkdirSync(folder, { recursive: true });
    for (const part of PROGRAM_PARTS) cpSync(join(ROOT, part), join(folder, part), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  } else await checkOutProgram(commit, folder);
  edit(join(folder, 'datastore/config/version.ts'), /(EDGESTORE_VERSION = ')[^']*/, `$1${OLDER_VERSION}`);
  return folder;
}
