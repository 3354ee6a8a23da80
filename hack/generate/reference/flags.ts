/** docs/reference/flags.md. */
import { isCompatibility } from '../../../datastore/config/help.ts';
import { optionGroups, type Option, type OptionGroup } from '../../../datastore/config/option.ts';
import { options } from '../../../datastore/config/options.ts';
import { code, page, prose, table } from './markdown.ts';

const flagOf = ({ name }: Option): string => code(`--${name}`);

const descriptionOf = ({ help, file }: Option): string =>
  prose(help) + (file === undefined ? '' : ` In a config file: ${code(`${file.section}.${file.key}`)}.`);

function tableOf(group: OptionGroup): string {
  const members = options.filter((option) => option.group === group);
  if (isCompatibility(group))
    return table(
      ['Flags', 'Reason'],
      [...Map.groupBy(members, descriptionOf)].map(([reason, same]) => [same.map(flagOf).join(', '), reason]),
    );
  return table(
    ['Flag', 'Default', 'Description'],
    members.map((option) => [flagOf(option), code(option.default), descriptionOf(option)]),
  );
}

export const flagsMarkdown = (): string =>
  page('Flags', 'the tables of options in datastore/config/', [
    `\`edgestore serve\` accepts the flags of etcd and some of its own. Durations are written as in Go: \`1h30m\`.
[Starting like etcd](../operations/starting-like-etcd.md) lists what differs from etcd.`,
    `Each flag can also be set by an environment variable. For \`--data-dir\`, that is \`ETCD_DATA_DIR\` or
\`EDGESTORE_DATA_DIR\`, which takes precedence. Setting both a flag and its variable is an error. In a
\`--config-file\`, the key is the name of the flag (\`data-dir\`), unless the table names another.`,
    ...optionGroups.flatMap((group) => [`## ${group}`, tableOf(group)]),
  ]);
