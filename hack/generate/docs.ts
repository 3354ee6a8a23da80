/** Pages in docs/ that are made from the tables and help texts of the programs. */
import { backupUsage } from '../../datastore/admin/backup.ts';
import { checkUsage } from '../../datastore/admin/check.ts';
import { conflictsUsage } from '../../datastore/admin/conflicts.ts';
import { devUsage } from '../../datastore/admin/dev.ts';
import { drainUsage } from '../../datastore/admin/drain.ts';
import { fleetUsage } from '../../datastore/admin/fleet/flags.ts';
import { importUsage } from '../../datastore/admin/import.ts';
import { manifestUsage } from '../../datastore/admin/manifest.ts';
import { memberUsage } from '../../datastore/admin/member.ts';
import { siteUsage } from '../../datastore/admin/site.ts';
import { snapshotUsage } from '../../datastore/admin/snapshot.ts';
import { statusUsage } from '../../datastore/admin/status.ts';
import { flagsMarkdown } from '../../datastore/config/help.ts';
import { metricsMarkdown } from '../../datastore/telemetry/markdown.ts';
import { operatorOptions } from '../../operator/options.ts';
import { mergingMarkdown } from './merging.ts';

/** The help of each command. */
export const commandUsages = {
  dev: devUsage,
  status: statusUsage,
  check: checkUsage,
  member: memberUsage,
  drain: drainUsage,
  conflicts: conflictsUsage,
  snapshot: snapshotUsage,
  backup: backupUsage,
  import: importUsage,
  site: siteUsage,
  fleet: fleetUsage,
  manifest: manifestUsage,
};

/** A flag that so many commands describe alike is described only once. */
const COMMON_COMMANDS_MIN = 3;

/** The flags at the end of a help text, each with all its lines. */
const flagsOf = (usage: string): string[] => usage.split('Flags:\n')[1]!.split(/\n(?= {2}-\w,| {6}--)/);
const oneLine = (flag: string): string => flag.trim().replace(/\s+/g, ' ');
const nameOf = (flag: string): string => /--[\w-]+/.exec(flag)![0];

function commandsMarkdown(): string {
  const uses = Map.groupBy(Object.values(commandUsages).flatMap(flagsOf), oneLine);
  const isCommon = (flag: string): boolean => uses.get(oneLine(flag))!.length >= COMMON_COMMANDS_MIN;
  const common = [...uses.values()].flatMap(([flag = '']) => {
    const [, left, help] = /^\s*(.*?) {2,}(.*)$/s.exec(flag)!;
    return isCommon(flag) ? [`- \`${left}\`: ${oneLine(help!)}`] : [];
  });
  const commands = Object.entries(commandUsages).map(([name, usage]) => {
    const names = flagsOf(usage)
      .map(nameOf)
      .filter((flag) => flag !== '--help');
    const [description] = usage.split('\nFlags:\n');
    const flags = names.map((flag) => `\`${flag}\``).join(', ');
    return `## edgestore ${name}\n\n\`\`\`text\n${description}\`\`\`\n\nFlags: ${flags}\n`;
  });
  const operatorFlags = operatorOptions.map(({ name }) => `\`--${name}\``);
  return `<!-- Generated from the help of the commands by npm run generate. Do not edit. -->
# Commands

\`edgestore serve\` runs a replica, and has [its own flags](flags.md). Most other commands talk to running
replicas. \`edgestore COMMAND --help\` describes the flags of each. These are common to several:

${common.join('\n')}

${commands.join('\n')}
## edgestore-operator

The [chart](../../charts/edgestore/README.md) sets these flags, which take precedence over variables such as
\`EDGESTORE_OPERATOR_LOG_LEVEL\`. \`--help\` describes them.

Flags: ${operatorFlags.join(', ')}
`;
}

/** Path → contents. */
export function docs(): Map<string, string> {
  return new Map([
    ['docs/reference/metrics.md', metricsMarkdown()],
    ['docs/merging.md', mergingMarkdown()],
    ['docs/reference/flags.md', flagsMarkdown()],
    ['docs/reference/commands.md', commandsMarkdown()],
  ]);
}
