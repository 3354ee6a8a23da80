/**
 * Reconciles one EdgeStore: observes its state, decides on the next step and carries it out. Each run starts
 * from the observed state, so it may be interrupted at any point. Three writes must each precede what depends
 * on them; comments say why. The status is written even if other writes fail.
 */
import type { Logger } from '../../datastore/host/log.ts';
import { kinds } from '../desired/kinds.ts';
import { identitySecretName } from '../desired/names.ts';
import { ACTIVE_REQUEUE_MS, DEGRADED_REQUEUE_MS, FAILURE_REPORTED_MS } from '../limits.ts';
import type { ReplicaApi } from '../replica/replica-api.ts';
import { durationMs } from '../resource/duration.ts';
import { awaitsBootstrap, desiredReplicas, wasUpdating, type EdgeStore } from '../resource/edgestore.ts';
import { isConflict } from '../runtime/client.ts';
import type { ReconcileResult } from '../runtime/controller.ts';
import type { EventRecorder } from '../runtime/events.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { planScale, type Problem, type ScalePlan } from '../scale/plan.ts';
import type { RepairPlan } from '../scale/repair.ts';
import type { Rollout } from '../scale/rollout.ts';
import { isReady, notReadyMs } from '../status/pod.ts';
import { reportedProblems } from '../status/problems.ts';
import { computeStatus } from '../status/status.ts';
import type { AutoscaledReplicas } from './autoscaled-replicas.ts';
import type { ConnectionBalancer } from './connection-balancer.ts';
import { areDisposable, isProblem, resolveIdentity, type ClusterIdentity } from './identity.ts';
import { LoadMeter } from './load-meter.ts';
import {
  recordCluster,
  writeDependents,
  writePrerequisites,
  type Findings,
  type ObjectPorts,
} from './object-steps.ts';
import { claimStates, observe, podStates, type Observed } from './observation.ts';
import type { PodEvents } from './pod-events.ts';
import { PrimaryMover } from './primary-mover.ts';
import { routePrimary } from './primary-step.ts';
import { RepairPlanner, performRepair } from './repair-action.ts';
import type { ReplicaPoller } from './replica-poller.ts';
import type { ReplicationProbe } from './replication-probe.ts';
import { performScaleAction } from './scale-action.ts';
import { liveStatefulSet, writeStatefulSet } from './stateful-set.ts';
import type { StatusWriter } from './status-writer.ts';
import { transitionEvents } from './transition-events.ts';

export interface ReconcilerOptions extends ObjectPorts {
  readonly statusWriter: StatusWriter;
  readonly poller: ReplicaPoller;
  readonly replicas: ReplicaApi;
  readonly probe: ReplicationProbe;
  readonly balancer: ConnectionBalancer;
  readonly podEvents: PodEvents;
  readonly autoscaled: AutoscaledReplicas;
  readonly events: EventRecorder;
  readonly log: Logger;
  readonly pollIntervalMs: number;
}

const NO_REPAIR: RepairPlan = { action: null, events: [], problem: null };

export class Reconciler {
  readonly #options: ReconcilerOptions;
  /** Since when the writes for an EdgeStore have failed, by its key. */
  readonly #failingSince = new Map<string, number>();
  readonly #repairs: RepairPlanner;
  readonly #primary: PrimaryMover;
  readonly #load = new LoadMeter();

  constructor(options: ReconcilerOptions) {
    this.#options = options;
    this.#repairs = new RepairPlanner(options.informers, options.clock);
    this.#primary = new PrimaryMover(options);
  }

  async reconcile(key: string): Promise<ReconcileResult> {
    const { informers } = this.#options;
    const store = informers.edgestore(key);
    if (store === undefined || store.metadata.deletionTimestamp !== undefined) {
      // Kubernetes deletes the objects of the EdgeStore, because they have ownerReferences, except the
      // volumes and the identity Secret, which stay unless retention is Delete.
      const { poller, certificateSecrets, metrics, probe, balancer, autoscaled } = this.#options;
      for (const part of [poller, certificateSecrets, metrics, probe, balancer, autoscaled]) part.forget(key);
      this.#repairs.forget(key);
      this.#primary.forget(key);
      this.#load.forget(key);
      this.#failingSince.delete(key);
      return {};
    }
    const claims = informers.byOrdinal('claim', key);
    const identity = resolveIdentity({
      store,
      secret: informers.of('secret', key).get(identitySecretName(store.metadata.name)),
      claims: [...claims.keys()],
      statefulSet: informers.of('statefulSet', key).get(store.metadata.name),
    });
    if (!isProblem(identity)) return this.#run(key, store, identity);
    return store.status?.clusterId === undefined && !store.spec.paused && areDisposable([...claims.values()])
      ? this.#dispose(key, store, [...claims.values()])
      : this.#standBy(key, store, { refused: identity }, null);
  }

