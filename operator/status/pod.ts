/** What Kubernetes reports about a pod, and why the pod is not ready. */
import type { V1Container, V1ContainerStatus, V1PodCondition, V1PodStatus } from '@kubernetes/client-node';
import { CONTAINER } from '../desired/names.ts';
import { OOM_REPORTED_MS, POD_PATIENCE_MS } from '../limits.ts';
import type { Plain } from '../plain.ts';
import type { KubeObject } from '../runtime/objects.ts';
import type { Problem } from '../scale/plan.ts';

type ContainerStatus = Pick<Plain<V1ContainerStatus>, 'name'> &
  Partial<Pick<Plain<V1ContainerStatus>, 'ready' | 'restartCount' | 'state' | 'lastState'>>;

/** A pod, reduced to the fields that the operator uses. */
export interface CachedPod extends KubeObject {
  readonly status: Pick<Plain<V1PodStatus>, 'podIP' | 'phase' | 'reason' | 'message' | 'conditions'> & {
    readonly initContainerStatuses?: readonly ContainerStatus[];
    readonly containerStatuses?: readonly ContainerStatus[];
  };
  readonly spec: { readonly containers: readonly Pick<Plain<V1Container>, 'name' | 'image' | 'ports'>[] };
}

const conditionOf = (pod: KubeObject, type: string): Plain<V1PodCondition> | undefined =>
  (pod as CachedPod).status.conditions?.find((condition) => condition.type === type);

export const isReady = (pod: KubeObject): boolean =>
  pod.metadata.deletionTimestamp === undefined && conditionOf(pod, 'Ready')?.status === 'True';

/** For how long a pod has not been ready, by the clock of its node; 0 if it is ready. */
export function notReadyMs(pod: KubeObject, nowMs: number): number {
  const ready = conditionOf(pod, 'Ready');
  return ready?.status === 'True' ? 0 : nowMs - (Date.parse(ready?.lastTransitionTime ?? '') || 0);
}

/** Whether the replica's container runs. On an unreachable node, it seems to run for ever. */
export const isRunning = (pod: KubeObject): boolean =>
  (pod as CachedPod).status.containerStatuses?.some(
    ({ name, state }) =>
      name === CONTAINER && state?.waiting === undefined && state?.terminated === undefined,
  ) === true;

/** Reduces the status of a container, of which a crash looping pod has a new one every few seconds. */
const slimContainer = ({
  name,
  ready,
  restartCount,
  state,
  lastState,
}: ContainerStatus): ContainerStatus => ({
  name,
  ...(ready === undefined ? {} : { ready }),
  ...(restartCount === undefined ? {} : { restartCount }),
  ...(state === undefined ? {} : { state }),
  ...(lastState === undefined ? {} : { lastState }),
});

export function slimPod(pod: KubeObject): KubeObject {
  const { status, spec } = pod as CachedPod;
  const { annotations: _, ...metadata } = pod.metadata;
  return {
    metadata,
    spec: {
      containers: spec.containers.map(({ name, image, ports = [] }) => ({
        name,
        image,
        ports: ports.map((port) => ({ name: port.name })),
      })),
    },
    status: {
      podIP: status?.podIP,
      phase: status?.phase,
      reason: status?.reason,
      message: status?.message,
      conditions: (status?.conditions ?? []).filter(
        ({ type }) => type === 'Ready' || type === 'PodScheduled',
      ),
      initContainerStatuses: (status?.initContainerStatuses ?? []).map(slimContainer),
      containerStatuses: (status?.containerStatuses ?? []).map(slimContainer),
    },
  };
}

/** Since when no node can run the pod; null if one does, or if the scheduler has not decided yet. */
export function unschedulableSinceMs(pod: KubeObject): number | null {
  const condition = conditionOf(pod, 'PodScheduled');
  if (condition?.status !== 'False' || condition.reason !== 'Unschedulable') return null;
  return Date.parse(condition.lastTransitionTime ?? pod.metadata.creationTimestamp ?? '') || 0;
}

/** Why no node can run the pod, in the words of the scheduler; null if one can. */
export const whyUnschedulable = (pod: KubeObject): string | null =>
  unschedulableSinceMs(pod) === null ? null : (conditionOf(pod, 'PodScheduled')?.message ?? '');

/** Whether no node can run the pod because of its volume, which only other nodes can mount. */
export const waitsForVolume = (pod: KubeObject): boolean =>
  /volume node affinity conflict|PersistentVolume's node affinity/.test(whyUnschedulable(pod) ?? '');

/** Reasons of a container that waits for its turn. All others are problems. */
const STARTING: ReadonlySet<string> = new Set(['', 'ContainerCreating', 'PodInitializing']);
const PULLING: ReadonlySet<string> = new Set(['ErrImagePull', 'ImagePullBackOff']);

