/** The text of `edgestore help`, and docs/operations/flags.md. */
import { wrapText } from '../base/text.ts';
import { edgestoreOptions } from './edgestore-options.ts';
import { environmentName, optionGroups } from './option.ts';
import type { Option } from './option.ts';
import { options } from './options.ts';

/** The commands of `edgestore`. */
export const commands = {
  serve: 'Run a replica. This is the default command: it accepts the flags of etcd.',
  dev: 'Run a cluster of three replicas on this machine, to try EdgeStore.',
  status: 'Show the state of replicas.',
  member: 'List, add, update, remove and evict members of the cluster.',
  drain: 'Take a replica out of service without losing data.',
  conflicts: 'Show lost writes, and what needs a person after a reconnection.',
  check: 'Test a cluster: write at each replica and read at all others.',
  import: 'Copy a running etcd or EdgeStore into a running EdgeStore.',
  snapshot: 'Create, check and restore backups, in the format of etcd.',
  backup: 'Keep backups in a directory or in S3, and restore them.',
  site: 'Set up a replica and a Kubernetes control plane on this machine, and check them.',
  fleet: 'Show and edit many sites, each a cluster of its own, at one hub.',
  manifest: 'Print the manifest of a static pod that runs a replica.',
  version: 'Print the versions.',
  help: 'Print this help, or that of a command.',
};

/** Options of etcd that do nothing here: the help lists only their names, flags.md also the reasons. */
const isCompatibility = (group: Option['group']): boolean => group.includes('etcd');

function optionHelp({ name, type, default: value, help }: Option): string {
  const shown = type.syntax === 'boolean' && value === 'false' ? '' : ` '${value}'`;
  return `  --${name}${shown}\n${wrapText(help, 96, '    ')}`;
}

export function helpText(): string {
  const sections = optionGroups.map((group) => {
    const members = options.filter((option) => option.group === group);
    const text = isCompatibility(group)
      ? wrapText(members.map(({ name }) => `--${name}`).join(' '), 98, '  ')
      : members.map(optionHelp).join('\n');
    return `${group}:\n${text}`;
  });
  return `EdgeStore is a datastore with the etcd v3 API. Each replica serves reads and
writes on its own, and the replicas converge.

Usage:
  edgestore [COMMAND] [flags]

Commands:
${Object.entries(commands)
  .map(([name, help]) => `  ${name.padEnd(10)} ${help}`)
  .join('\n')}

"edgestore help COMMAND" describes a command. The flags of "edgestore serve" follow. Each can also be
set by an environment variable: ETCD_SOME_FLAG or EDGESTORE_SOME_FLAG for --some-flag.

${sections.join('\n\n')}
`;
}

const cell = (text: string): string => text.replaceAll('|', '\\|');
const ownNames = new Set(Object.values(edgestoreOptions).map(({ name }) => name));

function tableRow({ name, default: value, help, file }: Option): string {
  const variable = environmentName(ownNames.has(name) ? 'EDGESTORE' : 'ETCD', name);
  const key = file === undefined ? name : `${file.section}: ${file.key}`;
  const shownDefault = value === '' ? '' : `\`${value}\``;
  return `| \`--${name}\` | ${shownDefault} | \`${variable}\` | \`${key}\` | ${cell(help)} |`;
}

export function flagsMarkdown(): string {
  const tables = optionGroups.map((group) => {
    const rows = options.filter((option) => option.group === group).map(tableRow);
    return `## ${group}

| flag | default | environment | config file | description |
|---|---|---|---|---|
${rows.join('\n')}
`;
  });
  return `<!-- Generated from the tables of options in datastore/config/ by npm run generate. Do not edit. -->
# Flags

\`edgestore serve\` accepts the flags of etcd and some of its own. An option can be set in three ways:

- by a flag, with one dash or two; a boolean flag needs no value,
- by an environment variable, \`ETCD_…\` or \`EDGESTORE_…\`. The second takes precedence. As in etcd, a
  flag and a variable for the same option are an error,
- in a configuration file in etcd's format, named by \`--config-file\`. As in etcd, all flags and environment
  variables are then ignored.

Durations are written as in Go: \`10s\`, \`1h30m\`. [Starting like etcd](starting-like-etcd.md) lists what
differs.

${tables.join('\n')}`;
}
