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

const cell = (text: string): string => text.replaceAll('|', '\\|');

function commandsMarkdown(): string {
  const commands = Object.entries(commandUsages).map(
    ([name, usage]) => `## edgestore ${name}\n\n\`\`\`text\n${usage}\n\`\`\`\n`,
  );
  const operatorFlags = operatorOptions.map(
    ({ name, default: value, help }) =>
      `| \`--${name}\` | ${value === '' ? '' : `\`${cell(value)}\``} | ${cell(help)} |`,
  );
  return `<!-- Generated from the help of the commands by npm run generate. Do not edit. -->
# Commands

\`edgestore serve\` runs a replica; [flags.md](flags.md) describes its flags. Most other commands talk to
running replicas over their client port. Each prints this help with \`--help\`.

${commands.join('\n')}
## edgestore-operator

The operator for Kubernetes. Each flag can also be set by an environment variable,
\`EDGESTORE_OPERATOR_NAME_OF_FLAG\`; the flag takes precedence. The
[chart](../../charts/edgestore/README.md) sets these flags.

| flag | default | description |
|---|---|---|
${operatorFlags.join('\n')}
`;
}

/** Path → contents. */
export function docs(): Map<string, string> {
  return new Map([
    ['docs/metrics.md', metricsMarkdown()],
    ['docs/merging.md', mergingMarkdown()],
    ['docs/operations/flags.md', flagsMarkdown()],
    ['docs/operations/commands.md', commandsMarkdown()],
  ]);
}
