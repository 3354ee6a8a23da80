/**
 * Compiles the programs to plain JavaScript, together with their dependencies. Each program has its entry
 * point; code that several use, or that is loaded late, is in files of its own.
 */
import { readFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { buildSync, transformSync } from 'esbuild';
import { filesBelow, isProduct } from '../files.ts';

/** The programs by the names of their files in the bundle. */
const programs = {
  edgestore: 'datastore/main.ts',
  'edgestore-operator': 'operator/main.ts',
  'kubectl-edgestore': 'operator/kubectl/main.ts',
};

export interface Bundle {
  /** The contents of the files by their names. All are in one directory. */
  readonly files: ReadonlyMap<string, string>;
  /** The directories of the packages in the bundle, relative to the root of the checkout. */
  readonly packages: readonly string[];
}

/** How the sources name a module that runs in a thread of its own. */
const moduleUrl = /new URL\(['"]\.\/([\w-]+)\.ts['"], import\.meta\.url\)/g;

/** The modules that run in threads of their own, by the names of their files in the bundle. */
function workers(root: string): Record<string, string> {
  const files = filesBelow(join(root, 'datastore'), '.ts').filter((path) => isProduct(relative(root, path)));
  const modules = files.flatMap((path) =>
    [...readFileSync(path, 'utf8').matchAll(moduleUrl)].map(([, name]) => join(dirname(path), `${name}.ts`)),
  );
  return Object.fromEntries(modules.map((path) => [basename(path, '.ts'), path]));
}

/** All files of the bundle are in one directory, and end with `.js`. */
const renameModuleUrls = (code: string): string =>
  code.replaceAll(moduleUrl, (_, name: string) => `new URL("./${name}.js", import.meta.url)`);

/** `import … from "node:…"` */
const builtinImport = /^import (?:([\w$]+)|\* as ([\w$]+)|\{([^}]*)\}) from ("(?:node:)?[a-z_0-9/]+");$/gm;

/**
 * Replaces imports of Node's modules. `import` reads every export of a module, and those of `node:http`
 * include `WebSocket`, for which Node loads a whole HTTP client: half of the time of a start.
 */
const requireBuiltins = (code: string): string =>
  code.replaceAll(
    builtinImport,
    (_, name: string | undefined, namespace: string | undefined, names: string | undefined, module: string) =>
      `const ${name ?? namespace ?? `{${names?.replaceAll(' as ', ': ')}}`} = require(${module});`,
  );

/**
 * V8 needs twice the memory for a source with characters beyond Latin-1. esbuild leaves them only in regular
 * expressions.
 */
const escapeCharacters = (code: string): string =>
  code.replaceAll(/[^\0-\x7f]/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);

/** Removes comments and white space. Names and lines remain for stack traces. */
const compress = (code: string): string =>
  transformSync(code, { minifyWhitespace: true, lineLimit: 110, legalComments: 'none' }).code;

const finish = (code: string): string => escapeCharacters(compress(renameModuleUrls(requireBuiltins(code))));

export function bundle(root: string): Bundle {
  const { outputFiles, metafile } = buildSync({
    absWorkingDir: root,
    entryPoints: { ...programs, ...workers(root) },
    outdir: '/',
    write: false,
    metafile: true,
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    // The CommonJS build of @peculiar/x509 would have no named exports when it is loaded late.
    mainFields: ['module', 'main'],
    target: 'node22.19',
    // Dependencies that are CommonJS modules use `require`, and only for modules of Node.
    // Packages that are optional for others are not there, which they expect to be told by an error.
    banner: {
      js:
        'const require = (name) => { const found = process.getBuiltinModule(name); ' +
        "if (found === undefined) throw new Error('no such module: ' + name); return found; };",
    },
    // The licenses of all packages are in a file of their own.
    legalComments: 'none',
    logLevel: 'warning',
  });
  const packages = Object.keys(metafile.inputs).flatMap((path) => {
    const found = /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(path)?.[1];
    return found === undefined ? [] : [found];
  });
  return {
    files: new Map(outputFiles.map(({ path, text }) => [path.slice(1), finish(text)])),
    packages: [...new Set(packages)].sort(),
  };
}
