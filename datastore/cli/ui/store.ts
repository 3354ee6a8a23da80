/** The overview of a store whose replicas the command can reach. */
import type { GroupStatus, SplitStatus } from '../../group/status.ts';
import { fetchPage } from '../client.ts';
import { splitTable } from '../splits.ts';
import { requestAdmin, type AdminTarget } from '../target.ts';
import { ConflictReader } from './conflicts.ts';
import { HubReader } from './hub.ts';
import type { ConflictsView, LinkView } from './overview.ts';
import { Recent } from './recent.ts';
import { replicasAndAlarms, type ReplicaReport } from './replicas.ts';
import type { OverviewSource } from './server.ts';

/** A replica can list thousands. */
const CONFLICTS_KEEP_MS = 2_500;

/** Of GET /admin/status. Optional fields are missing from older replicas. */
interface StatusBody {
  readonly name: string;
  readonly version: string;
  readonly why: string | null;
  readonly peers: readonly (Omit<LinkView, 'peer'> & { readonly name: string })[];
  readonly alarms?: readonly string[];
  readonly problems?: readonly string[];
  readonly group?: GroupStatus | null;
  readonly splits?: readonly SplitStatus[];
}

/** Null if the replica is ready. One that still serves is not, if its disk is full or damaged, for example. */
async function failedProbeOf({ endpoint, credentials, timeoutMs }: AdminTarget): Promise<string | null> {
  const { status, body } = await fetchPage(endpoint, credentials, '/readyz', timeoutMs);
  return status === 200 ? null : (/^\[-\](.*)$/m.exec(body)?.[1] ?? `HTTP ${status}`);
}

/** @param last the report before, so that a replica that has stopped keeps its name and its place */
async function reportOf(target: AdminTarget, last: ReplicaReport | undefined): Promise<ReplicaReport> {
  try {
    const { name, version, why, peers, alarms, problems, group, splits } = await requestAdmin<StatusBody>(
      target,
      'GET',
      '/admin/status',
    );
    const reason = why ?? (await failedProbeOf(target));
    return {
      name,
      version,
      state: reason === null ? 'ready' : 'not ready',
      reason: reason ?? undefined,
      group: group?.name,
      groupStatus: group,
      isPrimary: group?.role === 'primary',
      links: peers.map(({ name: peer, connected, lagSeconds }) => ({ peer, connected, lagSeconds })),
      alarms,
      problems,
      splits,
    };
  } catch (error) {
    const name = last?.name ?? target.endpoint.address;
    return { name, group: last?.group, state: 'unknown', reason: (error as Error).message, links: [] };
  }
}

/** @param prefix of the keys of Kubernetes, if the store turns out to be a hub */
export function storeOverview(targets: readonly AdminTarget[], prefix = '/registry/'): OverviewSource {
  const conflictReader = new ConflictReader();
  const recentConflicts = new Recent<ConflictsView>(CONFLICTS_KEEP_MS);
  const hubReader = new HubReader(targets, prefix);
  let reports: readonly ReplicaReport[] = [];
  return async (site) => {
    const [latest, conflicts, { fleet, lost, notes }] = await Promise.all([
      Promise.all(targets.map((target, i) => reportOf(target, reports[i]))),
      recentConflicts.get('', () => conflictReader.read(targets)),
      hubReader.read(site),
    ]);
    reports = latest;
    return {
      title: targets.map(({ endpoint }) => endpoint.address).join(', '),
      ...replicasAndAlarms(reports),
      splits: splitTable(reports.flatMap(({ splits = [] }) => splits)),
      conflicts: { ...conflicts, lost: [...lost, ...conflicts.lost], notes: [...notes, ...conflicts.notes] },
      fleet,
    };
  };
}
