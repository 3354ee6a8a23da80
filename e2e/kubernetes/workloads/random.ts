/**
 * A schedule from a seed. The seed decides what people do and what fails, but not the timing of Kubernetes.
 *
 * It leaves out what no store can make safe:
 * - Until the sites have given up each other's nodes, each counts on the other's pods. So in that time only
 *   one site changes workloads, and no change is under way when the link is cut.
 * - Kubernetes itself goes below `maxUnavailable` if a Deployment is scaled during a rollout. So a workload
 *   is either scaled or rolled out.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { SimRandom } from '../../../datastore/testing/sim-random.ts';
import { SITES, nodesOf, otherSite, pathOf, type SiteName } from './objects.ts';
import type { Scene, Schedule } from './scene.ts';
import { Workload, createCronJob, createJob, deployIntoDoomed, useClaim } from './workloads.ts';

/** The last digit of a seed chooses the fault, and the site that it hits. */
const FAULTS = [
  ['a cut', 'a'],
  ['a cut', 'b'],
  ['a cut that comes twice', 'a'],
  ['a cut that nobody has time to notice', 'a'],
  ['a cut in which a node dies', 'a'],
  ['a cut in which a node dies', 'b'],
  ['a cut that ends with a power failure', 'a'],
  ['a cut that ends with a power failure', 'b'],
  ['a machine that dies', 'a'],
  ['a machine that dies', 'b'],
] as const;
type Fault = (typeof FAULTS)[number][0];

/** Something that a person does at a site. */
type Action = (site: SiteName) => Promise<void>;

const drawToleration = (random: SimRandom): number | undefined => (random.chance(0.35) ? 1 : undefined);

/** Creates workloads, and returns for each the action that changes it. */
async function createWorkloads(scene: Scene, random: SimRandom): Promise<Action[]> {
  const kinds = ['Deployment', 'Deployment', 'Deployment', 'StatefulSet', 'DaemonSet'] as const;
  const changes: Action[] = [];
  for (const [i, kind] of kinds.entries()) {
    if (i > 1 && random.chance(0.3)) continue;
    const most = kind === 'Deployment' ? 6 : 3;
    const options = {
      replicas: 2 + random.below(most - 1),
      pinned: random.chance(0.3) ? random.pick(SITES) : undefined,
      tolerationSeconds: drawToleration(random),
      maxUnavailable: kind === 'Deployment' ? random.below(2) : 1,
    };
    const name = `${kind.toLowerCase()}-${i}`;
    scene.note(name, JSON.stringify(options));
    const workload = await Workload.create(scene, kind, name, kind === 'DaemonSet' ? {} : options);
    changes.push(
      kind !== 'DaemonSet' && random.chance(0.5)
        ? (site) => workload.scale(site, 1 + random.below(most))
        : (site) => workload.rollOut(site, String(2 + random.below(3))),
    );
  }
  return changes;
}

async function startJobs(scene: Scene, random: SimRandom): Promise<void> {
  const common = (): { pinned: SiteName; tolerationSeconds: number | undefined } => ({
    pinned: random.pick(SITES),
    tolerationSeconds: drawToleration(random),
  });
  if (random.chance(0.7)) {
    const size = {
      seconds: 2 + random.below(6),
      completions: 1 + random.below(6),
      indexed: random.chance(0.5),
    };
    await createJob(scene, random.pick(SITES), 'batch', { ...common(), ...size });
  }
  if (random.chance(0.7)) {
    const concurrencyPolicy = random.pick(['Allow', 'Forbid'] as const);
    const timing = { seconds: 1 + random.below(4), inSeconds: 1 + random.below(12) };
    await createCronJob(scene, 'cron', { ...common(), ...timing, concurrencyPolicy });
  }
}

async function runRandom(scene: Scene, random: SimRandom, fault: Fault, hit: SiteName): Promise<void> {
  const { sites } = scene;
  const doomed = random.chance(0.3) ? await scene.scratch('doomed') : undefined;
  const changes = await createWorkloads(scene, random);
  const change = async (where: readonly SiteName[], probability: number): Promise<void> => {
    for (const action of changes)
      for (const site of where) if (random.chance(probability)) await action(site);
  };
  const first = fault === 'a machine that dies' ? otherSite(hit) : random.pick(SITES);
  const both = [first, otherSite(first)];
  await scene.cut(() => startJobs(scene, random));
  if (fault === 'a machine that dies') await scene.together('death', () => sites.killMachine(hit));
  await change([first], fault === 'a cut that nobody has time to notice' ? 0.7 : 0.2);
  if (fault === 'a cut that nobody has time to notice') {
    await sleep(random.below(4_000));
    return scene.heal();
  }
  if (fault === 'a cut in which a node dies')
    await scene.together('death', () => sites.killNode(nodesOf(hit)[0]!));
  await sites.untilLost();
  const living = fault === 'a machine that dies' ? [first] : both;
  await change(living, 0.6);
  // Pods are awaited below, and one that is bound to the dead node would not start.
  if (fault !== 'a cut in which a node dies') {
    const claimers = living.filter(() => random.chance(0.5));
    await Promise.all(claimers.map((site) => useClaim(scene, site, 'data', true)));
    if (doomed !== undefined && living === both) {
      await sites.api(first).remove(pathOf('Namespace', '', doomed.namespace));
      await deployIntoDoomed(scene, doomed, otherSite(first));
    }
  }
  await sleep(1_000 + random.below(3_000));
  if (fault === 'a cut that ends with a power failure')
    await scene.together('death', () => sites.killMachine(hit));
  if (fault === 'a cut that comes twice') {
    await scene.together('first heal', () => sites.restore());
    await scene.settle();
    await scene.together('second cut', async () => {
      await sites.exchange();
      sites.cut();
    });
    await sites.untilLost();
    await change(both, 0.4);
    await sleep(random.below(2_000));
  }
  await scene.heal();
}

export function randomSchedule(seed: number): Schedule {
  const [fault, hit] = FAULTS[seed % FAULTS.length]!;
  return {
    name: `seed-${seed}`,
    description: fault.includes('die') || fault.includes('failure') ? `${fault} at ${hit}` : fault,
    run: (scene) => runRandom(scene, new SimRandom(seed), fault, hit),
  };
}
