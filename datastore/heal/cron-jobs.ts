/**
 * During a cut, the controllers of both sides make a Job for each tick of a CronJob, with the same name. If
 * its pods can run on one side only, the Jobs of the other stay idle, and must not run after the heal. Where
 * both Jobs still exist, the merge sees to that (merge/kinds/preferences.ts).
 */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { rankOfJob } from '../merge/kinds/preferences.ts';
import { itemsAt, textAt } from '../merge/tree.ts';
import { controllerOf, namespaceOf, withItems } from './fields.ts';
import { JOBS } from './jobs.ts';
import type { HealRule, Objects } from './rule.ts';

export const CRON_JOBS = 'cronjobs/';

/** The controller names a Job after its CronJob and the minute of the tick. @returns null for others */
export function tickOf(
  job: DecodedObject | null,
): { readonly cronJob: string; readonly atMs: number } | null {
  if (job === null) return null;
  // `kubectl create job --from` sets the same owner, and people put dates into names.
  if (textAt(job.tree, 'metadata', 'annotations', 'cronjob.kubernetes.io/instantiate') !== '') return null;
  const [, name, minute] = /^(.+)-(\d{8,})$/.exec(textAt(job.tree, 'metadata', 'name')) ?? [];
  if (name === undefined || controllerOf(job, 'batch/v1', 'CronJob')?.name !== name) return null;
  return { cronJob: `${CRON_JOBS}${namespaceOf(job)}/${name}`, atMs: Number(minute) * 60_000 };
}

const lastTickMsOf = (cronJob: DecodedObject | null): number =>
  Date.parse(textAt(cronJob?.tree, 'status', 'lastScheduleTime')) || 0;

/**
 * The controller takes a Job off the active list if its name is gone, but not if a namesake has won. With
 * `concurrencyPolicy: Forbid` it would never start another.
 */
function dropLostJobs(objects: Objects, path: string): void {
  const cronJob = objects.get(path);
  if (cronJob === null) return;
  const listed = itemsAt(cronJob.tree, 'status', 'active');
  const active = listed.filter((reference) => {
    const job = objects.get(`${JOBS}${namespaceOf(cronJob)}/${textAt(reference, 'name')}`);
    return job === null || job.uid === textAt(reference, 'uid');
  });
  if (active.length < listed.length) objects.write(path, withItems(cronJob, ['status', 'active'], active));
}

export function cronJobRules(objects: Objects): HealRule[] {
  /** Of the CronJobs that a peer is changing: the last tick that this side knew before. */
  const lastTicksMs = new Map<string, number>();
  const lastTickMsBefore = (path: string): number => lastTicksMs.get(path) ?? lastTickMsOf(objects.get(path));
  const cronJobs: HealRule = {
    resource: CRON_JOBS,
    when: 'either',
    amend({ path, shown }) {
      lastTicksMs.set(path, lastTicksMs.get(path) ?? lastTickMsOf(shown));
      return null;
    },
    review(path) {
      lastTicksMs.delete(path);
      dropLostJobs(objects, path);
    },
  };
  const ticks: HealRule = {
    resource: JOBS,
    when: 'either',
    // This side has dealt with the tick, and cleaned up. The deletion of its Job may be forgotten (rule 8).
    amend({ shown, arrived }) {
      const tick = shown === null ? tickOf(arrived) : null;
      if (tick === null || rankOfJob(arrived!.tree) > 0 || lastTickMsBefore(tick.cronJob) < tick.atMs)
        return null;
      return { object: null, takenBack: 'a Job for a tick that is over' };
    },
    review(path) {
      const cronJob = tickOf(objects.get(path))?.cronJob;
      // Otherwise it has a review of its own.
      if (cronJob !== undefined && !lastTicksMs.has(cronJob)) dropLostJobs(objects, cronJob);
    },
  };
  return [ticks, cronJobs];
}