const isPullingFailed = (pod: KubeObject): boolean =>
  containersOf(pod as CachedPod).some(({ state }) => PULLING.has(state?.waiting?.reason ?? ''));

const containersOf = ({ status }: CachedPod): readonly ContainerStatus[] => [
  ...(status.initContainerStatuses ?? []),
  ...(status.containerStatuses ?? []),
];

export const ageMs = ({ metadata }: KubeObject, nowMs: number): number =>
  nowMs - (Date.parse(metadata.creationTimestamp ?? '') || nowMs);

/** Whether the Events of a pod may say more than its status: why it has no container, or no image. */
export const hasTellingEvents = (pod: KubeObject, nowMs: number): boolean =>
  pod.metadata.deletionTimestamp === undefined &&
  (pod as CachedPod).status.phase === 'Pending' &&
  unschedulableSinceMs(pod) === null &&
  (isPullingFailed(pod) || ageMs(pod, nowMs) >= POD_PATIENCE_MS);

/** The end of a container's log, in which the last error says why the process has ended. */
export function lastError(log: string): string {
  const lines = log
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '')
    .reverse();
  for (const line of lines) {
    try {
      const { level, msg, reason, error } = JSON.parse(line) as Record<string, unknown>;
      if (level === 'error') return String(reason ?? error ?? msg).slice(0, 500);
    } catch {
      // Not a complete line of JSON.
    }
  }
  return (lines[0] ?? '').slice(0, 500);
}

const REMOVED = 'has been removed from its cluster for good';

/** Whether the replica refuses to start because its cluster has removed it. */
export const saysRemoved = (pod: KubeObject): boolean =>
  (pod as CachedPod).status.containerStatuses?.some(({ name, state, lastState }) =>
    [state, lastState].some(
      (each) => name === CONTAINER && lastError(each?.terminated?.message ?? '').includes(REMOVED),
    ),
  ) === true;

/** The problem of one container. The text must not change with each restart, because it goes into status. */
function containerProblem(container: ContainerStatus, event: string | null, nowMs: number): Problem | null {
  const { state, lastState, restartCount = 0, ready = false } = container;
  const ended = state?.terminated ?? lastState?.terminated;
  const agoMs = nowMs - (Date.parse(ended?.finishedAt ?? '') || 0);
  const subject = container.name === CONTAINER ? '' : `container ${container.name}: `;
  if (ended?.reason === 'OOMKilled' && agoMs < OOM_REPORTED_MS)
    return {
      reason: 'OOMKilled',
      message: `${subject}killed because it exceeded its memory limit; increase resources.limits.memory`,
    };
  const waiting = state?.waiting?.reason ?? '';
  if (PULLING.has(waiting))
    return { reason: 'ErrImagePull', message: `${subject}${event ?? 'the image cannot be pulled'}` };
  const isCrashing = !ready && restartCount >= 2 && (ended?.exitCode ?? 0) !== 0 && agoMs < OOM_REPORTED_MS;
  if (waiting === 'CrashLoopBackOff' || isCrashing)
    return {
      reason: 'CrashLoopBackOff',
      message: `${subject}${lastError(ended?.message ?? '') || `exits with code ${ended?.exitCode ?? '?'}`}`,
    };
  return STARTING.has(waiting)
    ? null
    : { reason: waiting, message: `${subject}${state?.waiting?.message ?? waiting}` };
}

/**
 * Why a pod is not ready, or what has ended its container lately; null if there is nothing to report.
 * @param event the last warning about the pod, as "Reason: text"
 */
export function podProblem(pod: KubeObject, event: string | null, nowMs: number): Problem | null {
  const { status } = pod as CachedPod;
  if (pod.metadata.deletionTimestamp !== undefined) return null;
  if (status.phase === 'Failed')
    return { reason: status.reason ?? 'PodFailed', message: status.message ?? 'the pod has failed' };
  const sinceMs = unschedulableSinceMs(pod);
  // A new pod may wait for its volume, or for a node that an autoscaler adds.
  if (sinceMs !== null)
    return nowMs - sinceMs < POD_PATIENCE_MS
      ? null
      : { reason: 'Unschedulable', message: conditionOf(pod, 'PodScheduled')?.message ?? '' };
  for (const container of containersOf(pod as CachedPod)) {
    const problem = containerProblem(container, event, nowMs);
    if (problem !== null) return problem;
  }
  if (event === null || isReady(pod)) return null;
  const colon = event.indexOf(': ');
  return { reason: event.slice(0, colon), message: event.slice(colon + 2) };
}
