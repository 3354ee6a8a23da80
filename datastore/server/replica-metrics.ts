/** Connects a replica's parts to its metrics. */
import { sendText, type HttpHandler } from '../api/http/types.ts';
import type { ApiServer } from '../api/server.ts';
import { EDGESTORE_VERSION, ETCD_API_LEVEL } from '../config/version.ts';
import type { Logger } from '../host/log.ts';
import type { Store } from '../store/store.ts';
import type { IdentityLabels, StoreFigures } from './metrics/store.ts';
import type { Telemetry } from './metrics/telemetry.ts';
import { alarmsOf, type ReplicaParts } from './replica-parts.ts';

/** Answers GET /metrics. */
export const metricsHandler =
  (telemetry: Telemetry, log: Logger): HttpHandler =>
  (_request, response) => {
    telemetry.metrics.text().then(
      (text) => sendText(response, 200, telemetry.metrics.contentType, text),
      (error: unknown) => {
        log.error('cannot collect the metrics', { error });
        sendText(response, 500, 'text/plain', 'cannot collect the metrics; see the log of the replica\n');
      },
    );
  };

export const identityOf = ({ self, cluster }: Store): IdentityLabels => ({
  name: self.name,
  slot: self.slot,
  memberId: self.id,
  clusterId: cluster.clusterId,
  version: EDGESTORE_VERSION,
  etcdVersion: ETCD_API_LEVEL,
  nodeVersion: process.version,
});

export function storeFigures(parts: ReplicaParts, api: ApiServer): StoreFigures {
  const { settings, store, serving, drain } = parts;
  const { group } = parts.replication;
  const { usedBytes, diskBytes, keys, leases, revision, compactedRevision } = store.stats;
  const { watchers, streams, slowWatchers, pendingEvents, eventsSent } = store.watch.stats;
  return {
    totalBytes: store.maintenance.status().dbSize,
    usedBytes,
    diskBytes,
    quotaBytes: settings.quotaBytes,
    keys,
    leases,
    revision,
    compactRevision: compactedRevision,
    watchers,
    watchStreams: streams,
    slowWatchers,
    pendingEvents,
    eventsSent,
    ...store.kv.stats,
    writtenBytes: store.written.byPrefix,
    conflicts: [...store.conflicts.counts],
    lostSwaps: store.conflicts.lostSwaps,
    needingPerson: store.report.attention.count,
    connections: api.stats.connections,
    calls: api.stats.calls,
    clientMemoryBytes: api.memoryBytes,
    alarms: alarmsOf(parts),
    serving: serving.reason === null,
    group: group?.status ?? null,
    isLearner: group?.isLearner ?? false,
    primaryChanges: group?.primaryChanges ?? 0,
    servesWithoutMajority:
      serving.reason === null &&
      group?.index === null &&
      group.readProblem === null &&
      group.majorityProblem !== null,
    recentSplits: group?.recentSplits ?? 0,
    drainState: drain.stateCode,
    damagedRecords: parts.damage?.records ?? 0,
    keptDeletionsRatio: store.deletions.ratio,
    mergePending: store.keyspace.siblings?.size ?? 0,
  };
}
