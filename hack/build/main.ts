/** Writes the programs as plain JavaScript: `npm run compile -- [--out DIRECTORY]`. */
import { rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { writeProgram } from './program.ts';

const { values } = parseArgs({ options: { out: { type: 'string', default: 'dist/program' } } });
const out = resolve(values.out);
// The names of some files change with their contents.
rmSync(out, { recursive: true, force: true });
writeProgram(join(import.meta.dirname, '../..'), out);
console.log(`wrote the programs to ${out}`);
