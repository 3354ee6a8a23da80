/**
 * Jest's global object is a proxy, so every use of `Math` or `Uint8Array` calls a handler, and the compiler
 * cannot optimize it. Constants with the same names and values, in the scope of the sandbox, hide it.
 */
import { setFlagsFromString } from 'node:v8';
import { runInContext } from 'node:vm';
import { TestEnvironment } from 'jest-environment-node';
import './jest-code-cache.js';

// Otherwise V8 collects the whole heap after every 64 MB of new buffers, even if they are garbage at once.
// The flag is not on the command line, because a version of Node that lacks it would not start.
if (process.versions.node.startsWith('24.'))
  setFlagsFromString('--external-memory-accounted-in-global-limit');

const NAMES = `
  Array ArrayBuffer BigInt Buffer DataView Error Float64Array Int32Array JSON Map Math Number Object Promise
  Set String Symbol Uint8Array Uint16Array Uint32Array WeakMap`;

export default class FastGlobals extends TestEnvironment {
  async setup() {
    await super.setup();
    runInContext(`const { ${NAMES.trim().split(/\s+/).join(', ')} } = globalThis;`, this.context);
  }
}
