/** Reports of single runs go to dist/reports/, outside of the manual and of git. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './edgestore.ts';

export const REPORTS = join(ROOT, 'dist/reports');

/** Writes the file `name` among the reports, and says where it is. */
export function writeReport(name: string, content: string): void {
  const path = join(REPORTS, name);
  mkdirSync(REPORTS, { recursive: true });
  writeFileSync(path, content);
  console.error(`wrote ${path}`);
}
