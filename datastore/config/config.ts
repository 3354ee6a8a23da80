/** Loads the configuration of a process from its flags, the environment or a config file. */
import { applyLegacyOptions, ignoredOptions } from './compatibility.ts';
import { fromFile } from './config-file.ts';
import { ConfigError } from './errors.ts';
import type { GivenOptions } from './given.ts';
import { parseBool } from './go-syntax.ts';
import { environmentName } from './option.ts';
import { fromEnvironment, fromFlags } from './sources.ts';
import { settingsFrom, type Settings, type SettingsContext } from './settings.ts';

export interface StartConfiguration {
  readonly settings: Settings;
  /** The options that were given, by name, as text. */
  readonly given: ReadonlyMap<string, string>;
  /** Given options that have no effect, with their values; null for those that etcd has removed. */
  readonly withoutEffect: Readonly<Record<string, string | number | null>>;
  /** To be logged once logging works. */
  readonly warnings: readonly string[];
  /** Path of the config file, if there is one. */
  readonly configFile: string | undefined;
}

export type Command =
  | { readonly type: 'help' }
  | { readonly type: 'version' }
  | ({ readonly type: 'serve' } & StartConfiguration);

/**
 * Interprets a command line. As in etcd, a config file replaces flags and environment altogether.
 * @param readText reads a text file
 * @param defaultHost see `SettingsContext`
 * @throws ConfigError
 */
export function configure(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  readText: (path: string) => string,
  defaultHost?: () => string | undefined,
): Command {
  const flags = fromFlags(args);
  if (flags.values.has('help')) return { type: 'help' };
  if (parseBool(flags.values.get('version') ?? '') === true) return { type: 'version' };
  const configFile =
    flags.values.get('config-file') ||
    environment[environmentName('EDGESTORE', 'config-file')] ||
    environment[environmentName('ETCD', 'config-file')] ||
    undefined;

  const given =
    configFile === undefined
      ? fromEnvironment(environment, flags.values)
      : fromFile(contents(configFile, readText));
  if (configFile === undefined) {
    for (const [name, value] of flags.values) given.values.set(name, value);
    for (const [name, value] of flags.ignored) given.ignored.set(name, value);
    given.warnings.push(...flags.warnings);
  } else {
    const lost = [...flags.values.keys()].filter((name) => name !== 'config-file');
    if (lost.length > 0)
      given.warnings.push(`flags are ignored beside a config file, as in etcd: --${lost.join(', --')}`);
  }
  applyLegacyOptions(given);
  return {
    type: 'serve',
    settings: checked(given, { fromFile: configFile !== undefined, defaultHost }),
    given: given.values,
    withoutEffect: withoutEffect(given),
    warnings: given.warnings,
    configFile,
  };
}

/** A mistyped key that was ignored may be the cause of an error, so the error repeats the suggestions. */
function checked({ values, warnings }: GivenOptions, context: SettingsContext): Settings {
  try {
    return settingsFrom(values, { ...context, warn: (warning) => warnings.push(warning) });
  } catch (error) {
    const hints = warnings.filter((warning) => warning.includes('(did you mean '));
    if (!(error instanceof ConfigError) || hints.length === 0) throw error;
    throw new ConfigError(`${error.message}. Also: ${hints.join('; ')}`);
  }
}

function withoutEffect({ values, ignored }: GivenOptions): StartConfiguration['withoutEffect'] {
  const options: Record<string, string | number | null> = {};
  for (const { name, type } of ignoredOptions) {
    const text = values.get(name);
    if (text !== undefined) options[name] = type.syntax === 'integer' ? Number(type.parse(text, name)) : text;
  }
  for (const name of ignored.keys()) options[name] = null;
  return options;
}

function contents(path: string, readText: (path: string) => string): string {
  try {
    return readText(path);
  } catch (error) {
    throw new ConfigError(`--config-file ${path} cannot be read: ${(error as Error).message}`);
  }
}
