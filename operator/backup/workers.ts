/** Starts, observes and removes the Jobs that run `edgestore backup`. */
import type { V1JobStatus } from '@kubernetes/client-node';
import type { BackupResult } from '../../datastore/base/backup-result.ts';
import type { Clock } from '../../datastore/host/host.ts';
import type { ObjectWriter } from '../apply/object-writer.ts';
import { kinds } from '../desired/kinds.ts';
import { CONTAINER } from '../desired/names.ts';
import type { PodTemplateInput } from '../desired/stateful-set.ts';
import { BACKUP_ATTEMPTS, WORKER_PROGRESS_MS } from '../limits.ts';
import { ownerKey, type Informers } from '../reconcile/informers.ts';
import { volumeProblem } from '../reconcile/observation.ts';
import type { PodEvents } from '../reconcile/pod-events.ts';
import type { ResourceMetrics } from '../reconcile/resource-metrics.ts';
import { podSettings, type StatefulSetDefaults } from '../reconcile/stateful-set.ts';
import type { StatusWriter } from '../reconcile/status-writer.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { Applier } from '../runtime/apply.ts';
import { ApiError, type KubeClient } from '../runtime/client.ts';
import type { EventRecorder } from '../runtime/events.ts';
import { apiVersionOf, pathOf, type KubeObject, type Resource } from '../runtime/objects.ts';
import type { Plain } from '../plain.ts';
import { lastError, podProblem, whyUnschedulable, type CachedPod } from '../status/pod.ts';

export interface BackupPorts {
  readonly client: KubeClient;
  readonly applier: Applier;
  readonly informers: Informers;
  readonly writer: ObjectWriter;
  readonly statusWriter: StatusWriter;
  readonly events: EventRecorder;
  readonly podEvents: PodEvents;
  readonly metrics: ResourceMetrics;
  readonly clock: Clock;
  readonly statefulSetDefaults: StatefulSetDefaults;
  /** The progress of the worker with this address; null: unknown. */
  readonly progressOf: (ip: string) => Promise<string | null>;
}

export interface WorkerState {
  /** null until the worker has succeeded. */
  readonly result: BackupResult | null;
  /** Number of attempts that have failed; infinite if Kubernetes makes no more. */
  readonly failures: number;
  /** Why the pod does not start, or why its last attempt has failed. */
  readonly problem: string | null;
  /** The problem, or the progress. */
  readonly message: string;
}

/** The schema of the status allows no more. */
const MESSAGE_MAX = 1_500;

export const workerInput = ({ statefulSetDefaults }: BackupPorts, store: EdgeStore): PodTemplateInput => ({
  ...podSettings(statefulSetDefaults, store),
  // These only affect the arguments of replicas.
  token: '',
  keepsQuota: false,
});

/** @returns why the apiserver rejects the object; null if it has been created */
export async function createObject(
  { client, informers }: BackupPorts,
  resource: Resource,
  object: KubeObject,
): Promise<string | null> {
  const { namespace = null, name } = object.metadata;
  try {
    const body = { apiVersion: apiVersionOf(resource), kind: resource.kind, ...object };
    // Otherwise a misspelled field of a podTemplate would be dropped without a word.
    const query = { fieldValidation: 'Strict' };
    const created = await client.call({ method: 'POST', path: pathOf(resource, namespace), query, body });
    informers.cacheOf(resource)?.setFromWrite(created);
    return null;
  } catch (error) {
    if (!(error instanceof ApiError) || error.status === 429 || error.status > 500) throw error;
    return `the apiserver rejects ${resource.kind} ${name}: ${error.message}`.slice(0, MESSAGE_MAX);
  }
}

export async function removeWorker({ writer }: BackupPorts, job: KubeObject | undefined): Promise<void> {
  if (job !== undefined && job.metadata.deletionTimestamp === undefined) await writer.delete(kinds.job, job);
}

const working = (message: string): WorkerState => ({ result: null, failures: 0, problem: null, message });

function failed(failures: number, text: string): WorkerState {
  const problem = text.replace(/^edgestore: /, '').slice(0, MESSAGE_MAX);
  return { result: null, failures, problem, message: problem };
}

const hasFailed = (pod: KubeObject): boolean => (pod as CachedPod).status.phase === 'Failed';
const createdMs = ({ metadata }: KubeObject): number => Date.parse(metadata.creationTimestamp ?? '');

/** The pods of a Job, and of earlier Jobs with its name: the newest first. */
const podsOf = ({ informers }: BackupPorts, job: KubeObject): KubeObject[] =>
  [...informers.of('pod', ownerKey(job) ?? '').values()]
    .filter(({ metadata }) => metadata.labels?.['batch.kubernetes.io/job-name'] === job.metadata.name)
    .sort((a, b) => createdMs(b) - createdMs(a));

