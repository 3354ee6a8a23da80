/**
 * Jest compiles its own packages, and every module that a test imports, again for each test file. It has no
 * option for a cache, so this module wraps the two functions of `node:vm` with which it compiles. Only the
 * code is shared: each test file still evaluates every module anew, in its own sandbox.
 */
import { cachedDataVersionTag } from 'node:v8';
import vm from 'node:vm';

/**
 * The keys have the whole source, because V8 would accept the cached code of any source of that length. They
 * have the version tag, because V8 rejects older code once a test has set one of its flags.
 */
const moduleCode = new Map();

vm.SourceTextModule = class extends vm.SourceTextModule {
  constructor(source, options) {
    const key = `${cachedDataVersionTag()} ${options.identifier}\n${source}`;
    super(source, { ...options, cachedData: moduleCode.get(key) });
    if (!moduleCode.has(key)) moduleCode.set(key, this.createCachedData());
  }
};

/** CommonJS modules. A script runs in any sandbox, and keeps the functions that V8 has compiled for it. */
const scripts = new Map();
const { compileFunction } = vm;

vm.compileFunction = (source, parameters, options) => {
  const { filename, parsingContext } = options;
  // A dynamic import is bound to one sandbox, and `#!` is valid only at the start of a script.
  if (parsingContext === undefined || source.includes('import(') || source.startsWith('#!'))
    return compileFunction(source, parameters, options);
  const code = `(function (${parameters.join()}) {\n${source}\n})`;
  if (scripts.get(filename)?.code !== code)
    scripts.set(filename, { code, script: new vm.Script(code, { filename, lineOffset: -1 }) });
  return scripts.get(filename).script.runInContext(parsingContext);
};
