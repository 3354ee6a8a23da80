/**
 * Jest compiles its own packages, and every module that a test imports, again for each test file. It has no
 * option for a cache, so this module wraps the two functions of `node:vm` with which it compiles. Only the
 * code is shared: each test file still evaluates every module anew, in its own sandbox.
 */
import { cachedDataVersionTag } from 'node:v8';
import vm from 'node:vm';

/**
 * The entries have the whole source, because V8 would accept the cached code of any source of that length.
 * They have the version tag, because V8 rejects older code once a test has set one of its flags.
 */
const moduleCode = new Map();

vm.SourceTextModule = class extends vm.SourceTextModule {
  constructor(source, options) {
    const [tag, known] = [cachedDataVersionTag(), moduleCode.get(options.identifier)];
    const cachedData = known?.tag === tag && known.source === source ? known.code : undefined;
    super(source, { ...options, cachedData });
    if (cachedData === undefined)
      moduleCode.set(options.identifier, { tag, source, code: this.createCachedData() });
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
  const [head, known] = [`(function (${parameters.join()}) {`, scripts.get(filename)];
  if (known?.head !== head || known.source !== source) {
    const script = new vm.Script(`${head}\n${source}\n})`, { filename, lineOffset: -1 });
    scripts.set(filename, { head, source, script });
  }
  return scripts.get(filename).script.runInContext(parsingContext);
};
