/** Connects the rules of the heal to the rest of the store. */
import { rethrowBug } from '../base/assert.ts';
import type { HealerPorts } from '../heal/healer.ts';
import type { HealReport } from '../heal/report.ts';
import type { Clock } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import type { Membership } from '../replication/membership/membership.ts';
import type { Replica } from '../replication/replica.ts';
import { Space, type LogId } from '../replication/types.ts';
import type { Entries } from './entries.ts';
import type { GroupSettings } from './group-settings.ts';
import type { MemberInfo } from './members.ts';
import type { PublishedVoters } from './published-voters.ts';
import type { SharedHistory } from './shared-history.ts';
import type { StoreOptions } from './types.ts';
import { commitAs, mayWrite } from './write-door.ts';

export interface HealerNeighbours {
  readonly replica: Replica;
  readonly keyspace: Keyspace;
  readonly history: SharedHistory;
  readonly entries: Entries;
  readonly groupSettings: GroupSettings;
  readonly publishedVoters: PublishedVoters;
  readonly membership: Membership;
  readonly self: MemberInfo;
  readonly report: HealReport;
}

/** @returns null if the store does not merge objects */
export function healerPorts(
  {
    replica,
    keyspace,
    history,
    entries,
    groupSettings,
    publishedVoters,
    membership,
    self,
    report,
  }: HealerNeighbours,
  { merging, group: ownGroup, awayMs = () => 0 }: StoreOptions,
  clock: Clock,
  log: Logger,
): HealerPorts | null {
  if (merging === undefined || merging === null) return null;
  const logOf = (slot: number): LogId | null =>
    membership.configuration.members.find((member) => member.slot === slot)?.log ?? null;
  return {
    clock,
    log,
    keyspace,
    prefix: merging.prefix,
    slot: self.slot,
    isOwn: (slot) => slot === self.slot || (replica.mode.isFollowing && history.isInGroup(slot)),
    isGrouped: () => history.state !== null,
    isInGroup: (slot) => history.isInGroup(slot),
    sharesQuorum: (slot) =>
      entries.isUsed && (history.isInGroup(slot) || groupSettings.groupOf(slot) === ownGroup),
    quorumGroupOf(slot) {
      const group = groupSettings.groupOf(slot);
      const voters = group === null || group === ownGroup ? [] : publishedVoters.of(group);
      if (voters.length === 0) return null;
      const slots = membership.configuration.members.map((member) => member.slot);
      return { voters, members: slots.filter((one) => groupSettings.groupOf(one) === group) };
    },
    peers: () => membership.configuration.members.flatMap(({ slot }) => (slot === self.slot ? [] : slot)),
    logOf,
    holds(slot, { log: written, lamport }) {
      const own = logOf(slot);
      if (own === null || replica.logs.retired.has(written)) return true;
      return (replica.stability.reportOf(own)?.held.get(written)?.lamport ?? 0) >= lamport;
    },
    lacksWritesOf(slot, reporter) {
      const [own, reporting] = [logOf(slot), logOf(reporter)];
      if (own === null || reporting === null) return false;
      const reported = replica.stability.reportOf(reporting)?.held.get(own)?.clock ?? 0;
      return reported > (replica.durable.vector.get(own)?.clock ?? 0);
    },
    awayMs,
    betweenChanges: (run) => replica.writeQueue.enqueue(run).catch(rethrowBug),
    mayWrite: () => mayWrite('heal', replica),
    onModeChange: (listener) => void replica.mode.onChange(listener),
    put(key, value, lease) {
      commitAs('heal', replica, [{ space: Space.client, key, value, lease }]).durable.catch(rethrowBug);
    },
    takenBack: (key, what, byPerson) => report.takenBack({ key, what, byPerson }),
    podEnded: (key, why) => report.endedPods.add(key, why),
    needsPerson: (key, what, cure) => report.needsPerson({ key, what, cure }),
  };
}