  /** Deletes the claims of an earlier EdgeStore that have never had a volume, and waits until all are gone. */
  async #dispose(key: string, store: EdgeStore, claims: readonly KubeObject[]): Promise<ReconcileResult> {
    const { informers, writer } = this.#options;
    const { name } = store.metadata;
    // The StatefulSet would create its claims again.
    const hasStatefulSet = informers.of('statefulSet', key).has(name);
    for (const claim of hasStatefulSet ? [] : claims)
      // Only if it is unchanged: it may just have got a volume.
      if (claim.metadata.deletionTimestamp === undefined)
        await writer.delete(kinds.claim, claim, { unchanged: true });
    const what = hasStatefulSet ? `the StatefulSet ${name}` : `the claims data-${name}-N`;
    return this.#standBy(
      key,
      store,
      { waitingFor: `waiting for the deletion of ${what} of an earlier EdgeStore` },
      null,
    );
  }

  /**
   * Reports why the operator cannot act on the spec, and does nothing else. The replicas may be running, so
   * the status keeps what a later run needs.
   * @param why `refused`: a user must resolve this problem first
   */
  async #standBy(
    key: string,
    store: EdgeStore,
    why: { readonly refused?: Problem; readonly waitingFor?: string },
    clusterId: string | null,
  ): Promise<ReconcileResult> {
    const { informers, podEvents, clock, metrics } = this.#options;
    const { refused = null, waitingFor = null } = why;
    const current =
      liveStatefulSet(informers.of('statefulSet', key).get(store.metadata.name))?.replicas ?? null;
    const desired = desiredReplicas(store, undefined, current);
    const status = computeStatus({
      store,
      nowMs: clock.wallMs(),
      clusterId,
      desired,
      lastScaleTime: store.status?.lastScaleTime,
      current,
      hibernated: store.spec.hibernated && current === 0,
      pods: await podStates(
        informers.byOrdinal('pod', key),
        informers.byOrdinal('claim', key),
        podEvents,
        clock.wallMs(),
      ),
      volumes: new Map(),
      reports: new Map(),
      primary: store.status?.primary,
      group: store.status?.group,
      drain: store.status?.drain ?? null,
      scaleInBlocked: null,
      updating: false,
      waitingFor,
      probe: { result: 'unknown', message: '' },
      refused,
      problems: [],
    });
    const known = store.status?.phase === 'Refused';
    await this.#options.statusWriter.write(
      store,
      status,
      known || refused === null ? [] : [{ type: 'Warning', reason: refused.reason, note: refused.message }],
    );
    metrics.update(key, status, current ?? 0, desired);
    return this.#requeue(refused === null);
  }

  async #run(key: string, store: EdgeStore, identity: ClusterIdentity): Promise<ReconcileResult> {
    const { informers, writer, statusWriter, clock, autoscaled } = this.#options;
    const { paused } = store.spec;
    const findings: Findings = { problems: [], events: [] };
    const { problems, events } = findings;
    let failure: unknown = null;
    /** Writes depend on earlier ones, so none follows one that has failed. */
    const attempt = async <T>(otherwise: T, work: () => Promise<T>): Promise<T> => {
      if (failure !== null || paused) return otherwise;
      try {
        return await work();
      } catch (error) {
        // Another client has changed the object. The next run, which follows at once, sees the change.
        if (isConflict(error)) throw error;
        failure = error ?? new Error('unknown error');
        return otherwise;
      }
    };

    // The identity is written before everything else. Without it, a later run could not tell which
    // cluster the volumes belong to.
    const { secret } = identity;
    if (secret !== null) {
      const refused = await attempt(null, () => writer.write(store, secret, { ownerOptional: true }));
      if (refused !== null) return this.#standBy(key, store, { refused }, identity.clusterId);
      if (identity.adopts && failure === null && !paused)
        events.push({
          type: 'Normal',
          reason: 'VolumesAdopted',
          note: `Adopted ${identity.adoptedReplicas} replicas of cluster ${identity.clusterId}`,
        });
    }

    const observed = await observe(this.#options, key, store, identity, problems);
    const { live, pods, reports, desired, autoscaler } = observed;
    const clusterId =
      identity.clusterId ??
      (await attempt(null, () => recordCluster(this.#options, store, identity, reports, findings)));
    problems.push(...reportedProblems(store, clusterId, [...reports.values()]));
    // Before the other writes, whose failure must not keep clients from a working replica.
    const {
      primary,
      group,
      inProgress: isMoving,
    } = await attempt({ primary: store.status?.primary, group: store.status?.group, inProgress: false }, () =>
      routePrimary({ writer, mover: this.#primary }, key, store, observed, findings),
    );
    const scale = this.#planScale(key, store, identity, clusterId, observed);
    if (paused) for (const part of [this.#repairs, this.#primary]) part.forget(key);
    const repair = paused ? NO_REPAIR : this.#repairs.plan(key, store, clusterId !== null, observed, scale);
    if (scale.scaleOutBlocked !== null) problems.push(scale.scaleOutBlocked);
    if (repair.problem !== null) problems.push(repair.problem);

    const unwritten: Rollout & { readonly isWritten: boolean } = {
      partition: live?.rollout.partition ?? 0,
      updating: wasUpdating(store),
      waitingFor: null,
      isWritten: false,
    };
    const rollout = await attempt(unwritten, () =>
      this.#write(key, store, identity, clusterId !== null, observed, scale, findings),
    );
    // Otherwise the next run plans the same change, and its Event, again.
    if (rollout.isWritten || scale.replicas === live?.replicas) events.push(...scale.events);
    const correction = await attempt(null, () => autoscaled.correct(key, store, desired));
    if (correction !== null && correction.problem !== null) problems.push(correction.problem);
    if (failure !== null && this.#failsForLong(key))
      problems.push({
        reason: 'ReconcileFailed',
        message: `the operator cannot update the EdgeStore: ${messageOf(failure)}`,
      });
    if (failure === null) this.#failingSince.delete(key);

    this.#options.balancer.check(key, store, scale.drain !== null || rollout.updating);
    const isSettled =
      scale.drain === null &&
      !rollout.updating &&
      pods.size === desired &&
      [...pods.values()].every(isReady) &&
      // A lone member would take the test's write for a client's, and end the leases of the other members.
      ![...reports.values()].some((report) => report.group?.split === true) &&
      clusterId !== null;
    const status = computeStatus({
      store,
      nowMs: clock.wallMs(),
      clusterId,
      desired,
      lastScaleTime: autoscaler?.lastScaleTime ?? store.status?.lastScaleTime,
      current: live === null ? null : scale.replicas,
      hibernated: store.spec.hibernated && clusterId !== null && scale.drain === null && scale.replicas === 0,
      pods: await podStates(pods, informers.byOrdinal('claim', key), this.#options.podEvents, clock.wallMs()),
      volumes: observed.volumes,
      reports,
      primary,
      group,
      load: this.#load.measure(key, reports.values(), clock.monotonicMs()),
      drain: scale.drain,
      scaleInBlocked: scale.scaleInBlocked,
      updating: rollout.updating,
      waitingFor: rollout.waitingFor,
      hasFailed: failure !== null,
      probe: this.#options.probe.check(key, store, pods, informers.of('secret', key), isSettled),
      refused: null,
      problems,
    });
    // After a failure, the repair waits for the next run, which would announce it again.
    if (failure === null) events.push(...repair.events);
    return this.#finish(key, store, status, {
      events: [...events, ...transitionEvents(store.status, status, problems, rollout.updating)],
      scale,
      repair,
      failure,
      statusWriter,
      desired: store.spec.hibernated ? 0 : desired,
      isActive: correction?.isDue === true || rollout.updating || isMoving,
    });
  }

  async #finish(
    key: string,
    store: EdgeStore,
    status: ReturnType<typeof computeStatus>,
    result: {
      readonly events: Findings['events'];
      readonly scale: ScalePlan;
      readonly repair: RepairPlan;
      readonly failure: unknown;
      readonly statusWriter: StatusWriter;
      readonly desired: number;
      readonly isActive: boolean;
    },
  ): Promise<ReconcileResult> {
    const { scale, repair, failure, desired, isActive } = result;
    const { metrics, clock } = this.#options;
    // A drain is recorded in status before the replica is told to drain. After a restart, the
    // operator must know which replica it was draining.
    await result.statusWriter.write(store, status, result.events);
    metrics.drainChanged(store.status?.drain ?? null, scale.drain, clock.wallMs());
    metrics.update(key, status, scale.replicas, desired);
    // The queue tries again, with growing delays.
    if (failure !== null) throw failure;
    if (scale.action !== null) await performScaleAction(this.#options, key, store, scale.action);
    if (repair.action !== null) await performRepair(this.#options, key, store, repair.action);
    const isWorking = scale.inProgress || isActive || repair.action !== null;
    if (status.phase === 'Degraded' && !isWorking)
      return { requeueAfterMs: Math.min(DEGRADED_REQUEUE_MS, this.#options.pollIntervalMs) };
    const isResting = status.phase === 'Ready' || status.phase === 'Paused' || status.phase === 'Hibernated';
    return this.#requeue(isWorking || !isResting);
  }

  #planScale(
    key: string,
    store: EdgeStore,
    { adoptedReplicas }: ClusterIdentity,
    clusterId: string | null,
    { live, pods, reports, desired, deletedClaims }: Observed,
  ): ScalePlan {
    const drain = store.status?.drain ?? null;
    if (store.spec.paused)
      return {
        replicas: live?.replicas ?? 0,
        drain,
        action: null,
        events: [],
        scaleInBlocked: null,
        scaleOutBlocked: null,
        inProgress: false,
      };
    const nowMs = this.#options.clock.wallMs();
    return planScale({
      name: store.metadata.name,
      desired,
      current: live?.replicas ?? null,
      clusterExists: clusterId !== null,
      adoptedReplicas,
      hibernated: store.spec.hibernated,
      stopped: (store.status?.replicaStatus ?? []).filter(({ state }) => state === 'Stopped').length,
      drain,
      pods: new Set(pods.keys()),
      notReadyMs: new Map([...pods].map(([ordinal, pod]) => [ordinal, notReadyMs(pod, nowMs)])),
      claims: claimStates(this.#options.informers.byOrdinal('claim', key)),
      hasDeletedClaim: deletedClaims !== null,
      reports,
      drainTimeoutMs: durationMs(store.spec.drainTimeout),
      nowMs,
    });
  }

  /** Writes all objects of the EdgeStore. `isWritten`: whether the apiserver has accepted the StatefulSet. */
  async #write(
    key: string,
    store: EdgeStore,
    identity: ClusterIdentity,
    clusterExists: boolean,
    { live, pods, reports, deletedClaims }: Observed,
    scale: ScalePlan,
    findings: Findings,
  ): Promise<Rollout & { readonly isWritten: boolean }> {
    const { informers, writer, statefulSetDefaults } = this.#options;
    await writePrerequisites(this.#options, key, store, clusterExists, scale.replicas, findings);
    if (awaitsBootstrap(store) && !clusterExists)
      return { partition: 0, updating: false, waitingFor: null, isWritten: false };
    const { rollout, problem, event } = await writeStatefulSet(writer, statefulSetDefaults, {
      store,
      live,
      token: identity.token,
      replicas: scale.replicas,
      reports,
      pods,
      draining: store.status?.drain !== undefined,
      hasDeletedClaim: deletedClaims !== null,
      nowMs: this.#options.clock.wallMs(),
    });
    if (problem !== null) findings.problems.push(problem);
    if (event !== null) findings.events.push(event);
    // Pods that are being removed keep their Service until they are gone, and so do hibernated replicas.
    const services = Math.max(
      scale.replicas,
      pods.size,
      store.spec.hibernated ? informers.byOrdinal('claim', key).size : 0,
    );
    await writeDependents(this.#options, key, store, services, findings);
    return { ...rollout, isWritten: problem === null };
  }

  /** Most failures are over after the next attempt. */
  #failsForLong(key: string): boolean {
    const now = this.#options.clock.monotonicMs();
    const since = this.#failingSince.get(key) ?? now;
    this.#failingSince.set(key, since);
    return now - since >= FAILURE_REPORTED_MS;
  }

  #requeue(active: boolean): ReconcileResult {
    const { pollIntervalMs, random } = this.#options;
    return {
      requeueAfterMs: active
        ? Math.min(ACTIVE_REQUEUE_MS, pollIntervalMs)
        : pollIntervalMs * (0.8 + 0.4 * random.float()),
    };
  }
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
