/** When the next backup is due, what the status says, and which records expire: pure functions. */
import { Cron } from 'croner';
import { BACKUP_RETRY_MS, CLOCK_SKEW_MS, FAILED_BACKUPS_KEPT } from '../limits.ts';
import { isFinished, isScheduled, type BackupStatus, type EdgeStoreBackup } from '../resource/backup.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { BackupOverview } from '../resource/status.ts';
import { canonical } from '../runtime/apply.ts';
import { formatTime } from '../runtime/timestamps.ts';

/** @throws Error if the schedule or the time zone is invalid */
function nextRunMs(schedule: string, timezone: string, afterMs: number): number {
  const zone = timezone === 'UTC' ? { utcOffset: 0 } : { timezone };
  const next = new Cron(schedule, zone).nextRun(new Date(afterMs));
  if (next === null) throw new Error('this date does not exist');
  return next.getTime();
}

/**
 * status.backup. What it says about the past stays when EdgeStoreBackups are deleted.
 * @param backups those that name the EdgeStore, the oldest first
 */
export function backupOverview(
  store: EdgeStore,
  backups: readonly EdgeStoreBackup[],
  nowMs: number,
): BackupOverview | undefined {
  // Times from a clock that was wrong would postpone all backups.
  const isFuture = (time = ''): boolean => Date.parse(time) > nowMs + CLOCK_SKEW_MS;
  const recorded = store.status?.backup ?? {};
  const before = isFuture(recorded.lastScheduleTime) || isFuture(recorded.lastSuccessTime) ? {} : recorded;
  const own = backups
    .filter(
      ({ metadata, status }) => !isFuture(metadata.creationTimestamp) && !isFuture(status?.completionTime),
    )
    .filter((each) => each.status?.edgeStoreUID === store.metadata.uid || isScheduled(each, store));
  if (store.spec.backup === undefined && own.length === 0 && before.lastSuccessTime === undefined)
    return undefined;
  const overview: { -readonly [K in keyof BackupOverview]: BackupOverview[K] } = { ...before };
  for (const backup of own) {
    const { name, creationTimestamp = '' } = backup.metadata;
    const { phase, completionTime = '' } = backup.status ?? {};
    if (phase === 'Completed' && completionTime >= (overview.lastSuccessTime ?? '')) {
      overview.lastSuccessTime = completionTime;
      overview.lastSuccessName = name;
    }
    if (isScheduled(backup, store) && creationTimestamp > (overview.lastScheduleTime ?? ''))
      overview.lastScheduleTime = creationTimestamp;
  }
  const { nextScheduleTime: _, dueTime: __, problem: ___, ...past } = overview;
  const { schedule, timeZone = 'UTC', suspend } = store.spec.backup ?? {};
  if (schedule === undefined || suspend === true || store.spec.hibernated) return past;

  const last = own.findLast((each) => isFinished(each) && isScheduled(each, store));
  const { phase, completionTime = '', message } = last?.status ?? {};
  const hasFailed = phase === 'Failed' && completionTime >= (past.lastSuccessTime ?? '');
  const firstDue = before.dueTime ?? formatTime(nowMs);
  try {
    const after = (time: string): number => nextRunMs(schedule, timeZone, Date.parse(time));
    // Also before the first backup, so that a mistake shows at once.
    const regularMs = after(past.lastScheduleTime ?? firstDue);
    const retryMs = hasFailed ? Date.parse(completionTime) + BACKUP_RETRY_MS : Infinity;
    return {
      ...past,
      nextScheduleTime:
        past.lastScheduleTime === undefined
          ? (before.nextScheduleTime ?? formatTime(nowMs))
          : formatTime(Math.min(regularMs, retryMs)),
      dueTime: past.lastSuccessTime === undefined ? firstDue : formatTime(after(past.lastSuccessTime)),
      ...(hasFailed ? { problem: `the backup ${last?.metadata.name} has failed: ${message}` } : {}),
    };
  } catch (error) {
    const problem = `the schedule "${schedule}" in ${timeZone} is invalid: ${(error as Error).message}`;
    return { ...past, dueTime: firstDue, problem };
  }
}

/**
 * The records of scheduled backups that expire when another one finishes.
 * @param others the oldest first
 * @param oldestKept the oldest file that the backup has kept; empty: it has deleted none
 */
export function expiredBackups(
  store: EdgeStore,
  others: readonly EdgeStoreBackup[],
  { phase, target }: BackupStatus,
  oldestKept = '',
): EdgeStoreBackup[] {
  const same = others.filter((each) => isScheduled(each, store) && each.status?.phase === phase);
  const kept = phase === 'Failed' ? FAILED_BACKUPS_KEPT : (store.spec.backup?.retention.count ?? Infinity);
  return same.filter(
    ({ status }, index) =>
      index <= same.length - kept ||
      ((status?.path?.split('/').at(-1) ?? '') < oldestKept &&
        canonical(status?.target) === canonical(target)),
  );
}
