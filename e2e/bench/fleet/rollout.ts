/**
 * A new image for a shared Deployment at many sites, until the hub shows it as ready at all of them. Beside it,
 * in turns: the same change with hub and sites of 0.5.0, which had no such status, until every site has it.
 *
 *   node e2e/bench/fleet/rollout.ts [--sites 1000] [--objects 200] [--rounds 5]
 */
import { mkdirSync, symlinkSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { numberAt } from '../../../datastore/fleet/objects/health.ts';
import { decode, encode } from '../../../datastore/merge/codec/codec.ts';
import { fields, number, replaceAt } from '../../../datastore/merge/tree.ts';
import { PATIENCE_SECONDS } from '../../fleet/site.ts';
import { pathOf } from '../../kubernetes/workloads/objects.ts';
import { ROOT } from '../../support/edgestore.ts';
import { output } from '../../support/output.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { progress } from '../figures/part.ts';
import { median } from '../figures/method.ts';
import { hasImage, pushes } from './many.ts';
import { forEach, secondsUntil, whole } from './measure.ts';
import type { SimulatedSite } from './simulated.ts';

const RELEASE = '5b79a589c4c29dff2481f84a9c7bfa91d95cf111';
const GOAL = 2;
const SHARED = pathOf('Deployment', 'fleet--stock');

const { values } = parseArgs({
  options: {
    sites: { type: 'string', default: '1000' },
    objects: { type: 'string', default: '200' },
    rounds: { type: 'string', default: '5' },
  },
});
const [count, objects, rounds] = [Number(values.sites), Number(values.objects), Number(values.rounds)];
if (![count, objects, rounds].every((one) => Number.isInteger(one) && one > 0))
  throw new Error('--sites, --objects and --rounds must be at least 1');

/** Plays a site's controllers: each new version of the Deployment is ready at once. */
async function reportReady({ kv }: SimulatedSite): Promise<void> {
  kv.watch('/registry/deployments/', (await kv.txn({})).revision, ({ key, entry }) => {
    const web = decode(entry!.value)!;
    const observedGeneration = numberAt(web.tree, 'metadata', 'generation');
    if (numberAt(web.tree, 'status', 'observedGeneration') === observedGeneration) return;
    const counts = {
      observedGeneration,
      replicas: 1,
      updatedReplicas: 1,
      readyReplicas: 1,
      availableReplicas: 1,
    };
    const status = fields(Object.entries(counts).map(([name, value]) => [name, number(String(value))]));
    const value = encode({ ...web, tree: replaceAt(web.tree, ['status'], status) });
    void kv.txn({ unchanged: [[key, entry!.modRevision]], writes: [{ key, value }] });
  });
}

interface Deployment {
  readonly metadata: { readonly generation: number; readonly annotations?: Record<string, string> };
  readonly status: { readonly observedGeneration?: number };
}

interface Contender extends AsyncDisposable {
  /** @returns the seconds that it takes */
  change(image: string): Promise<number>;
}

/** @param root of the sources from which hub and sites run */
async function startFleet(root: string, hasStatus: boolean): Promise<Contender> {
  const { Hub } = (await import(`${root}/e2e/fleet/hub.ts`)) as typeof import('../../fleet/hub.ts');
  const { enrolment, kvOf, objectsLike } = (await import(
    `${root}/e2e/bench/fleet/simulated.ts`
  )) as typeof import('./simulated.ts');
  const dir = TempDir.create('fleet-rollout');
  const hub = await Hub.start(dir);
  await hub.plane.start(PATIENCE_SECONDS);
  const [{ api }, kv] = [hub.plane, kvOf(hub.etcd)];
  const [enrol, writes] = [await enrolment(hub, kv), (await objectsLike(hub, kv))(objects, 0)];
  const sites: SimulatedSite[] = [];
  await forEach(0, count, Infinity, async (i) => {
    const site = await enrol(i);
    await site.kv.txn({ writes });
    if (hasStatus) await reportReady(site);
    site.connect();
    await until(
      `${site.name} has pushed its objects`,
      PATIENCE_SECONDS,
      () => site.kv.entries.size > 2 * objects,
      50,
    );
    sites.push(site);
  });
  const labels = { app: 'web' };
  const templateOf = (image: string): object => ({
    metadata: { labels },
    spec: { containers: [{ name: 'web', image }] },
  });
  await api.create(pathOf('Namespace'), { metadata: { name: 'fleet--stock' } });
  await api.create(SHARED, {
    metadata: { name: 'web' },
    spec: { selector: { matchLabels: labels }, template: templateOf('none') },
  });

  async function isShownReady(): Promise<boolean> {
    const { metadata, status } = (await api.get(`${SHARED}/web`)) as Deployment;
    return (
      status.observedGeneration === metadata.generation &&
      metadata.annotations?.['edgestore.dev/status'] === `${count} ready`
    );
  }
  return {
    async change(image) {
      const patched = api.patch(`${SHARED}/web`, { spec: { template: templateOf(image) } });
      const seconds = await secondsUntil(
        PATIENCE_SECONDS,
        () => sites.every((site) => hasImage(site, image)) && (!hasStatus || isShownReady()),
      );
      await patched;
      // The copies that are still on their way up must not slow the other fleet.
      for (let before = -1; before !== (before = await pushes(hub));) await sleep(1_500);
      return seconds;
    },
    async [Symbol.asyncDispose]() {
      for (const site of sites) site.disconnect();
      kv.close();
      await hub[Symbol.asyncDispose]();
      dir.remove();
    },
  };
}

async function measure(): Promise<number> {
  await using dir = TempDir.create('fleet-release');
  mkdirSync(dir.join('release'));
  await output('git', ['archive', '-o', dir.join('release.tar'), RELEASE]);
  await output('tar', ['-xf', dir.join('release.tar')], dir.join('release'));
  symlinkSync(`${ROOT}/node_modules`, dir.join('release', 'node_modules'));
  await using released = await startFleet(dir.join('release'), false);
  await using present = await startFleet(ROOT, true);
  const ratios: number[] = [];
  // The first round warms both up.
  for (let round = 0; round <= rounds; round++) {
    const [before, now] = [await released.change(`web:${round}.0`), await present.change(`web:${round}.0`)];
    progress(`round ${round}: ${before.toFixed(1)} s at 0.5.0, ${now.toFixed(1)} s with the status`);
    if (before + now === Infinity) throw new Error('the change has not reached all sites');
    if (round > 0) ratios.push(now / before);
  }
  const [least, most] = [Math.min(...ratios), Math.max(...ratios)].map((one) => one.toFixed(2));
  console.log(
    `${whole(count)} sites of ${objects} objects: a change with its status takes ${median(ratios).toFixed(2)} ` +
      `times as long as the change alone at 0.5.0 (${least} to ${most}; the goal is at most ${GOAL})`,
  );
  return median(ratios);
}

process.exit((await measure()) <= GOAL ? 0 : 1);
