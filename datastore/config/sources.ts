/** The sources of options: flags, environment and config file. What the values mean is for settings.ts. */
import { loadAll } from 'js-yaml';
import { legacyNames } from './compatibility.ts';
import { ConfigError } from './errors.ts';
import { parseBool } from './go-syntax.ts';
import { environmentName } from './option.ts';
import type { Option } from './option.ts';
import { findOption, options } from './options.ts';
import { nearest } from './suggest.ts';

export interface GivenOptions {
  /** By option name, as they would be written on the command line. */
  readonly values: Map<string, string>;
  /** Names that etcd once had. */
  readonly ignored: Set<string>;
  /** To be logged once logging works. */
  readonly warnings: string[];
}

const nothingGiven = (): GivenOptions => ({ values: new Map(), ignored: new Set(), warnings: [] });

function unknown(problem: string, name: string, dashes: string): ConfigError {
  const suggestion = nearest(
    name,
    options.map((option) => option.name),
  );
  return new ConfigError(
    suggestion === undefined
      ? `${problem}: ${dashes}${name}`
      : `${problem}: ${dashes}${name} (did you mean ${dashes}${suggestion}?)`,
  );
}

/**
 * Reads flags like Go's flag package: one dash or two, `--flag value` or `--flag=value`; booleans take a
 * value only with `=`; if a flag is repeated, the last one counts. @throws ConfigError
 */
export function fromFlags(args: readonly string[]): GivenOptions {
  const result = nothingGiven();
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] ?? '';
    const match = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(arg);
    if (match === null) throw new ConfigError(`"${arg}" is not a valid flag`);
    const name = match[1] ?? '';
    let value = match[2];
    const option = findOption(name === 'h' ? 'help' : name);
    if (option === undefined && !legacyNames.has(name) && !name.startsWith('experimental-')) {
      throw unknown('flag provided but not defined', name, '--');
    }
    if (value === undefined && option !== undefined && option.type.syntax !== 'boolean') {
      value = args[++i];
      if (value === undefined) throw new ConfigError(`flag needs an argument: --${name}`);
    }
    // Whether a flag that etcd has removed took a value is not known: skip an argument that looks like one.
    if (option === undefined && value === undefined && args[i + 1]?.startsWith('-') === false) i++;
    if (option === undefined) result.ignored.add(name);
    else result.values.set(option.name, value ?? 'true');
  }
  return result;
}

const OWN_PREFIX = 'EDGESTORE_';
/** Variables that Kubernetes sets in pods for a Service with the name etcd or edgestore. */
const SERVICE_LINK = /^[A-Z0-9_]*_(SERVICE_HOST|SERVICE_PORT(_.*)?|PORT|PORT_\d+_(TCP|UDP)(_.*)?)$/;

/**
 * Reads ETCD_* and EDGESTORE_*, which takes precedence. As in etcd, an option that is given both as a
 * variable and as a flag is an error, because it is unclear which one is meant. @throws ConfigError
 */
export function fromEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
  flags: ReadonlyMap<string, string>,
): GivenOptions {
  const result = nothingGiven();
  const known = new Set<string>();
  for (const option of options) {
    for (const prefix of ['ETCD', 'EDGESTORE'] as const) {
      const variable = environmentName(prefix, option.name);
      known.add(variable);
      const value = environment[variable];
      if (value === undefined || value === '' || option.name === 'version' || option.name === 'help')
        continue;
      if (flags.has(option.name)) {
        throw new ConfigError(
          `environment variable ${variable} is shadowed by the flag --${option.name}: unset one of them`,
        );
      }
      result.values.set(option.name, value);
    }
  }
  for (const variable of Object.keys(environment)) {
    if (known.has(variable) || SERVICE_LINK.test(variable)) continue;
    const warning = `unrecognized environment variable ${variable}`;
    if (variable.startsWith('ETCD_')) result.warnings.push(warning);
    if (!variable.startsWith(OWN_PREFIX)) continue;
    // Tools use this prefix, too (EDGESTORE_TOOLS): warn only if the name resembles an option.
    const suggestion = nearest(
      variable.slice(OWN_PREFIX.length),
      options.map(({ name }) => environmentName('EDGESTORE', name).slice(OWN_PREFIX.length)),
    );
    if (suggestion !== undefined)
      result.warnings.push(`${warning} (did you mean ${OWN_PREFIX}${suggestion}?)`);
  }
  return result;
}

/** Converts a value of a config file to what it would be on the command line. */
function flagValue({ type: { syntax } }: Option, key: string, value: unknown): string {
  // Lists in lists could be a few lines with anchors, and gigabytes as text.
  if (Array.isArray(value) && syntax === 'list' && !value.some((item) => typeof item === 'object'))
    return value.join(',');
  if (syntax === 'boolean' && typeof value === 'string' && parseBool(value) === undefined)
    throw new ConfigError(`config file: ${key} must be true or false`);
  // etcd's config files have durations in nanoseconds.
  if (syntax === 'duration' && typeof value === 'number') return `${value}ns`;
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean')
    return String(value);
  throw new ConfigError(`config file: ${key} has a value of the wrong type`);
}

/** Reads etcd's config file, which is YAML or JSON. Unknown keys are errors. @throws ConfigError */
export function fromFile(text: string): GivenOptions {
  let document: unknown;
  try {
    // etcd's sample file closes a list at the indentation of its key. Go accepts that, and YAML 1.2 does not.
    document = loadAll(text.replace(/^ *[\]}]/gm, ' $&'))[0] ?? {};
  } catch (error) {
    throw new ConfigError(
      `config file: ${error instanceof Error ? (error.message.split('\n')[0] ?? '') : String(error)}`,
    );
  }
  if (typeof document !== 'object' || document === null || Array.isArray(document))
    throw new ConfigError('config file: not a map of options');
  const result = nothingGiven();
  const take = (option: Option | undefined, path: string, key: string, value: unknown): void => {
    if (option !== undefined) {
      if (value !== null) result.values.set(option.name, flagValue(option, path, value));
    } else if (legacyNames.has(key) || key.startsWith('experimental-')) result.ignored.add(path);
    else throw unknown('config file: unknown key', path, '');
  };
  const sections = new Set(options.flatMap(({ file }) => file?.section ?? []));
  const takeAll = (section: string, map: object): void => {
    for (const [key, value] of Object.entries(map) as [string, unknown][]) {
      const path = section === '' ? key : `${section}.${key}`;
      if (sections.has(path)) {
        if (typeof value !== 'object') throw new ConfigError(`config file: ${path} is not a map of options`);
        takeAll(path, value ?? {});
      } else if (section === '') take(findOption(key), path, key, value);
      else {
        const option = options.find(({ file }) => file?.section === section && file.key === key);
        take(option, path, key, value);
      }
    }
  };
  takeAll('', document);
  return result;
}
