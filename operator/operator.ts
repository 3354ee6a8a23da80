/** Wires the parts of the operator. */
import { hostname } from 'node:os';
import { randomUUID } from 'node:crypto';
import { nodeClock } from '../datastore/host/node-clock.ts';
import { jsonLog } from '../datastore/host/node-log.ts';
import { nodeRandom } from '../datastore/host/node-random.ts';
import { EDGESTORE_VERSION } from '../datastore/config/version.ts';
import { ObjectWriter } from './apply/object-writer.ts';
import { reconcileBackups } from './backup/reconcile.ts';
import { autoscaledReplicas } from './reconcile/autoscaled-replicas.ts';
import { certificateSecretChecker } from './reconcile/certificate-secrets.ts';
import { REPLICA_TIMEOUT_MS } from './limits.ts';
import { createMetrics, startAtZero, type OperatorMetrics } from './metrics.ts';
import type { OperatorSettings } from './options.ts';
import { serveHealth } from './health.ts';
import { claimAnnotator } from './reconcile/claim-annotations.ts';
import { ConnectionBalancer } from './reconcile/connection-balancer.ts';
import { Informers } from './reconcile/informers.ts';
import { Reconciler, type ReconcilerOptions } from './reconcile/reconciler.ts';
import { podEvents } from './reconcile/pod-events.ts';
import { createReplicaPoller } from './reconcile/replica-poller.ts';
import { replicationProbe } from './reconcile/replication-probe.ts';
import { ResourceMetrics } from './reconcile/resource-metrics.ts';
import { statusWriter } from './reconcile/status-writer.ts';
import { volumeExpander } from './reconcile/volume-expansion.ts';
import { httpReplicaApi } from './replica/replica-api.ts';
import { fetchProgress } from './replica/worker-progress.ts';
import type { EdgeStoreStatus } from './resource/status.ts';
import { Applier } from './runtime/apply.ts';
import { createClient } from './runtime/client.ts';
import { connect } from './runtime/connection.ts';
import { Controller, inTurn, type ControllerObserver } from './runtime/controller.ts';
import { Election } from './runtime/election.ts';
import { eventRecorder } from './runtime/events.ts';
import { keyOf } from './runtime/objects.ts';
import { WorkQueue, type QueueObserver } from './runtime/queue.ts';

const CONTROLLER = 'edgestore';
const DRAIN_TIMEOUT_MS = 10_000;
const EVENT_FLUSH_TIMEOUT_MS = 2_000;

/**
 * Runs until SIGTERM or SIGINT, or until the lease is lost. Returns the exit code: 1 after a lost lease, so
 * that Kubernetes restarts the operator.
 * @throws Error if the kubeconfig is invalid
 */
