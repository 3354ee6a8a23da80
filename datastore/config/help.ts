/** The text of `edgestore help`, and the help of `edgestore serve`. */
import { wrapText } from '../base/text.ts';
import { optionGroups, type Option } from './option.ts';
import { options } from './options.ts';

/** The commands of `edgestore`. */
export const commands = {
  serve: 'Run a replica. This is the default command: it accepts the flags of etcd.',
  dev: 'Run a cluster of three replicas on this machine, to try EdgeStore.',
  status: 'Show the state of replicas.',
  ui: 'Show replicas, alarms, conflicts and the fleet in a browser.',
  member: 'List, add, update, remove and evict members of the cluster.',
  group: 'Let the survivor of a quorum group go on without the others.',
  drain: 'Take a replica out of service without losing data.',
  conflicts: 'Show lost writes, and what needs a person after a reconnection.',
  check: 'Test a cluster: write at each replica and read at all others.',
  import: 'Copy etcd, kine (the SQLite of K3s) or EdgeStore into a running EdgeStore.',
  export: 'Write all keys into a new SQLite database of kine, for the way back to it.',
  snapshot: 'Create, check and restore backups, in the format of etcd.',
  backup: 'Keep backups in a directory or in S3, and restore them.',
  site: 'Set up a replica and a Kubernetes control plane on this machine, and check them.',
  fleet: 'Show and edit many sites, each a cluster of its own, at one hub.',
  manifest: 'Print the manifest of a static pod that runs a replica.',
  version: 'Print the versions.',
  help: 'Print this help, or that of a command.',
};

/** Options of etcd that do nothing here: the help lists only their names, flags.md also the reasons. */
export const isCompatibility = (group: Option['group']): boolean => group.includes('etcd');

function optionHelp({ name, type, default: value, help }: Option): string {
  const shown = type.syntax === 'boolean' && value === 'false' ? '' : ` '${value}'`;
  return `  --${name}${shown}\n${wrapText(help, 96, '    ')}`;
}

/** The text of `edgestore help`. */
export function overviewText(): string {
  return `EdgeStore is a datastore with the etcd v3 API. Each replica serves reads and
writes on its own, and the replicas converge.

Usage:
  edgestore [COMMAND] [flags]

Commands:
${Object.entries(commands)
  .map(([name, help]) => `  ${name.padEnd(10)} ${help}`)
  .join('\n')}

"edgestore help COMMAND" describes a command and its flags.`;
}

/** As with etcd, `edgestore --help` lists the flags of a replica. */
export function helpText(): string {
  const sections = optionGroups.map((group) => {
    const members = options.filter((option) => option.group === group);
    const text = isCompatibility(group)
      ? wrapText(members.map(({ name }) => `--${name}`).join(' '), 98, '  ')
      : members.map(optionHelp).join('\n');
    return `${group}:\n${text}`;
  });
  return `Usage: edgestore [serve] [flags]

Runs a replica. Each flag can also be set by an environment variable:
ETCD_SOME_FLAG or EDGESTORE_SOME_FLAG for --some-flag.

${sections.join('\n\n')}

"edgestore help" lists the other commands.`;
}
