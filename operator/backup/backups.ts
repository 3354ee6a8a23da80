/**
 * Runs the EdgeStoreBackups of one EdgeStore, one at a time. The file is chosen, and recorded in the status,
 * before the Job is created. So whatever is interrupted can be repeated, and writes the same file.
 */
import { nextBackupTimeMs } from '../../datastore/base/backup-names.ts';
import { timeInName } from '../../datastore/base/text.ts';
import { kinds } from '../desired/kinds.ts';
import { backupJob } from '../desired/worker-jobs.ts';
import { BACKUP_ATTEMPTS, BACKUP_SOURCES_MAX, BACKUP_WRITES_MAX } from '../limits.ts';
import { applyFirstDeclared } from '../reconcile/status-writer.ts';
import {
  BACKUP_KIND,
  isFinished,
  isScheduled,
  type BackupStatus,
  type EdgeStoreBackup,
} from '../resource/backup.ts';
import { durationMs } from '../resource/duration.ts';
import { API_VERSION, type EdgeStore } from '../resource/edgestore.ts';
import { BACKUP_TIMEOUT } from '../resource/spec/backup.ts';
import { lagBuckets } from '../resource/status.ts';
import { canonical } from '../runtime/apply.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { formatTime } from '../runtime/timestamps.ts';
import { stamped } from '../status/condition.ts';
import { backupReadiness, readinessConditions } from '../status/readiness.ts';
import { expiredBackups } from './schedule.ts';
import { observeWorker, removeWorker, startWorker, workerInput, type BackupPorts } from './workers.ts';

/** The next status of a backup, and the oldest file that it has kept. */
type BackupStep = BackupStatus & { readonly oldestKept?: string | undefined };

/** Without the fields that `record` derives from the others. */
const underived = <T extends BackupStatus>({ observedGeneration: _, conditions: __, ...rest }: T) => rest;

const NO_REPLICA = 'waiting for a replica that is ready';

/** The replicas to get a snapshot from, those with the least lag first. */
export const snapshotSources = ({ status }: EdgeStore): string[] =>
  (status?.replicaStatus ?? [])
    .filter(({ state }) => state === 'Ready')
    .sort((a, b) => lagBuckets.indexOf(a.lag) - lagBuckets.indexOf(b.lag))
    .slice(0, BACKUP_SOURCES_MAX)
    .map(({ name }) => name);

/** @param store undefined if it does not exist: backups outlive it */
export async function advanceBackups(
  ports: BackupPorts,
  key: string,
  store: EdgeStore | undefined,
): Promise<void> {
  const backups = ports.informers.backupsOf(key);
  const workers = [...ports.informers.of('job', key).values()].filter(
    ({ metadata }) => metadata.ownerReferences?.[0]?.kind === BACKUP_KIND,
  );
  let current = backups.find(({ status }) => status?.phase === 'Running');
  const job = workers.find(({ metadata }) => metadata.ownerReferences?.[0]?.uid === current?.metadata.uid);
  for (const other of workers) if (other !== job) await removeWorker(ports, other);

  let writes = 0;
  for (const backup of backups.filter((each) => !isFinished(each))) {
    const step =
      backup === current
        ? await observe(ports, store, backup, job)
        : begin(ports, store, backup, current, backups);
    if (step.phase === 'Running') current = backup;
    const next = withDeadline(ports, store, backup, step);
    if (backup.status !== undefined && canonical(underived(next)) === canonical(underived(backup.status)))
      continue;
    await record(ports, store, backup, backups, next);
    if (++writes === BACKUP_WRITES_MAX) return;
  }
}

function begin(
  { clock }: BackupPorts,
  store: EdgeStore | undefined,
  backup: EdgeStoreBackup,
  current: EdgeStoreBackup | undefined,
  all: readonly EdgeStoreBackup[],
): BackupStep {
  const pending = (message: string): BackupStep => ({ phase: 'Pending', message });
  if (store === undefined) return pending(`the EdgeStore ${backup.spec.edgeStoreName} does not exist`);
  const target = backup.spec.target ?? store.spec.backup?.target;
  if (target === undefined)
    return { phase: 'Failed', message: 'no target: set spec.target, or spec.backup.target of the EdgeStore' };
  if (current !== undefined) return pending('waiting for earlier backups');
  if (snapshotSources(store).length === 0) return pending(NO_REPLICA);
  const { namespace, name, uid } = store.metadata;
  const paths = all.flatMap(({ status }) => status?.path ?? []);
  const time = timeInName(nextBackupTimeMs(paths, clock.wallMs()));
  const file = isScheduled(backup, store) ? `scheduled/${time}` : `manual/${time}-${backup.metadata.name}`;
  return {
    phase: 'Running',
    message: 'starting',
    startTime: formatTime(clock.wallMs()),
    target,
    // With the UID, retention cannot reach the backups of an earlier EdgeStore, or of one in another cluster.
    path: `${namespace}/${name}/${uid}/${file}.db`,
    edgeStoreUID: uid,
    edgeStoreSpec: store.spec,
  };
}

