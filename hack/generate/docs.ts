/** Pages in docs/ that are made from the tables and help texts of the programs. */
import { backupUsage } from '../../datastore/cli/backup.ts';
import { checkUsage } from '../../datastore/cli/check.ts';
import { conflictsUsage } from '../../datastore/cli/conflicts.ts';
import { devUsage } from '../../datastore/cli/dev.ts';
import { drainUsage } from '../../datastore/cli/drain.ts';
import { exportUsage } from '../../datastore/cli/export.ts';
import { fleetUsage } from '../../datastore/cli/fleet/flags.ts';
import { groupUsage } from '../../datastore/cli/group.ts';
import { importUsage } from '../../datastore/cli/import.ts';
import { manifestUsage } from '../../datastore/cli/manifest.ts';
import { memberUsage } from '../../datastore/cli/member.ts';
import { siteUsage } from '../../datastore/cli/site.ts';
import { snapshotUsage } from '../../datastore/cli/snapshot.ts';
import { statusUsage } from '../../datastore/cli/status.ts';
import { uiUsage } from '../../datastore/cli/ui.ts';
import { mergingMarkdown } from './merging.ts';
import { alarmsMarkdown } from './reference/alarms.ts';
import { commandsMarkdown } from './reference/commands.ts';
import { flagsMarkdown } from './reference/flags.ts';
import { metricsMarkdown } from './reference/metrics.ts';

/** The help of each command. */
export const commandUsages = {
  dev: devUsage,
  status: statusUsage,
  ui: uiUsage,
  check: checkUsage,
  member: memberUsage,
  group: groupUsage,
  drain: drainUsage,
  conflicts: conflictsUsage,
  snapshot: snapshotUsage,
  backup: backupUsage,
  import: importUsage,
  export: exportUsage,
  site: siteUsage,
  fleet: fleetUsage,
  manifest: manifestUsage,
};

/** Path → contents. */
export function docs(): Map<string, string> {
  return new Map([
    ['docs/reference/metrics.md', metricsMarkdown()],
    ['docs/merging.md', mergingMarkdown()],
    ['docs/reference/flags.md', flagsMarkdown()],
    ['docs/reference/commands.md', commandsMarkdown(commandUsages)],
    ['docs/reference/alarms.md', alarmsMarkdown()],
  ]);
}
