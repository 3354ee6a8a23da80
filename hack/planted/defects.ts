/**
 * Defects that EdgeStore once had, as edits of today's sources. Those that can be planted in a running
 * replica are in datastore/testing/simulation/scenarios.
 */
export interface Defect {
  readonly name: string;
  readonly file: string;
  readonly edit: readonly [from: string, to: string];
}

export interface PlantedDefect extends Defect {
  /** The test that must fail. */
  readonly test: readonly [file: string, name: string];
}

const LARGE_REQUESTS = 'datastore/api/large-requests.test.ts';
const LIES = 'datastore/testing/simulation/scenarios/lies.test.ts';
const FALSE_RECORDS = 'datastore/store/false-records.test.ts';
const FULL_DISK = 'datastore/testing/simulation/scenarios/full-disk.test.ts';
const MEMORY = 'datastore/testing/simulation/memory.test.ts';
const GROUP_RECOVERY = 'datastore/testing/simulation/groups/recovery.test.ts';
const RETENTION = 'datastore/store/retention.test.ts';
const STATUS = 'operator/status/status.test.ts';
const DASHBOARDS = 'charts/monitoring/monitoring.test.ts';
const FLEET_LINK = 'datastore/fleet/carrier/link.test.ts';
const FLEET_SIMULATION = 'datastore/fleet/simulation.random.test.ts';

