/** The files that the browser loads. They need no build: Node strips the types of page/ as it does its own. */
import { readFileSync, readdirSync } from 'node:fs';
import { createRequire, stripTypeScriptTypes } from 'node:module';
import { dirname, join } from 'node:path';

/** The compiled programs have no sources, but this file beside them, with the result of `pageFiles`. */
export const COMPILED_PAGE = 'page.json';

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');

function forBrowser(source: string): string {
  // Node would warn in the user's terminal that the function is experimental.
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return stripTypeScriptTypes(source).replaceAll("from 'preact'", "from './preact.js'");
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** The contents of the files by their names. */
export function pageFiles(): Map<string, string> {
  if (!import.meta.url.endsWith('.ts'))
    return new Map(JSON.parse(read(import.meta.dirname, COMPILED_PAGE)) as [string, string][]);
  const preact = dirname(createRequire(import.meta.url).resolve('preact/package.json'));
  const files = new Map([['preact.js', read(preact, 'dist/preact.mjs')]]);
  const folder = join(import.meta.dirname, 'page');
  for (const name of readdirSync(folder).sort()) {
    if (name.endsWith('.ts')) files.set(name, forBrowser(read(folder, name)));
    else if (/\.(html|css)$/.test(name)) files.set(name, read(folder, name));
  }
  return files;
}
