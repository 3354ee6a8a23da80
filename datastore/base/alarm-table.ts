/** Every alarm that a replica can raise. `edgestore status` and docs/reference/alarms.md show these texts. */
import { oneLine } from './text.ts';

export interface AlarmAdvice {
  readonly meaning: string;
  readonly remedy: string;
  /** The page that says more, as a path from the root of the repository. */
  readonly runbook: string;
}

interface AlarmEntry extends AlarmAdvice {
  /** The alarm records an event, and so does not end with its cause. */
  readonly lastsUntilRestart?: true;
}

const alarmTable = {
  NOSPACE: {
    meaning: 'The disk or the quota is full, so the replica refuses writes that add data.',
    remedy: `
      Delete keys and compact, or enlarge the disk or the quota. If the quota was full, then run "etcdctl
      alarm disarm".`,
    runbook: 'docs/runbooks/DiskFull.md',
  },
  CORRUPT: {
    meaning: 'Records on the disk are damaged, or a client has set this alarm of etcd.',
    remedy: `
      If damagedRecords is raised too, follow its remedy, which ends both. Otherwise find out who has set the
      alarm and why, and then run "etcdctl alarm disarm".`,
    runbook: 'docs/runbooks/RecordsDamaged.md',
  },
  groupSplit: {
    meaning: `
      A member of this replica's merging group has crashed or is cut off. If it still runs, it may accept
      writes and grant locks by itself.`,
    remedy: 'Restore the network, or start or remove the member. Then check "edgestore conflicts".',
    runbook: 'docs/runbooks/GroupSplit.md',
  },
  noFailover: {
    meaning: `
      This replica's group has a witness, but the next fault would stop it: the witness cannot be used, or a
      voter is down or behind.`,
    remedy: 'Mend the cause that "edgestore status" names. Until then, do not stop a voter.',
    runbook: 'docs/runbooks/NoFailover.md',
  },
  groupSettings: {
    meaning: `
      The members of this replica's group differ in --without-quorum, --group-voters, --write-acks or
      --election-timeout. The group keeps its kind and its number of voters until all members agree. A merging
      group is only as safe as its member with the lowest --write-acks.`,
    remedy: 'Restart the members that "edgestore status" names with the values of the others.',
    runbook: 'docs/groups.md#starting-a-group',
  },
  ungroupedReplicas: {
    meaning: `
      Clients use near replicas as one etcd, although these are no group: several times within ten minutes,
      they have brought one replica the revisions of another, or lost a conditional write.`,
    remedy: `
      Give the replicas the same --group and --without-quorum=stop (on Kubernetes, set spec.group and
      spec.withoutQuorum), or connect all clients to one of them.`,
    runbook: 'docs/groups.md',
  },
  damagedRecords: {
    meaning: 'Records on the disk are damaged. Reads of their keys fail, and so do backups.',
    remedy: `
      Check the disk. Restart a member of a cluster with --recover-from-peers, or restore a single replica
      from a backup.`,
    runbook: 'docs/runbooks/RecordsDamaged.md',
  },
  keptDeletions: {
    meaning: `
      Deletions that are kept for a missing member use half of their memory. When they use all of it, new
      keys and leases are refused.`,
    remedy: 'Bring the member back, or run "edgestore member evict ID".',
    runbook: 'docs/runbooks/GCStalled.md',
  },
  'COUNTER-LOW': {
    meaning: 'Less than a quarter of all revisions is left.',
    remedy: 'Move the data to a new cluster before they are used up.',
    runbook: 'docs/limits.md',
  },
  lostCompareAndSwap: {
    meaning: `
      Within the last hour, a compare-and-swap of one key succeeded at two replicas, and one of the writes
      is lost.`,
    remedy: `
      Check the keys that "edgestore conflicts" lists, and connect all clients that compare and swap to the
      same replica.`,
    runbook: 'docs/runbooks/LostCompareAndSwap.md',
  },
  needsPerson: {
    meaning: 'During a partition, sites have made changes that no merge can reconcile.',
    remedy: 'Run "edgestore conflicts", which names each object and the commands that repair it.',
    runbook: 'docs/runbooks/ConflictNeedsPerson.md',
  },
  'MERGE-TABLES': {
    meaning: `
      Replicas merge concurrent writes by different rules, because their versions or their merge flags
      differ.`,
    remedy: 'Finish the upgrade, and start all replicas with the same --merge flags and policy file.',
    runbook: 'docs/merging.md',
  },
  'LOCAL-KEYS': {
    meaning: 'Replicas disagree about which keys are not replicated.',
    remedy: 'Start all replicas with the same --local-keys.',
    runbook: 'docs/reference/flags.md#replication',
  },
  memberAway: {
    meaning: 'A member has been away for three quarters of --evict-after, and will be evicted.',
    remedy: 'Find it with "edgestore member list". Bring it back, or remove it if it will never return.',
    runbook: 'docs/operations/membership.md#members-that-are-away',
  },
  'NO-MAJORITY': {
    meaning: 'A replica asks to join, but no majority of the members is in reach to admit it.',
    remedy: `
      Bring the other members back. Only if their disks are lost for good, run "edgestore member
      force-remove ID...".`,
    runbook: 'docs/operations/recovery.md#when-a-majority-is-lost',
  },
  'SPLIT-CLUSTER': {
    meaning: 'Two parts of the cluster have removed each other by force, and exchange no writes.',
    remedy: `
      In the part that you want to keep, run "edgestore member force-remove ID..." with the members of the
      other. They join again, with their writes.`,
    runbook: 'docs/operations/recovery.md#when-a-majority-is-lost',
  },
  unconfirmedMembers: {
    meaning: `
      A peer has sent a list of members that no majority confirms. Somebody has removed members by force, or
      a member is faulty.`,
    remedy: `
      Compare "edgestore member list" at all replicas. Stop those that were removed by force, or disconnect
      and remove the faulty member.`,
    runbook: 'docs/operations/recovery.md#when-a-majority-is-lost',
  },
  secondStore: {
    meaning: `
      This replica runs a store of its own, but other replicas list it as a member of theirs, or another store
      runs at the addresses that its flags name.`,
    remedy: `
      Save a backup of this store, and let the replica join the other with an empty data directory. To keep
      this store instead, stop the other.`,
    runbook: 'docs/operations/recovery.md#when-a-disk-is-lost-or-damaged',
  },
  unverifiedDisk: {
    meaning: `
      The replica has started while a member was away, so it cannot rule out that its disk is an old copy.
      It serves clients, but has no vote.`,
    remedy: 'Bring the other members back. The alarm ends when a majority has recorded the restart.',
    runbook: 'docs/operations/recovery.md#lost-disks-and-old-copies',
  },
  staleDisk: {
    meaning: `
      A peer holds newer writes of this replica than its own disk does, so the disk is an old copy.`,
    remedy: `
      Wait while the replica quarantines its data and joins again. Find out what has put the old copy there.`,
    runbook: 'docs/operations/recovery.md#lost-disks-and-old-copies',
    lastsUntilRestart: true,
  },
  unsalvagedWrites: {
    meaning: 'The replica could not take over the writes that only its quarantined data directory holds.',
    remedy: 'Keep that directory, correct the error in the log, and restart the replica.',
    runbook: 'docs/operations/recovery.md#writes-on-a-quarantined-disk',
    lastsUntilRestart: true,
  },
  duplicateIdentity: {
    meaning: 'Two replicas run on copies of one data directory, and the others reject both.',
    remedy: 'Stop one of them at once, and then restart the other.',
    runbook: 'docs/operations/recovery.md#lost-disks-and-old-copies',
    lastsUntilRestart: true,
  },
  slotClash: {
    meaning: 'Two replicas have the same name, slot or member ID, so they cannot both be connected.',
    remedy: `
      Find them in the log. Stop the newer one, and let it join with an empty data directory and its own
      --name and slot.`,
    runbook: 'docs/operations/membership.md#names-and-slots',
    lastsUntilRestart: true,
  },
  unprovenReport: {
    meaning: 'A peer reports writes of this replica that it has never made. The report is ignored.',
    remedy: `
      Stop any replica that runs on a copy of this data directory. If there is none, remove the faulty peer.`,
    runbook: 'docs/operations/recovery.md#removing-a-faulty-member',
  },
  counterAhead: {
    meaning: 'Writes of a peer are not accepted yet, because its clock is or was far ahead.',
    remedy: `
      Correct the clocks of all replicas. If that does not help, run "edgestore member evict ID": the member
      joins again.`,
    runbook: 'docs/operations/membership.md#members-that-are-away',
  },
  blockedPeer: {
    meaning: 'An update from a peer could not be applied, so the link to it is closed for a while.',
    remedy: 'Read the error in the log. If it happens again, remove the member and report the bug.',
    runbook: 'docs/operations/recovery.md#removing-a-faulty-member',
  },
  digestMismatch: {
    meaning: `
      Two replicas had received the same writes but held different data. They repair that by exchanging
      everything.`,
    remedy: `
      Check the disks of both, and report the bug with their logs. If it recurs at one replica, replace its
      disk.`,
    runbook: 'docs/runbooks/NotConverging.md',
    lastsUntilRestart: true,
  },
  messageTooLarge: {
    meaning: `
      A peer runs an earlier version that cannot take a large transaction, and gets no more writes.`,
    remedy: 'Upgrade that peer.',
    runbook: 'docs/runbooks/NotConverging.md',
    lastsUntilRestart: true,
  },
  responseTooLarge: {
    meaning: `
      The replica cannot catch up, because the missing data fit neither on its disk nor into its memory.`,
    remedy: 'Free twice the size of the missing data on its disk.',
    runbook: 'docs/runbooks/NotConverging.md',
    lastsUntilRestart: true,
  },
  insecurePeerPort: {
    meaning: `
      Anybody who reaches the peer port can read and change all data, because --peer-insecure is set.`,
    remedy: `
      Give all replicas --peer-secret-file or mutual TLS, and then restart them without --peer-insecure.`,
    runbook: 'docs/operations/membership.md#securing-the-peer-port',
  },
  unprovenPeer: {
    meaning: 'A connected peer has not proven that it is a member.',
    remedy: 'Restart the peer that the log names with --peer-secret-file or mutual TLS.',
    runbook: 'docs/operations/membership.md#securing-the-peer-port',
  },
  unnamedCertificate: {
    meaning: `
      The certificate of a peer names neither the member nor its host, so it does not prove which member
      that is.`,
    remedy: 'Issue a certificate with the name of the member, or with the host of its peer URL.',
    runbook: 'docs/operations/membership.md#securing-the-peer-port',
  },
  uncheckedPermissions: {
    meaning: `
      Authentication is enabled, but a member runs an earlier version that gives every client full access.`,
    remedy: 'Upgrade that member, and keep clients away from it until then.',
    runbook: 'docs/operations/users.md#replication',
  },
} satisfies Record<string, AlarmEntry>;

/** Whatever raises an alarm has this type, so there is no alarm without advice. */
export type AlarmName = keyof typeof alarmTable;

export const alarmNames = Object.keys(alarmTable) as readonly AlarmName[];

const UNKNOWN: AlarmEntry = {
  meaning: 'This version of EdgeStore does not know the alarm.',
  remedy: 'Run "edgestore status" of the version that the replica runs.',
  runbook: 'docs/reference/alarms.md',
};

/** @param name as a replica reports it, which may run a later version */
export function alarmAdvice(name: string): AlarmAdvice {
  const entry: AlarmEntry = Object.hasOwn(alarmTable, name) ? alarmTable[name as AlarmName] : UNKNOWN;
  const end = entry.lastsUntilRestart === true ? ' The alarm lasts until the replica restarts.' : '';
  return { meaning: oneLine(entry.meaning), remedy: oneLine(entry.remedy) + end, runbook: entry.runbook };
}
