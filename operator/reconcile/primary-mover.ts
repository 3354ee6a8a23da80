/** Writes the Service NAME-primary, and carries out the steps of a move that `scale/primary.ts` plans. */
import type { Clock } from '../../datastore/host/host.ts';
import { podName, primaryServiceName } from '../desired/names.ts';
import { primaryService, routeOf, type PrimaryRoute } from '../desired/primary-service.ts';
import { HANDOVER_MS, LINGER_S } from '../limits.ts';
import type { ReplicaAddress } from '../replica/replica-api.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import {
  chooseSuccessor,
  needsSuccessor,
  planPrimary,
  type PrimaryPod,
  type PrimaryStep,
} from '../scale/primary.ts';
import type { Findings } from './object-steps.ts';
import { primaryPods, type Observed } from './observation.ts';
import type { ScaleActionPorts } from './scale-action.ts';
import { eventSubject } from './status-writer.ts';

export interface PrimaryState {
  /** The pod that the Service leads to; undefined during a move. */
  readonly primary: string | undefined;
  /** Whether to reconcile again soon. */
  readonly inProgress: boolean;
}

/** Times are measured here, so after a restart of the operator all waits begin again. */
interface Times {
  readonly route: string;
  readonly routeSinceMs: number;
  readonly troubleSinceMs: number | null;
}

/** The route of a Service that has none: it is new, or has led to all replicas of a group. */
function firstRoute({ metadata: { name }, status }: EdgeStore, pods: readonly PrimaryPod[]): PrimaryRoute {
  const first = chooseSuccessor(pods, null) ?? podName(name, 0);
  if (status?.group === undefined) return { pod: status?.primary ?? first, isOpen: true, formerPods: [] };
  // The first replica is updated last, so it shares a history with each other one until that restarts.
  return {
    pod: first,
    isOpen: true,
    formerPods: pods.filter((pod) => pod.name !== first).map(({ uid }) => uid),
  };
}

export class PrimaryMover {
  readonly #ports: ScaleActionPorts & { readonly clock: Clock };
  /** By key of the EdgeStore. */
  readonly #times = new Map<string, Times>();

  constructor(ports: ScaleActionPorts & { readonly clock: Clock }) {
    this.#ports = ports;
  }

  /** Takes the next step. @throws ApiError */
  async step(
    key: string,
    store: EdgeStore,
    observed: Observed,
    { problems }: Findings,
  ): Promise<PrimaryState> {
    const { informers, writer, events } = this.#ports;
    const { name } = store.metadata;
    const pods = primaryPods(store, observed);
    const service = informers.of('service', key).get(primaryServiceName(name));
    const route = routeOf(service) ?? firstRoute(store, pods);
    const terminationMs = (store.spec.terminationGracePeriodSeconds + LINGER_S) * 1_000;
    const ages = this.#measure(key, route, needsSuccessor(route, pods));
    const step = planPrimary({ route, pods, terminationMs, ...ages });
    const { next, isForced = false } = await this.#follow(key, store, step, route, pods, ages.routeAgeMs);
    // An operator that has lost its lease without noticing must not revert the steps of its successor.
    const problem = await writer.write(store, primaryService(store, next), {
      resourceVersion: service?.metadata.resourceVersion,
    });
    if (problem !== null) {
      problems.push(problem);
      return { primary: service !== undefined && route.isOpen ? route.pod : undefined, inProgress: false };
    }
    if (next.pod !== route.pod) {
      const moved = `${primaryServiceName(name)} leads to ${next.pod} instead of ${route.pod}`;
      // Once the pod has ended, a clean shutdown looks like a deletion by force, or with its dead node.
      const outcome =
        step.type === 'handOver' && step.donors.includes(route.pod)
          ? 'has handed over its writes'
          : 'has ended. Unless it has shut down cleanly, its last writes may be missing';
      events.record(eventSubject(store), {
        action: 'MovePrimary',
        ...(isForced
          ? {
              type: 'Warning',
              reason: 'PrimaryFailedOver',
              note: `${moved}, without a handover: writes may be missing, and clients may remain there`,
            }
          : { type: 'Normal', reason: 'PrimaryMoved', note: `${moved}, which ${outcome}` }),
      });
    }
    const isWaiting = !next.isOpen || needsSuccessor(next, pods);
    const hasFormer = pods.some(({ uid, report }) => next.formerPods.includes(uid) && report !== undefined);
    return { primary: next.isOpen ? next.pod : undefined, inProgress: isWaiting || hasFormer };
  }

