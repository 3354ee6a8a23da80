/**
 * Reconciles the backups and the bootstrap of one EdgeStore. It runs after the reconciler of the replicas,
 * in the same worker, and only tells it through status.backup and status.bootstrap.
 */
import { timeInName } from '../../datastore/base/text.ts';
import { kinds } from '../desired/kinds.ts';
import { INSTANCE_LABEL } from '../desired/names.ts';
import { KEEP_ANNOTATIONS } from '../desired/ownerless.ts';
import { WORKER_PROGRESS_MS } from '../limits.ts';
import { SCHEDULE_LABEL, isFinished } from '../resource/backup.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import { UNOBSERVED, type BackupOverview } from '../resource/status.ts';
import type { ReconcileResult } from '../runtime/controller.ts';
import { formatTime } from '../runtime/timestamps.ts';
import type { PendingEvent } from '../scale/plan.ts';
import { advanceBackups, snapshotSources } from './backups.ts';
import { advanceBootstrap } from './bootstrap.ts';
import { backupOverview } from './schedule.ts';
import { createObject, type BackupPorts } from './workers.ts';

/** The schedule needs no timer: each EdgeStore is reconciled every --look-interval. */
export async function reconcileBackups(ports: BackupPorts, key: string): Promise<ReconcileResult> {
  const { informers } = ports;
  const found = informers.edgestore(key);
  const store = found?.metadata.deletionTimestamp === undefined ? found : undefined;
  // Without the list, the Job of a running backup would look abandoned.
  if (informers.knowsBackups) await advanceBackups(ports, key, store);
  if (store?.status !== undefined && store.status.observedGeneration !== UNOBSERVED)
    await updateStore(ports, key, store);
  return informers.backupsOf(key).every(isFinished) ? {} : { requeueAfterMs: WORKER_PROGRESS_MS };
}

async function updateStore(ports: BackupPorts, key: string, store: EdgeStore): Promise<void> {
  const bootstrap = await advanceBootstrap(ports, key, store);
  const backup = await advanceSchedule(ports, key, store);
  const { backup: _, bootstrap: before, ...status } = store.status ?? {};
  const events: PendingEvent[] = [];
  if (bootstrap?.phase === 'Completed' && before?.phase !== 'Completed')
    events.push({
      type: 'Normal',
      reason: 'BootstrapCompleted',
      note: `Loaded ${bootstrap.keys} keys from ${bootstrap.location}`,
    });
  if (bootstrap?.phase === 'Skipped' && before?.phase !== 'Skipped')
    events.push({ type: 'Warning', reason: 'BootstrapSkipped', note: bootstrap.message ?? '' });
  await ports.statusWriter.write(
    store,
    {
      ...status,
      ...(backup === undefined ? {} : { backup }),
      ...(bootstrap === undefined ? {} : { bootstrap }),
    },
    events,
  );
  ports.metrics.backup(key, backup);
}

/** Creates an EdgeStoreBackup if one is due: only one, however many times have been missed. */
async function advanceSchedule(
  ports: BackupPorts,
  key: string,
  store: EdgeStore,
): Promise<BackupOverview | undefined> {
  const nowMs = ports.clock.wallMs();
  const backups = ports.informers.backupsOf(key);
  const overview = backupOverview(store, backups, nowMs);
  const nextMs = Date.parse(overview?.nextScheduleTime ?? '');
  const canStart = !store.spec.paused && backups.every(isFinished) && snapshotSources(store).length > 0;
  if (!(nextMs <= nowMs && canStart)) return overview;
  if (!ports.informers.knowsBackups)
    return { ...overview, problem: 'the operator cannot list EdgeStoreBackups: install their CRD' };
  const { name, namespace, uid } = store.metadata;
  const backupName = `${name}-${timeInName(nextMs)}`;
  const started = { ...overview, lastScheduleTime: formatTime(nowMs) };
  // An earlier run may have ended before it wrote the status.
  if (backups.some(({ metadata }) => metadata.name === backupName)) return started;
  // It has no owner, so that it outlives the EdgeStore.
  const problem = await createObject(ports, kinds.backup, {
    metadata: {
      name: backupName,
      namespace,
      labels: { [INSTANCE_LABEL]: name, [SCHEDULE_LABEL]: uid },
      annotations: KEEP_ANNOTATIONS,
    },
    spec: { edgeStoreName: name },
  });
  return problem === null ? started : { ...overview, problem };
}
