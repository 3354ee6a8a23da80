/** Work that must be done once, and pods that must exist once. */
import { SITES, hasCondition, nodesOf, pathOf, type SiteName } from '../objects.ts';
import type { Schedule } from '../scene.ts';
import { Workload, createCronJob, createJob } from '../workloads.ts';

export const cronJob: Schedule = {
  name: 'cron-job',
  description: 'each tick of a pinned CronJob runs once',
  async run(scene) {
    // Which site's Job wins a merge is chance, so there is a CronJob at each.
    await scene.separate(async () => {
      const common = { seconds: 1, inSeconds: 8 };
      await createCronJob(scene, 'at-a', { ...common, pinned: 'a', concurrencyPolicy: 'Allow' });
      await createCronJob(scene, 'at-b', { ...common, pinned: 'b', concurrencyPolicy: 'Allow' });
      await createCronJob(scene, 'forbid', { ...common, pinned: 'b', concurrencyPolicy: 'Forbid' });
      await createCronJob(scene, 'tidy', {
        ...common,
        pinned: 'b',
        concurrencyPolicy: 'Allow',
        successfulJobsHistoryLimit: 0,
      });
    });
    await scene.until('each site has made all Jobs, and completed its own', () =>
      SITES.every((site) => {
        const jobs = scene.sites.views[site].list('Job', scene.namespace);
        return (
          jobs.length >= 3 &&
          jobs.filter((job) => hasCondition(job, 'Complete')).length >= (site === 'a' ? 1 : 2)
        );
      }),
    );
    const tidy = (site: SiteName): number =>
      scene.sites.views[site]
        .list('Job', scene.namespace)
        .filter(({ metadata }) => metadata.name.startsWith('tidy')).length;
    await scene.until(
      'b has run a Job and deleted it, and its namesake waits at a',
      () => scene.sites.containers.ever(scene.namespace).length >= 4 && tidy('a') === 1 && tidy('b') === 0,
    );
    await scene.heal();
  },
};

export const job: Schedule = {
  name: 'job',
  description: 'what a pinned Job has counted stays counted',
  async run(scene) {
    scene.onChange(({ site, kind, item, before }) => {
      const { name } = item.metadata;
      if (kind === 'Job' && item.spec?.template?.spec.nodeSelector?.['cell'] === site)
        scene.expect(
          (item.status?.succeeded ?? 0) >= (before?.status?.succeeded ?? 0),
          name,
          'the count never falls',
        );
    });
    await scene.separate(async () => {
      for (const pinned of SITES) {
        await createJob(scene, pinned, `short-${pinned}`, {
          pinned,
          seconds: 3,
          completions: 4,
          indexed: true,
        });
        await createJob(scene, pinned, `plain-${pinned}`, { pinned, seconds: 3, completions: 4 });
      }
      await createJob(scene, 'b', 'long', { pinned: 'b', seconds: 7, completions: 10, indexed: true });
      await scene.until(
        'all Jobs have pods',
        () => scene.sites.containers.ever(scene.namespace).length >= 10,
      );
    });
    await scene.until('the short Jobs are complete at their sites', () =>
      SITES.every((site) => hasCondition(scene.seen(site, 'Job', `short-${site}`), 'Complete')),
    );
    await scene.heal();
  },
};

export const statefulSet: Schedule = {
  name: 'stateful-set',
  description: 'a pending pod of a StatefulSet that comes to fit at both sites runs once',
  async run(scene) {
    const label = { [`example.test/${scene.namespace}`]: 'fits' };
    await Workload.create(scene, 'StatefulSet', 'db', { replicas: 1, pod: { nodeSelector: label } });
    const goal = scene.goals.get('db')!;
    scene.goals.delete('db');
    await scene.until('the pod waits', () => SITES.every((site) => scene.pods(site, 'db').length === 1));
    await scene.separate();
    for (const site of SITES)
      await scene.sites
        .api(site)
        .patch(pathOf('Node', '', nodesOf(site)[0]), { metadata: { labels: label } });
    // A site may be right not to start it, so this wait may end either way.
    await scene.until('', () => scene.running('db').length === 2, 5).catch(() => undefined);
    scene.goals.set('db', goal);
    await scene.heal();
  },
};