async function observe(
  ports: BackupPorts,
  store: EdgeStore | undefined,
  backup: EdgeStoreBackup,
  job: KubeObject | undefined,
): Promise<BackupStep> {
  const step = (phase: BackupStatus['phase'], message: string): BackupStep => ({
    ...backup.status,
    phase,
    message,
  });
  const isGone = store === undefined || store.metadata.uid !== backup.status?.edgeStoreUID;
  const gone = step('Failed', 'the EdgeStore was deleted before the backup was complete');
  if (job === undefined) {
    if (isGone) return gone;
    const sources = snapshotSources(store);
    if (sources.length === 0) return step('Running', NO_REPLICA);
    const { message } = await startWorker(ports, backupJob(workerInput(ports, store), backup, sources));
    return step('Running', message);
  }
  const { result, failures, problem, message } = await observeWorker(ports, job);
  if (result !== null) {
    const { location, revision, keys, sizeBytes, oldestKept, warning = '' } = result;
    return { ...step('Completed', warning), location, revision, keys, sizeBytes, oldestKept };
  }
  // An upload may still succeed. Another attempt could reach a new EdgeStore with the same name.
  if (isGone && problem !== null) return gone;
  return step(failures >= BACKUP_ATTEMPTS ? 'Failed' : 'Running', message);
}

function withDeadline(
  { clock }: BackupPorts,
  store: EdgeStore | undefined,
  { metadata }: EdgeStoreBackup,
  step: BackupStep,
): BackupStep {
  const timeout = store?.spec.backup?.timeout ?? BACKUP_TIMEOUT;
  const ageMs = clock.wallMs() - Date.parse(step.startTime ?? metadata.creationTimestamp ?? '');
  return (step.phase === 'Pending' || step.phase === 'Running') && ageMs > durationMs(timeout)
    ? { ...step, phase: 'Failed', message: `not complete after ${timeout}: ${step.message}` }
    : step;
}

async function record(
  { applier, informers, writer, events, clock }: BackupPorts,
  store: EdgeStore | undefined,
  backup: EdgeStoreBackup,
  all: readonly EdgeStoreBackup[],
  { oldestKept, ...status }: BackupStep,
): Promise<void> {
  const { phase, message = '' } = status;
  const hasEnded = phase === 'Completed' || phase === 'Failed';
  // Before the status: once that is written, nothing here is repeated.
  if (hasEnded && store !== undefined && isScheduled(backup, store))
    for (const expired of expiredBackups(store, all, status, oldestKept))
      await writer.delete(kinds.backup, expired);
  const { name, namespace, resourceVersion, generation } = backup.metadata;
  const apply = (fields: BackupStatus): Promise<KubeObject> =>
    applier.forceApply(
      kinds.backup,
      {
        apiVersion: API_VERSION,
        kind: BACKUP_KIND,
        metadata: { name, namespace, resourceVersion },
        status: fields,
      },
      'status',
    );
  const plain = underived(hasEnded ? { ...status, completionTime: formatTime(clock.wallMs()) } : status);
  const conditions = stamped(
    readinessConditions(backupReadiness(status)),
    backup.status?.conditions ?? [],
    generation,
    clock.wallMs(),
  );
  const written = await applyFirstDeclared<BackupStatus>(
    apply,
    { ...plain, observedGeneration: generation, conditions },
    plain,
  );
  informers.backups.setFromWrite(written);
  const action = 'Backup';
  if (phase === 'Completed') {
    const note = `Saved ${status.keys} keys at ${status.location}`;
    events.record(written, { type: 'Normal', reason: 'BackupCompleted', action, note });
  }
  if (hasEnded && message !== '') {
    const reason = phase === 'Failed' ? 'BackupFailed' : 'CleanupFailed';
    events.record(written, { type: 'Warning', reason, action, note: message });
  }
}
