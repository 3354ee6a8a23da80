/** docs/reference/commands.md. */
import { flagRows, usage, usageOfSubcommand, type CommandUsage } from '../../../datastore/cli/flags.ts';
import { adminTokenFlag, endpointsFlags } from '../../../datastore/cli/target.ts';
import { commands } from '../../../datastore/config/help.ts';
import { operatorOptions } from '../../../operator/options.ts';
import { code, page, prose, table } from './markdown.ts';

/** Most commands have these flags, so they are described once. */
const connectionRows = flagRows(usage('', [], { ...endpointsFlags, ...adminTokenFlag }));

const block = (text: string): string => `\`\`\`text\n${text}\n\`\`\``;

const flagCells = ([flag, help]: readonly [string, string]): string[] => [code(flag.trim()), prose(help)];

function flagTables(command: CommandUsage): string[] {
  const { own = [], common = [] } = Object.groupBy(
    flagRows(command).filter(([flag]) => !flag.endsWith('--help')),
    ([, help]) => (connectionRows.some(([, other]) => other === help) ? 'common' : 'own'),
  );
  const rows = own.map(flagCells);
  const names = common.map(([flag]) => code(flag.trim().split(' ')[0]!));
  if (names.length > 0) rows.push([names.join(', '), 'See [connection flags](#connection-flags).']);
  return rows.length === 0 ? [] : [table(['Flag', 'Description'], rows)];
}

function section(heading: string, command: CommandUsage): string[] {
  const subsections = [...command.subcommands.keys()].flatMap((name) =>
    section(`#${heading} ${name}`, usageOfSubcommand(command, name)),
  );
  return [
    heading,
    block(command.synopsis),
    ...command.description.map((part) => (part.startsWith('  ') ? block(part) : prose(part))),
    ...(subsections.length === 0 ? flagTables(command) : subsections),
  ];
}

export function commandsMarkdown(usages: Readonly<Record<string, CommandUsage>>): string {
  const index = Object.entries(commands).map(([name, summary]) => [
    name in usages ? `[${code(name)}](#edgestore-${name})` : code(name),
    prose(summary),
  ]);
  return page('Commands', 'the help of the commands', [
    '`edgestore help COMMAND` prints the same descriptions. `edgestore serve` has [its own page](flags.md).',
    table(['Command', 'Purpose'], index),
    '## Connection flags',
    'Commands that talk to running replicas take these flags, or the environment variables of etcdctl.',
    table(['Flag', 'Description'], connectionRows.map(flagCells)),
    ...Object.entries(usages).flatMap(([name, command]) => section(`## edgestore ${name}`, command)),
    '## edgestore-operator',
    `The [chart](../../charts/edgestore/README.md) sets these flags, which take precedence over variables such as
\`EDGESTORE_OPERATOR_LOG_LEVEL\`.`,
    table(
      ['Flag', 'Default', 'Description'],
      operatorOptions.map(({ name, default: value, help }) => [code(`--${name}`), code(value), prose(help)]),
    ),
  ]);
}
