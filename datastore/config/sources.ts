/** Options from flags and from the environment. */
import { isLegacyName, legacyFlags } from './compatibility.ts';
import { ConfigError } from './errors.ts';
import { nothingGiven, type GivenOptions } from './given.ts';
import { environmentName } from './option.ts';
import { findOption, options } from './options.ts';
import { didYouMean } from './suggest.ts';

const names = options.map(({ name }) => name);

/**
 * Reads flags like Go's flag package: one dash or two, `--flag value` or `--flag=value`; booleans take a
 * value only with `=`; if a flag is repeated, the last one counts. @throws ConfigError
 */
export function fromFlags(args: readonly string[]): GivenOptions {
  const result = nothingGiven();
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] ?? '';
    if (arg === '--' && i === args.length - 1) break;
    const match = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(arg);
    if (match === null) throw new ConfigError(`"${arg}" is not a valid flag`);
    const name = match[1] ?? '';
    let value = match[2];
    const option = findOption(name === 'h' ? 'help' : name);
    if (option === undefined && !isLegacyName(name)) {
      const hint = didYouMean(name.replace(/^experimental-/, ''), names, '--');
      // Experimental flags come and go between the releases of etcd.
      if (name.startsWith('experimental-'))
        result.warnings.push(`the unknown flag --${name} is ignored${hint}`);
      else throw new ConfigError(`flag provided but not defined: --${name}${hint}`);
    }
    if (value === undefined && option !== undefined && option.type.syntax !== 'boolean') {
      value = args[++i];
      if (value === undefined) throw new ConfigError(`flag needs an argument: --${name}`);
    }
    // Whether a flag that etcd has removed took a value is not known: skip an argument that looks like one.
    if (option === undefined && value === undefined && args[i + 1]?.startsWith('-') === false)
      value = args[++i];
    if (option === undefined) result.ignored.set(name, value ?? 'true');
    else result.values.set(option.name, value ?? 'true');
  }
  return result;
}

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
  const read = (variable: string): string | undefined => {
    known.add(variable);
    return environment[variable] || undefined;
  };
  for (const name of names) {
    const former = read(environmentName('ETCD', `experimental-${name}`));
    if (former !== undefined) result.values.set(name, former);
    for (const prefix of ['ETCD', 'EDGESTORE'] as const) {
      const variable = environmentName(prefix, name);
      const value = read(variable);
      if (value === undefined || name === 'version' || name === 'help') continue;
      if (flags.has(name)) {
        throw new ConfigError(
          `environment variable ${variable} is shadowed by the flag --${name}: unset one of them`,
        );
      }
      result.values.set(name, value);
    }
  }
  for (const name of legacyFlags) {
    const value = read(environmentName('ETCD', name));
    if (value !== undefined) result.ignored.set(name, value);
  }
  for (const variable of Object.keys(environment)) {
    const [, prefix, rest] = /^(ETCD_|EDGESTORE_)(.*)$/s.exec(variable) ?? [];
    if (rest === undefined || known.has(variable) || SERVICE_LINK.test(variable)) continue;
    const candidates = names.map((name) => environmentName('ETCD', name).slice('ETCD_'.length));
    const hint = didYouMean(rest.toUpperCase(), candidates, prefix);
    // Tools use our prefix, too (EDGESTORE_TOOLS): warn only if the name resembles an option.
    if (prefix === 'ETCD_' || hint !== '')
      result.warnings.push(`unrecognized environment variable ${variable}${hint}`);
  }
  return result;
}
