import type { Auth } from '../kv/auth/auth.ts';
import type { AlarmName } from '../base/alarm-table.ts';
import type { Settings } from '../config/settings.ts';
import type { ReplicaLinkStatus } from '../fleet/link/replica-link.ts';
import { AUTH_VERSION } from '../replication/gossip/versions.ts';
import type { Host } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import type { DrainController } from './lifecycle/drain.ts';
import type { QuarantineKeeper } from './lifecycle/salvage/quarantine-keeper.ts';
import type { Replication } from './lifecycle/replication.ts';
import type { ServingState } from './lifecycle/serving.ts';
import type { Store } from '../store/store.ts';

/** The parts of a replica that its client API and its metrics use. */
export interface ReplicaParts {
  readonly settings: Settings;
  readonly host: Host;
  readonly log: Logger;
  readonly store: Store;
  readonly auth: Auth;
  readonly replication: Replication;
  readonly serving: ServingState;
  readonly drain: DrainController;
  readonly quarantine: QuarantineKeeper;
  readonly damage?: { readonly records: number; readonly problem: string | null };
  readonly ungrouped?: { readonly problem: string | null } | null;
  readonly fleet?: { readonly status: ReplicaLinkStatus | null };
}

/** Members of an earlier version, while authentication is enabled: they let every client do everything. */
const openMembers = ({ auth, replication }: Pick<ReplicaParts, 'auth' | 'replication'>): string[] =>
  auth.enabled ? replication.gossip.membersBelow(AUTH_VERSION) : [];

/** Names of all conditions at this replica that need an administrator's attention. */
export const alarmsOf = ({
  store,
  auth,
  replication,
  damage,
  ungrouped,
}: Pick<ReplicaParts, 'store' | 'auth' | 'replication' | 'damage' | 'ungrouped'>): AlarmName[] => [
  ...store.raisedAlarms,
  ...(damage?.problem == null ? [] : ['damagedRecords' as const]),
  ...(openMembers({ auth, replication }).length === 0 ? [] : ['uncheckedPermissions' as const]),
  ...(ungrouped?.problem == null ? [] : ['ungroupedReplicas' as const]),
  ...replication.alarms(),
];

/** Sentences about conditions that an administrator must mend. */
export const problemsOf = ({
  store,
  auth,
  replication,
  quarantine,
  damage,
  ungrouped,
}: Pick<
  ReplicaParts,
  'store' | 'auth' | 'replication' | 'quarantine' | 'damage' | 'ungrouped'
>): string[] => [
  ...store.problems,
  ...(damage?.problem == null ? [] : [damage.problem]),
  ...openMembers({ auth, replication }).map(
    (name) => `authentication is enabled, but the version of ${name} checks no permissions: update it`,
  ),
  ...(ungrouped?.problem == null ? [] : [ungrouped.problem]),
  ...replication.problems(),
  ...(quarantine.problem === null ? [] : [quarantine.problem]),
];