export const plantedDefects: readonly PlantedDefect[] = [
  {
    name: 'witness: a restored key counts',
    file: 'datastore/group/witness/value.ts',
    edit: ['isIntact && value.epoch', 'value.epoch'],
    test: ['datastore/group/witness/witness.test.ts', 'a stale machine waits for the other one'],
  },
  {
    name: 'a replay forgets a tail that was discarded before',
    file: 'datastore/store/tails.ts',
    edit: ['this.#cut(note.after, at)', 'this.#cut(note.after, 0)'],
    test: ['datastore/group/quorum/quorum.test.ts', 'stays discarded through a crash'],
  },
  {
    name: 'the only voter in sync may not claim with a full disk',
    file: 'datastore/group/witness/witness.ts',
    edit: ['(isFit || namesOnly(value, disk))', 'isFit'],
    test: ['datastore/group/witness/witness.test.ts', 'restarts with a full disk'],
  },
  {
    name: 'a large JSON response is encoded at once',
    file: 'datastore/api/codec/long-responses.ts',
    edit: ['endOfPart(kvs, 0, keysOnly) === kvs.length', 'true'],
    test: [LARGE_REQUESTS, 'a large JSON response is written in parts'],
  },
  {
    name: 'a JSON request is copied for each chunk',
    file: 'datastore/api/input-buffer.ts',
    edit: ['2 * length', 'length'],
    test: ['datastore/api/gateway/gateway.test.ts', 'arrives byte by byte'],
  },
  {
    name: 'the time to update an object grows with the square of its fields',
    file: 'datastore/merge/dots.ts',
    edit: ['SCANNED_PATHS_MAX = 32', 'SCANNED_PATHS_MAX = Infinity'],
    test: ['datastore/merge/large-objects.test.ts', 'an update of as many keys as are listed one by one'],
  },
  {
    name: 'all compressed requests of a stream are decoded in one turn',
    file: 'datastore/api/call.ts',
    edit: ['this.#messagesInRow++;', ''],
    test: [LARGE_REQUESTS, 'compressed requests of one stream'],
  },
  {
    name: 'all input of a connection is handled in one turn',
    file: 'datastore/api/http2/connection.ts',
    edit: ['return this.#pause();', 'continue;'],
    test: [LARGE_REQUESTS, 'lets others go first'],
  },
  {
    name: 'any number of long responses may exceed the memory for clients',
    file: 'datastore/api/overload.ts',
    edit: ['overload.oversizedBytes === 0', 'true'],
    test: [LARGE_REQUESTS, 'only one may exceed the limit'],
  },
  {
    name: 'the response of a transaction has no limit',
    file: 'datastore/kv/txn/evaluation.ts',
    edit: ['Math.max(limits.txn_response_bytes,', 'Math.max(Infinity,'],
    test: ['datastore/kv/txn/large-requests.test.ts', 'a small request with a huge response'],
  },
  {
    name: 'a large range is read in one turn',
    file: 'datastore/kv/txn/local-kv.ts',
    edit: ['if (slices === undefined) return this.range(request);', 'return this.range(request);'],
    test: ['datastore/kv/txn/large-requests.test.ts', 'the same as at once, but in slices'],
  },
  {
    name: 'half an HTTP header is waited for without end',
    file: 'datastore/api/http/http1.ts',
    edit: ["this.#server.emit('listening');", ''],
    test: [LARGE_REQUESTS, 'half a header'],
  },
  {
    name: "a guide lets the store trust Kubernetes' CA",
    file: 'docs/guides/static-pods.md',
    edit: [
      '--trusted-ca-file /etc/kubernetes/pki/etcd/ca.crt',
      '--trusted-ca-file /etc/kubernetes/pki/ca.crt',
    ],
    test: ['hack/docs.test.ts', 'trust the CA of Kubernetes'],
  },
  {
    name: 'web pages can use the admin API',
    file: 'datastore/server/admin-access.ts',
    edit: ["headers['origin'] !== undefined", 'false'],
    test: ['datastore/server/admin-access.test.ts', 'a web page can neither'],
  },
  {
    name: 'the TLS flags do not reach the peer port',
    file: 'datastore/server/peer-certificates.ts',
    edit: ['minVersion === undefined ?', 'true ?'],
    test: ['datastore/server/peer-certificates.test.ts', 'apply to the peer port'],
  },
  {
    name: "any pod with the operator's labels passes the NetworkPolicy",
    file: 'operator/desired/network-policy.ts',
    edit: ["{ matchLabels: { 'kubernetes.io/metadata.name': operator.namespace } }", '{}'],
    test: ['operator/desired/desired.test.ts', 'labels of the operator in another namespace'],
  },
  {
    name: 'every member sends the reports of all members to all others',
    file: 'datastore/replication/sync/peer-sync.ts',
    edit: ['others === undefined', 'true'],
    test: ['datastore/testing/simulation/traffic.test.ts', 'sends only its own reports'],
  },

  // ---- the peer port

  {
    name: 'a configuration is adopted on the word of one member',
    file: 'datastore/server/lifecycle/membership-controller.ts',
    edit: ['else this.unconfirmed.receive(bytes, sender);', 'else this.#adopt(bytes);'],
    test: [LIES, 'a majority rejects a forged configuration'],
  },
  {
    name: 'a report is believed without a proof',
    file: 'datastore/replication/gossip/replica-port.ts',
    edit: ['return !this.#replica.mode.isUnverified && this.#verifiedBy.has(sender);', 'return false;'],
    test: [LIES, 'raises an alarm, and no disk is quarantined'],
  },
  {
    name: 'a stranger may send large messages',
    file: 'datastore/host/node-link.ts',
    edit: ['#allowedBytes: number = limits.unproven_bytes', '#allowedBytes: number = 2 * limits.frame_bytes'],
    test: ['datastore/host/node-net.test.ts', 'may send only as much as a handshake needs'],
  },
  {
    name: 'silent links keep members out',
    file: 'datastore/replication/gossip/handshakes.ts',
    edit: [
      'unknown[0]!.close(closeReasons.overloaded);',
      "return link.close(closeReasons.overloaded.code, '');",
    ],
    test: ['datastore/replication/gossip/links.test.ts', 'members are still let in'],
  },
  {
    name: 'an exception in a message of a peer ends the process',
    file: 'datastore/replication/gossip/session.ts',
    edit: ['if (error instanceof InvariantError) throw error;', 'throw error;'],
    test: ['datastore/replication/gossip/links.test.ts', 'closes the link, and nothing else'],
  },
  {
    name: 'anything in the place of a deleted group is taken for a group',
    file: 'datastore/replication/log/doc-changes.ts',
    edit: ['item.parent._item === null', 'false'],
    test: ['datastore/replication/log/log-doc.test.ts', 'in the place of a deleted group'],
  },
  {
    name: 'a moved record is trusted to have the same keys',
    file: 'datastore/replication/log/relocations.ts',
    edit: ['if (added.length > 0) sink.copied(to, added);', ''],
    test: [FALSE_RECORDS, 'moved with another key'],
  },
  {
    name: 'a record of an unknown log is applied twice',
    file: 'datastore/replication/commit/replica-state.ts',
    edit: ['if (isInSink(this.#sink, record)) {', 'if (false) {'],
    test: [FALSE_RECORDS, 'may arrive twice'],
  },
  {
    name: 'malformed merge metadata is an exception',
    file: 'datastore/merge/foreign-metadata.ts',
    edit: ['if (error instanceof MalformedError) return absent;', ''],
    test: [FALSE_RECORDS, 'malformed merge metadata'],
  },
  {
    name: 'a malformed lease is an exception',
    file: 'datastore/replication/log/lease-record.ts',
    edit: ['bytes.byteLength < BYTES || ', ''],
    test: [FALSE_RECORDS, 'a malformed record of a lease'],
  },

  // ---- a full disk

  {
    name: 'writes of peers pile up in memory while the disk is full',
    file: 'datastore/replication/gossip/replica-port.ts',
    edit: ['return this.#replica.writable;', 'return true;'],
    test: [FULL_DISK, 'keeps its memory flat'],
  },
  {
    name: 'no checkpoint is made to free a full disk',
    file: 'datastore/disk/journal/checkpointer.ts',
    edit: ['!(await space.isCheckpointWorthwhile(diskBytes()))', 'true'],
    test: ['datastore/disk/journal/full-disk.test.ts', 'the reserve makes room for a checkpoint'],
  },
  {
    name: 'a failed checkpoint keeps the disk full',
    file: 'datastore/disk/journal/checkpointer.ts',
    edit: ['await disk.remove(temporaryPath(path)).catch(() => {});', ';'],
    test: ['datastore/disk/journal/full-disk.test.ts', 'leaves no file behind'],
  },
  {
    name: 'a replica that stops waits for space on its disk',
    file: 'datastore/replication/replica.ts',
    edit: ['await this.untilBlocked(this.flushed());', 'await this.flushed();'],
    test: [FULL_DISK, 'stops within seconds'],
  },
  {
    name: 'the quota does not depend on the volume',
    file: 'operator/desired/arguments.ts',
    edit: ['Math.floor(quantityBytes(storage.size) / FILES_PER_STATE)', 'Infinity'],
    test: ['operator/desired/desired.test.ts', 'sets a quota that the volume can hold'],
  },

  // ---- the storage engine

  {
    name: 'all that a compaction has released is freed in one turn',
    file: 'datastore/disk/tables/records.ts',
    edit: ['left -= rows.writeCount.get(row);', ''],
    test: [RETENTION, 'a part in each turn'],
  },
  {
    name: 'an idle replica keeps the rows that a compaction has released',
    file: 'datastore/replication/gc/idle-collection.ts',
    edit: ['log.storage.needsSweep', 'false'],
    test: [RETENTION, 'a part in each turn'],
  },
  {
    name: 'a sibling keeps the frame that has brought it',
    file: 'datastore/kv/keyspace/siblings.ts',
    edit: ['bytes && new Uint8Array(bytes)', 'bytes'],
    test: [RETENTION, 'siblings do not keep the buffers'],
  },
  {
    name: 'a read of an old revision walks all versions of its key',
    file: 'datastore/disk/tables/version-table.ts',
    edit: ['steps === LANDMARK_DISTANCE', 'false'],
    test: ['datastore/kv/keyspace/many-versions.test.ts', 'do not walk all versions'],
  },

  // ---- what grows

  {
    name: 'quarantined directories are kept for ever',
    file: 'datastore/server/lifecycle/salvage/quarantine-keeper.ts',
    edit: ['>= retentionMs', '>= Infinity'],
    test: ['datastore/server/lifecycle/salvage/quarantine-keeper.test.ts', 'is removed some time after'],
  },
  {
    name: 'superseded records are never collected',
    file: 'datastore/replication/gc/collector.ts',
    edit: ['if (prefixes.length === 0) return null;', 'return null;'],
    test: [MEMORY, 'at rest, a replica keeps'],
  },
  {
    name: 'deletions are never collected',
    file: 'datastore/replication/gc/collector.ts',
    edit: ['if (write.valueLength >= 0) return true;', 'return true;'],
    test: [MEMORY, 'deletions are collected while'],
  },
  {
    name: 'each join uses up a part of the revision counter',
    file: 'datastore/replication/commit/revision-advancer.ts',
    edit: ['above, limit.incarnationStart)', 'above, limit.incarnationStart) + 2 ** 28'],
    test: [MEMORY, 'replicas that join and leave'],
  },
  {
    name: 'retired logs stay in the configuration',
    file: 'datastore/replication/membership/configuration.ts',
    edit: ['configuration.removed.filter((r) => !retired(r.log))', 'configuration.removed'],
    test: [MEMORY, 'replicas that join and leave'],
  },

  // ---- Kubernetes

  {
    name: 'an apply that the apiserver refuses is not reported',
    file: 'operator/apply/object-writer.ts',
    edit: ['error.status > 500', 'error.status >= 500'],
    test: ['operator/reconcile/reconciler.test.ts', 'an apply that the apiserver refuses'],
  },
  {
    name: 'a store of two waits for ever for a lost volume',
    file: 'operator/scale/repair.ts',
    edit: ['federated ? NOTHING : withoutMajority(input, serving)', 'NOTHING'],
    test: ['operator/scale/repair.test.ts', 'so that they can join again'],
  },
  {
    name: 'a store of one does not say that its volume is lost',
    file: 'operator/scale/repair.ts',
    edit: ['federated ? NOTHING : withoutData(input)', 'NOTHING'],
    test: ['operator/scale/repair.test.ts', 'can only be restored'],
  },
  {
    name: 'the replicas of a manifest overrule the autoscaler',
    file: 'operator/resource/edgestore.ts',
    edit: ['if (autoscaling === undefined) return replicas;', 'return replicas;'],
    test: ['operator/resource/edgestore.test.ts', 'applying a manifest again'],
  },
  {
    name: 'a sample sets replicas beside autoscaling',
    file: 'crds/samples/autoscaled.yaml',
    edit: ['  autoscaling:', '  replicas: 2\n  autoscaling:'],
    test: ['operator/resource/edgestore.test.ts', 'no sample sets replicas'],
  },
  {
    name: 'an image that does not exist counts as healthy',
    file: 'operator/status/problems.ts',
    edit: ['...podProblems(input),', ''],
    test: [STATUS, 'the reason of a pod that cannot start'],
  },
  {
    name: 'writeAcks above the number of replicas counts as healthy',
    file: 'operator/status/problems.ts',
    edit: ['writeAcks <= desired', 'true'],
    test: [STATUS, 'writeAcks above the number of replicas'],
  },
  {
    name: 'a replica that starts counts as degraded',
    file: 'operator/status/replicas.ts',
    edit: ["if (!served) return 'Starting';", ''],
    test: [STATUS, 'scaling out never shows Degraded'],
  },
  {
    name: 'new replicas get no connections',
    file: 'operator/reconcile/connection-balancer.ts',
    edit: ['void this.#run(balancing);', ''],
    test: ['operator/reconcile/connection-balancer.test.ts', 'new replicas have their share'],
  },
  {
    name: 'members that propose at the same time cancel each other for ever',
    file: 'datastore/replication/membership/agreement.ts',
    edit: ['!this.#pacer.takeTurn()', 'false'],
    test: ['datastore/testing/simulation/scenarios/many-proposers.test.ts', 'all members of a lost site'],
  },
  {
    name: 'the Lease outlives an uninstalled operator',
    file: 'operator/runtime/election.ts',
    edit: ['metadata: this.#newMetadata()', 'metadata: { namespace, name }'],
    test: ['operator/runtime/election.test.ts', 'the lease is deleted with an account'],
  },
  {
    name: 'no serving replica is shown in orange',
    file: 'charts/monitoring/overview.ts',
    edit: ['limits: [1, 0.5]', 'limits: [1, 0]'],
    test: [DASHBOARDS, 'is red if it is 0'],
  },
  {
    name: 'the revision is drawn from 0',
    file: 'charts/monitoring/replica.ts',
    edit: ['{ startsAtData: true }', '{}'],
    test: [DASHBOARDS, 'the axis of the revision'],
  },
  {
    name: 'a returning carrier takes the revision of a later round',
    file: 'datastore/fleet/carrier/carrier.ts',
    edit: [': NO_REVISION;', ': this.#recordRevision;'],
    test: [FLEET_LINK, 'returns with an open round'],
  },
  {
    name: 'a replica carries the link without the last round of another',
    file: 'datastore/fleet/carrier/carrier.ts',
    edit: ['!this.#hooks.hasGivenUp(round)', 'false'],
    test: [FLEET_LINK, 'waits an hour'],
  },
  {
    name: 'a change of a shared object ends with its terminating copy',
    file: 'datastore/fleet/carrier/merge-pulled.ts',
    edit: ['&& isTerminating(site)', '&& false'],
    test: [FLEET_LINK, 'still terminating'],
  },
  {
    name: 'what loses in a round of a fleet is not logged',
    file: 'datastore/fleet/carrier/close.ts',
    edit: ['losses.length > 0 || this.#hasAnnounced', 'false'],
    test: [FLEET_SIMULATION, 'loses nothing silently'],
  },
  {
    name: 'a site takes the old objects of a restored hub',
    file: 'datastore/fleet/carrier/merge-pulled.ts',
    edit: ['isForgotten(record, base.round)', 'false'],
    test: [FLEET_SIMULATION, 'loses nothing silently'],
  },
  {
    name: 'a shared object overwrites a fix that the hub has not touched',
    file: 'datastore/fleet/objects/shared.ts',
    edit: ['base && asVersionOf(site, base)', 'null'],
    test: [FLEET_SIMULATION, 'loses nothing silently'],
  },
  {
    name: 'an object stays whose finalizers the hub and a site have removed',
    file: 'datastore/fleet/objects/pull.ts',
    edit: ['!hasEnded(merged.object!)', 'true'],
    test: ['datastore/fleet/objects/objects.test.ts', 'together have removed'],
  },
  {
    name: 'a new connection resets the rate of a site',
    file: 'datastore/fleet/gateway/gateway.ts',
    edit: ['known.pace', 'new Pace(this.#parts.clock)'],
    test: ['datastore/fleet/gateway/gateway.test.ts', 'above its rate'],
  },
  {
    name: 'a site deletes the objects of a definition that the hub has created again',
    file: 'datastore/fleet/carrier/carrier.ts',
    edit: ['(at === NO_REVISION ||', '(true ||'],
    test: [FLEET_LINK, 'misses the end of a definition'],
  },
  {
    name: 'recovery of a group: members disagree on the compacted revision of a hash',
    file: 'datastore/store/maintenance.ts',
    edit: ['this.#parts.isGrouped?.() !== true', 'true'],
    test: [GROUP_RECOVERY, 'HashKV is the same'],
  },
  {
    name: 'recovery of a group: local writes are dropped before their list is durable',
    file: 'datastore/store/history-copy.ts',
    edit: ['conflicts.file?.flush()', 'undefined'],
    test: [GROUP_RECOVERY, 'still lists them'],
  },
  {
    name: 'recovery of a group: the corrections of a new primary wait for a timer',
    file: 'datastore/heal/healer.ts',
    edit: ['resume(): void {', 'resume(): void { return;'],
    test: [GROUP_RECOVERY, 'corrects at once'],
  },
  {
    name: 'recovery of a group: a restart forgets a reconnection',
    file: 'datastore/heal/healer.ts',
    edit: ['this.#objects.unsettledRecords(unwritten)', '[]'],
    test: [GROUP_RECOVERY, 'ends no running pod'],
  },
];

