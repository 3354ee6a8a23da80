/**
 * Lets Node run the TypeScript sources of an installed package, which it refuses below node_modules.
 * Processes and threads that the programs start inherit the flag that loads this file. Old versions of Node
 * must get as far as the message, so it is plain CommonJS.
 */
const { readFileSync } = require('fs');
const { registerHooks, stripTypeScriptTypes } = require('module');
const { join } = require('path');
const { pathToFileURL } = require('url');

const [major, minor] = process.versions.node.split('.').map(Number);
if (major < 24 && !(major === 22 && minor >= 19)) {
  process.stderr.write(
    `edgestore: needs Node 22.19, 24 or later, but this is ${process.version}. On Linux with glibc, npm ` +
      'installs one with EdgeStore, unless optional dependencies are omitted\n',
  );
  process.exit(1);
}

const root = pathToFileURL(join(__dirname, '../')).href;

/** Node warns that the function is experimental, in plain text where the log is. */
function stripQuietly(source) {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return stripTypeScriptTypes(source);
  } finally {
    process.emitWarning = emitWarning;
  }
}

// Elsewhere Node strips the types by itself, and caches the result.
if (root.includes('/node_modules/'))
  registerHooks({
    load: (url, context, next) =>
      url.startsWith(root) && url.endsWith('.ts')
        ? { format: 'module', source: stripQuietly(readFileSync(new URL(url), 'utf8')), shortCircuit: true }
        : next(url, context),
  });
