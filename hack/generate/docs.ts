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
import { uiUsage } from '../../datastore/admin/ui.ts';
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
  drain: drainUsage,
  conflicts: conflictsUsage,
  snapshot: snapshotUsage,
  backup: backupUsage,
  import: importUsage,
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