/** Invented defects that no test is written for: random seeds of the simulation with groups must find each. */
export const simulatedDefects: readonly Defect[] = [
  {
    name: 'simulated: a follower reads without asking its primary',
    file: 'datastore/group/router.ts',
    edit: ['await follower.catchUp(plan.revision)', 'break'],
  },
  {
    name: 'simulated: the feed leaves out deletions',
    file: 'datastore/store/history-source.ts',
    edit: [
      'this.versions.push(copyOf(version))',
      'if (!version.deleted) this.versions.push(copyOf(version))',
    ],
  },
  {
    name: 'simulated: a member keeps the history that it wrote alone',
    file: 'datastore/store/history-copy.ts',
    edit: ['rewind(isCopy ? 0 : shared)', 'rewind(isCopy ? 0 : history.end)'],
  },
  {
    name: 'simulated: a new primary hides the writes that it holds beyond its history',
    file: 'datastore/store/takeover.ts',
    edit: ['yield* showTransaction(parts, keys)', 'yield'],
  },
  {
    name: 'simulated: a new primary continues the span of its predecessor',
    file: 'datastore/store/takeover.ts',
    edit: ['[...history.spans, span]', '(hadPrimary ? ancestry.spans : [span])'],
  },
  {
    name: 'simulated quorum: a member shows what it has written before a quorum holds it',
    file: 'datastore/replication/commit/settlement.ts',
    edit: ['Math.min(this.#durableRevision, this.#revision)', 'this.#durableRevision'],
  },
  {
    name: 'simulated quorum: a member votes for a candidate with older entries',
    file: 'datastore/store/lineage.ts',
    edit: ['a.term - b.term || a.index - b.index', '0 * (a.index - b.index)'],
  },
  {
    name: 'simulated quorum: a follower of five voters takes its own copy for a quorum',
    file: 'datastore/group/quorum/follower.ts',
    edit: ['if (isCommitted)', 'if (voters.length > 0)'],
  },
  {
    name: 'simulated quorum: a primary reads without a round',
    file: 'datastore/group/router.ts',
    edit: ['(primary.confirmsFirst) await primary.confirmation()', '(primary.confirmsFirst) break'],
  },
  {
    name: 'simulated: a reconnection lets the eviction of a running pod pass',
    file: 'datastore/heal/healer.ts',
    edit: ['new HomePods(absences, objects),', ''],
  },
  {
    name: 'simulated: a correction is shown, but never written',
    file: 'datastore/heal/healer.ts',
    edit: ["this.#objects.settle(path, holds ? 'shown' : 'written');", ''],
  },
];