export async function runOperator(settings: OperatorSettings): Promise<number> {
  const clock = nodeClock;
  const random = nodeRandom;
  const log = jsonLog({ clock, level: settings.logLevel });
  const metrics = createMetrics(true);
  const connection = await connect(settings.kubeconfig);
  const host = new URL(connection.server).host;
  const client = createClient(connection, `edgestore-operator/${EDGESTORE_VERSION}`, (method, code) =>
    metrics.requests.inc({ method, code, host }),
  );
  const identity = `${hostname()}_${randomUUID()}`;
  log.info('starting', {
    version: EDGESTORE_VERSION,
    node: process.version,
    server: connection.server,
    namespaces: settings.namespaces,
    identity,
  });

  const queue = new WorkQueue(clock, queueMetrics(metrics));
  const informers = new Informers({
    client,
    namespaces: settings.namespaces,
    clock,
    random,
    log,
    onChange: (key) => queue.add(key),
    onList: (resource) => metrics.relists.inc({ resource }),
  });
  const events = eventRecorder(client, clock, log, 'edgestore.dev/operator', identity);
  const applier = new Applier(client, (kind, result) => metrics.applies.inc({ kind, result }));
  const replicas = httpReplicaApi(REPLICA_TIMEOUT_MS, (outcome) => metrics.replicaRequests.inc({ outcome }));
  const { replicaImage, replicaImagePullPolicy, clusterDomain, pollIntervalMs, arbitraryUserIds } = settings;
  const poller = createReplicaPoller(client, replicas, clock, log, clusterDomain);
  const ports: ReconcilerOptions = {
    informers,
    replicas,
    events,
    clock,
    random,
    log,
    pollIntervalMs,
    metrics: new ResourceMetrics(metrics),
    writer: new ObjectWriter(client, applier, (resource) => informers.cacheOf(resource)),
    statusWriter: statusWriter(applier, informers.edgestores, events),
    poller,
    probe: replicationProbe(replicas, poller, clock, (key) => queue.add(key)),
    balancer: new ConnectionBalancer({ informers, replicas, poller, events, clock, log, clusterDomain }),
    certificateSecrets: certificateSecretChecker(client, clock),
    podEvents: podEvents(client, clock, log),
    autoscaled: autoscaledReplicas(client, clock),
    volumes: volumeExpander(client, clock, events),
    annotateClaims: claimAnnotator(client, log),
    statefulSetDefaults: {
      replicaImage,
      replicaImagePullPolicy,
      clusterDomain,
      arbitraryUserIds,
      // In a pod, this is the address of the Service "kubernetes".
      ipv6: new URL(connection.server).hostname.startsWith('['),
    },
    operatorPods: { namespace: connection.namespace ?? 'default', labels: settings.podLabels },
  };
  const reconciler = new Reconciler(ports);
  const backupPorts = { ...ports, client, applier, progressOf: fetchProgress };
  const controller = new Controller({
    queue,
    log,
    workers: settings.workers,
    reconcile: inTurn(
      queue,
      (key) => reconciler.reconcile(key),
      (key) => reconcileBackups(backupPorts, key),
    ),
    nowMs: () => clock.monotonicMs(),
    observer: controllerMetrics(metrics),
  });
  metrics.maxWorkers.set({ controller: CONTROLLER }, settings.workers);
  startAtZero(metrics, CONTROLLER, host);

  let synced = false;
  const health = await serveHealth(settings.listen, {
    ready: () => synced,
    metrics() {
      metrics.edgestores.reset();
      for (const edgestore of informers.edgestores.values())
        metrics.edgestores.inc({
          phase: (edgestore['status'] as EdgeStoreStatus | undefined)?.phase ?? 'Pending',
        });
      return metrics.registry.metrics();
    },
  });

  let election: Election | undefined;
  metrics.leader.set({ name: settings.leaseName }, 0);
  const ended = new Promise<number>((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => resolve(0));
    // Every operator fills its caches, so that a new leader can start immediately.
    informers.run();
    const lead = (): void => {
      metrics.leader.set({ name: settings.leaseName }, 1);
      void informers.synced().then(() => controller.run());
    };
    void informers.synced().then(() => {
      synced = true;
      log.info('caches synced', { edgestores: informers.edgestores.size });
      resync();
    });
    const resync = (): void => {
      clock.after(settings.resyncIntervalMs * (0.9 + 0.2 * random.float()), () => {
        for (const edgestore of informers.edgestores.values()) queue.add(keyOf(edgestore));
        resync();
      });
    };
    if (settings.leaderElect) {
      election = new Election({
        client,
        clock,
        random,
        log,
        identity,
        account: connection.account,
        namespace: settings.leaseNamespace || connection.namespace || 'default',
        name: settings.leaseName,
        ...settings.leaseTimes,
        onGained: lead,
        onLost: () => resolve(1),
      });
      election.run();
    } else lead();
  });
  const code = await ended;
  log.info('stopping', { code });
  const atMost = (ms: number, work: Promise<void>): Promise<void> =>
    Promise.race([work, new Promise<void>((resolve) => void clock.after(ms, resolve))]);
  // Running reconciliations finish before the lease is released. After a lost lease there is no time for
  // that.
  if (code === 0) await atMost(DRAIN_TIMEOUT_MS, controller.drain());
  await atMost(EVENT_FLUSH_TIMEOUT_MS, events.flush());
  await election?.stop();
  await informers.stop();
  await health.close();
  connection.agent.destroy();
  return code;
}

function queueMetrics(metrics: OperatorMetrics): QueueObserver {
  const labels = { name: CONTROLLER, controller: CONTROLLER };
  return {
    added: () => metrics.queueAdds.inc(labels),
    retried: () => metrics.queueRetries.inc(labels),
    depth: (items) => metrics.queueDepth.set(labels, items),
    taken: (ms) => metrics.queueSeconds.observe(labels, ms / 1_000),
    worked: (ms) => metrics.workSeconds.observe(labels, ms / 1_000),
  };
}

function controllerMetrics(metrics: OperatorMetrics): ControllerObserver {
  const labels = { controller: CONTROLLER };
  return {
    working: (workers) => metrics.activeWorkers.set(labels, workers),
    reconciled(result, ms) {
      metrics.reconciles.inc({ ...labels, result });
      if (result === 'error') metrics.reconcileErrors.inc(labels);
      metrics.reconcileSeconds.observe(labels, ms / 1_000);
    },
  };
}