  forget(key: string): void {
    this.#times.delete(key);
  }

  #measure(
    key: string,
    route: PrimaryRoute,
    isInTrouble: boolean,
  ): { routeAgeMs: number; troubleMs: number } {
    const nowMs = this.#ports.clock.monotonicMs();
    const text = `${route.pod} ${route.isOpen}`;
    const known = this.#times.get(key);
    const { routeSinceMs = nowMs, troubleSinceMs = null } = known?.route === text ? known : {};
    this.#times.set(key, {
      route: text,
      routeSinceMs,
      troubleSinceMs: isInTrouble ? (troubleSinceMs ?? nowMs) : null,
    });
    return { routeAgeMs: nowMs - routeSinceMs, troubleMs: nowMs - (troubleSinceMs ?? nowMs) };
  }

  /** Makes the requests of a step, and returns the route after it. */
  async #follow(
    key: string,
    store: EdgeStore,
    step: PrimaryStep,
    route: PrimaryRoute,
    pods: readonly PrimaryPod[],
    routeAgeMs: number,
  ): Promise<{ next: PrimaryRoute; isForced?: boolean }> {
    const { replicas } = this.#ports;
    const disconnect = (pod: string): Promise<boolean> =>
      this.#ask(key, store, pod, (address) => replicas.disconnectClients(address).then(() => true));
    const former = pods.filter(({ uid }) => route.formerPods.includes(uid));
    const leadingTo = (pod: string, others = former): PrimaryRoute => ({
      pod,
      isOpen: true,
      formerPods: others.filter(({ name }) => name !== pod).map(({ uid }) => uid),
    });
    switch (step.type) {
      case 'wait':
        return { next: route };
      case 'reopen':
        return { next: leadingTo(route.pod) };
      case 'close': {
        const withClients = pods.filter((pod) => pod.name === route.pod || former.includes(pod));
        return { next: { ...route, isOpen: false, formerPods: withClients.map(({ uid }) => uid) } };
      }
      case 'failOver':
        return { next: leadingTo(step.successor), isForced: true };
      case 'handOver': {
        const flush = (donor: string): Promise<boolean> =>
          this.#ask(key, store, donor, (address) => replicas.flush(address, step.successor));
        const isDone =
          (step.disconnect === null || (await disconnect(step.disconnect))) &&
          (await Promise.all(step.donors.map(flush))).every(Boolean);
        return isDone || step.isLastAttempt
          ? { next: leadingTo(step.successor), isForced: !isDone }
          : { next: route };
      }
      case 'stay': {
        // A former primary is disconnected when it returns. After a handover that happens a second time,
        // because a slow node or load balancer may have sent clients back to it.
        const remaining: PrimaryPod[] = [];
        for (const pod of former)
          if (routeAgeMs < HANDOVER_MS || pod.report === undefined || !(await disconnect(pod.name)))
            remaining.push(pod);
        return { next: leadingTo(route.pod, remaining) };
      }
    }
  }

  /** A failed request is only logged: the next run repeats it. */
  async #ask(
    key: string,
    store: EdgeStore,
    name: string,
    request: (address: ReplicaAddress) => Promise<boolean>,
  ): Promise<boolean> {
    const { informers, poller, log } = this.#ports;
    try {
      const pod = informers.of('pod', key).get(name);
      const address =
        pod === undefined ? null : await poller.address(store, pod, informers.of('secret', key));
      return address !== null && (await request(address));
    } catch (error) {
      log.debug('request to replica failed', { key, action: 'move the primary', pod: name, error });
      return false;
    }
  }
}
