/** All options together, and the values that they have for one process. */
import { ignoredOptions, unsupportedOptions } from './compatibility.ts';
import { edgestoreOptions } from './edgestore-options.ts';
import { ConfigError } from './errors.ts';
import { etcdOptions } from './etcd-options.ts';
import { grouped, type Option } from './option.ts';
import { boolean, text, type NamedPath, type Warn } from './value-types.ts';

/** Options whose value is a field of `Settings`. */
const settingsOptions = { ...etcdOptions, ...edgestoreOptions };

/** Options that config.ts handles before it reads the others. */
const commandOptions = grouped('General', {
  configFile: {
    name: 'config-file',
    type: text,
    default: '',
    help: `
      Path to a configuration file (YAML or JSON) with the same options. All other flags and environment
      variables are then ignored.`,
  },
  version: { name: 'version', type: boolean, default: 'false', help: 'Print the versions and exit.' },
  help: { name: 'help', type: boolean, default: 'false', help: 'Print this help and exit.' },
});

export const options: readonly Option[] = [
  ...Object.values(settingsOptions),
  ...Object.values(commandOptions),
  ...ignoredOptions,
  ...unsupportedOptions,
];

const byName: ReadonlyMap<string, Option> = new Map(options.map((option) => [option.name, option]));

/** The option of that name. As in etcd, `experimental-X` is an older name of X. */
export function findOption(name: string): Option | undefined {
  return byName.get(name) ?? byName.get(name.replace(/^experimental-/, ''));
}

/** The paths that the given options name, by option. Options without effect name none. @throws ConfigError */
export function namedPaths(given: ReadonlyMap<string, string>): (NamedPath & { readonly option: string })[] {
  return Object.values<Option>(settingsOptions).flatMap(({ name, type, default: value }) =>
    (type.paths?.(type.parse(given.get(name) ?? value, name)) ?? [])
      .filter(({ path }) => path !== '')
      .map((named) => ({ ...named, option: name })),
  );
}

type Table = typeof settingsOptions;
/** The value of each option, given or default. */
export type OptionValues = {
  readonly [Field in keyof Table]: ReturnType<Table[Field]['type']['parse']>;
};

function valueOf(
  { name, type, default: usual }: Option,
  given: ReadonlyMap<string, string>,
  warn?: Warn,
): unknown {
  const text = given.get(name) ?? usual;
  return type.parse(text === '' && type.emptyIsDefault === true ? usual : text, name, warn);
}

/**
 * Parses the values that were given, by option name, and the defaults of the others. A malformed value is an
 * error even if the option has no effect, because it is a mistake in the script. @throws ConfigError
 */
export function parseOptions(given: ReadonlyMap<string, string>, warn?: Warn): OptionValues {
  const values = new Map(options.map((option) => [option.name, valueOf(option, given, warn)]));
  for (const { name, type, default: value, help } of unsupportedOptions) {
    const text = given.get(name) ?? value;
    const requested = type.syntax === 'boolean' ? values.get(name) : text !== '' && text !== value;
    if (requested === true) throw new ConfigError(`--${name} is not supported. ${help}`);
  }
  return Object.fromEntries(
    Object.entries(settingsOptions).map(([field, { name }]) => [field, values.get(name)]),
  ) as OptionValues;
}
