/**
 * Jest's global object is a proxy, so every use of `Math` or `Uint8Array` calls a handler, and the compiler
 * cannot optimize it. Constants with the same names and values, in the scope of the sandbox, hide it.
 * That saves up to two fifths of the time of tests that compute much.
 */
import { runInContext } from 'node:vm';
import { TestEnvironment } from 'jest-environment-node';

const NAMES = `
  Array ArrayBuffer BigInt Buffer DataView Error Float64Array Int32Array JSON Map Math Number Object Promise
  Set String Symbol Uint8Array Uint16Array Uint32Array WeakMap`;

export default class FastGlobals extends TestEnvironment {
  async setup() {
    await super.setup();
    runInContext(`const { ${NAMES.trim().split(/\s+/).join(', ')} } = globalThis;`, this.context);
  }
}