/** Creates a Job, unless a pod of its predecessor may still write the same files. */
export async function startWorker(ports: BackupPorts, job: KubeObject): Promise<WorkerState> {
  const [earlier] = podsOf(ports, job);
  if (earlier !== undefined) return working(`waiting for the deletion of the pod ${earlier.metadata.name}`);
  const rejection = await createObject(ports, kinds.job, job);
  return rejection === null ? working(`starting the Job ${job.metadata.name}`) : failed(0, rejection);
}

/** @param claim the claim of a replica that the Job fills */
export async function observeWorker(
  ports: BackupPorts,
  job: KubeObject,
  claim?: KubeObject,
): Promise<WorkerState> {
  const { name, uid } = job.metadata;
  const [pod, ...earlier] = podsOf(ports, job).filter(
    ({ metadata }) => metadata.ownerReferences?.[0]?.uid === uid,
  );
  const rejection = await ports.podEvents.rejectionOf(job, pod === undefined);
  if (rejection !== null) return failed(0, rejection);
  const state = pod === undefined ? working(`starting the Job ${name}`) : await observePod(ports, pod, claim);
  const { completionTime } = (job['status'] ?? {}) as Plain<V1JobStatus>;
  // The result is lost with its pod, as when the node has been removed. Another Job repeats the work.
  if (completionTime !== undefined && (pod === undefined || hasFailed(pod))) await removeWorker(ports, job);
  // A Job keeps all pods that the kubelet has evicted, and a bootstrap never gives up.
  const evicted = earlier.filter((each) => hasFailed(each) && each.metadata.deletionTimestamp === undefined);
  for (const each of evicted.slice(BACKUP_ATTEMPTS)) await ports.writer.delete(kinds.pod, each);
  return { ...state, failures: state.failures + evicted.length };
}

function parseResult(text: string): BackupResult | null {
  try {
    const result = JSON.parse(text) as BackupResult;
    const { location, warning = '', oldestKept = '', revision, keys, sizeBytes } = result;
    // A status that the apiserver rejects would keep the backup running, and all later ones waiting.
    const isValid =
      [location, warning, oldestKept].every(
        (each) => typeof each === 'string' && each.length <= MESSAGE_MAX,
      ) && [revision, keys, sizeBytes].every((each) => Number.isSafeInteger(each) && each >= 0);
    return isValid ? result : null;
  } catch {
    return null;
  }
}

/** Each new text is written to a status, which starts the next reconciliation. So it is reused a while. */
const knownProgress = new WeakMap<KubeObject, { readonly atMs: number; readonly text: string }>();

async function progress({ clock, progressOf }: BackupPorts, pod: KubeObject): Promise<string> {
  const { podIP, phase } = (pod as CachedPod).status;
  const obstacle = whyUnschedulable(pod);
  if (obstacle !== null)
    return `the pod ${pod.metadata.name} cannot start: ${obstacle}`.slice(0, MESSAGE_MAX);
  if (podIP === undefined || phase !== 'Running') return `starting the pod ${pod.metadata.name}`;
  const known = knownProgress.get(pod);
  if (known !== undefined && clock.monotonicMs() - known.atMs < WORKER_PROGRESS_MS) return known.text;
  const text = (await progressOf(podIP)) ?? known?.text ?? `running in the pod ${pod.metadata.name}`;
  knownProgress.set(pod, { atMs: clock.monotonicMs(), text });
  return text;
}

/** Looks at the container rather than at the status of the Job: a sidecar may run forever. */
async function observePod(ports: BackupPorts, pod: KubeObject, claim?: KubeObject): Promise<WorkerState> {
  const { phase, containerStatuses = [] } = (pod as CachedPod).status;
  const {
    state,
    lastState,
    restartCount = 0,
  } = containerStatuses.find(({ name }) => name === CONTAINER) ?? {};
  const ended = state?.terminated ?? lastState?.terminated;
  if (ended?.exitCode === 0) {
    const result = parseResult(ended.message ?? '');
    return result === null
      ? failed(Infinity, 'the pod has ended without a result')
      : { result, failures: restartCount, problem: null, message: '' };
  }
  // As when its node is drained. Another pod takes its place.
  if (pod.metadata.deletionTimestamp !== undefined) return working(`replacing the pod ${pod.metadata.name}`);
  const { podEvents, clock } = ports;
  const problem = (
    (await volumeProblem(claim, pod, podEvents, clock.wallMs())) ??
    podProblem(pod, await podEvents.warningOf(pod), clock.wallMs())
  )?.message;
  if (phase === 'Failed') return failed(restartCount + 1, problem ?? 'the pod has failed');
  if (ended !== undefined) {
    const isRunning = state?.terminated === undefined && state?.waiting === undefined;
    const error = problem ?? (lastError(ended.message ?? '') || `exits with code ${ended.exitCode}`);
    return failed(restartCount + (isRunning ? 0 : 1), error);
  }
  if (problem !== undefined) return failed(0, problem);
  return working(await progress(ports, pod));
}
