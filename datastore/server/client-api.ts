/** Creates the server for the client URLs. */
import { readFile } from 'node:fs/promises';
import type { Backend } from '../api/backend.ts';
import { ConnectionShedder } from '../api/grpc/connection-shedder.ts';
import { ApiServer } from '../api/server.ts';
import { EDGESTORE_VERSION, ETCD_API_LEVEL } from '../config/version.ts';
import { removeSocket } from '../host/socket-file.ts';
import type { Telemetry } from './metrics/telemetry.ts';
import { LinearizableKv } from '../kv/txn/linearizable-kv.ts';
import { AdminAccess, readAdminToken } from './admin-access.ts';
import { adminRoutes, type ClientConnections } from './admin-routes.ts';
import { reportHistory } from './history-report.ts';
import type { LaggingMember } from './lifecycle/lagging-member.ts';
import { MemberChanges } from './member-changes.ts';
import { metricsHandler } from './replica-metrics.ts';
import type { ReplicaParts } from './replica-parts.ts';
import { loggingSlowRequests } from './slow-requests.ts';
import { Withdrawal } from './withdrawal.ts';

/** @param lagging null if the replica is in no group */
export function createClientApi(
  parts: ReplicaParts,
  telemetry: Telemetry,
  lagging: LaggingMember | null = null,
): ApiServer {
  const { settings, host, log, auth } = parts;
  const { adminTokenFile: tokenFile } = settings;
  const access = new AdminAccess({
    readToken: tokenFile === '' ? null : () => readAdminToken(tokenFile, (path) => readFile(path)),
    clock: host.clock,
    log,
    mayAdminister: (commonName) =>
      !auth.enabled || (commonName !== null && auth.isRoot({ user: commonName, revision: null })),
  });
  const hasAdminUrls = settings.listenAdminUrls.length > 0;
  const random = (): number => host.random.float();
  const shedder = new ConnectionShedder(host.clock, random);
  const withdrawal = new Withdrawal(host.clock);
  const connections: ClientConnections = {
    shedder,
    withdrawal,
    calls: telemetry.calls,
    closeAll: (error) => api.closeAll(error),
  };
  const api: ApiServer = new ApiServer({
    backend: {
      ...backendOf(parts),
      isWithdrawn: () => withdrawal.seconds !== null,
      reportHistory: () => reportHistory(parts),
    },
    router: parts.replication.group?.router,
    // Outside a group, a client has only this endpoint, and is better off with an error that says why.
    turnsAway: lagging === null ? undefined : () => parts.serving.refusal() ?? lagging.refusal,
    clock: host.clock,
    log,
    versions: {
      etcd: ETCD_API_LEVEL,
      cluster: ETCD_API_LEVEL.replace(/\d+$/, '0'),
      edgestore: EDGESTORE_VERSION,
    },
    observer: loggingSlowRequests(telemetry.calls, settings.slowRequestMs, host.clock, log),
    metrics: metricsHandler(telemetry, log),
    clientAdmin: adminRoutes(parts, connections, access, hasAdminUrls ? 'client-local' : 'client'),
    admin: adminRoutes(parts, connections, access, 'admin'),
    webAccess: { origins: settings.corsOrigins, hosts: settings.hostWhitelist },
    gateway: settings.gateway,
    requestBytesMax: settings.maxRequestBytes,
    memoryBytes: settings.clientMemoryBytes,
    concurrentStreamsMax: settings.maxConcurrentStreams,
    keepaliveIntervalMs: settings.keepaliveIntervalMs,
    keepaliveTimeoutMs: settings.keepaliveTimeoutMs,
    keepaliveMinMs: settings.keepaliveMinTimeMs,
    connectionAgeMs: settings.maxConnectionAgeMs,
    connectionAgeGraceMs: settings.maxConnectionAgeGraceMs,
    shedder,
    sharesHistory: () => Boolean(settings.group),
    random,
    removeFile: removeSocket,
  });
  telemetry.calls.declare(api.methods);
  return api;
}

export function backendOf(parts: ReplicaParts): Backend {
  const { settings, store, auth, replication, serving } = parts;
  const { group } = replication;
  // In a group, the router has waited already.
  const readBarrier = (): Promise<void> | null => (group ? null : replication.gossip.readBarrier());
  return {
    kv: new LinearizableKv(store.kv, {
      barrier: readBarrier,
      leaseExists: (id) => store.leases.exists(id),
      orderedWrites: settings.orderedWrites,
    }),
    txnOps: settings.maxTxnOps,
    watch: store.watch,
    leases: store.leases,
    readBarrier,
    readDurable: store.readDurable,
    auth,
    cluster: new MemberChanges(parts),
    maintenance: store.maintenance,
    serving,
    group,
  };
}
