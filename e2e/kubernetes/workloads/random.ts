/**
 * A schedule from a seed. The seed decides what people do and what fails, but not the timing of Kubernetes.
 *
 * It leaves out what no store can make safe:
 * - Until the sites have given up each other's nodes, each counts on the other's pods. So in that time only
 *   one site changes workloads, and no change is under way when the link is cut.
 * - Kubernetes itself goes below `maxUnavailable` if a Deployment is scaled during a rollout. So a workload
 *   is either scaled or rolled out.
 * - Without a grace period, Kubernetes replaces the pod of a StatefulSet while it still runs.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { SimRandom } from '../../../datastore/testing/sim-random.ts';
import { SITES, nodesOf, otherSite, pathOf, type SiteName } from './objects.ts';
import type { Scene, Schedule } from './scene.ts';
import { NODE_LEASE_SECONDS } from './shipped.ts';
import type { Sites } from './sites.ts';
import { Workload, createCronJob, createJob, deployIntoDoomed, useClaim } from './workloads.ts';

/** The last digit of a seed chooses the fault. */
const FAULTS = {
  cut: 'a cut',
  flapping: 'a cut after which the link flaps',
  twice: 'a cut that comes twice',
  unnoticed: 'a cut that nobody has time to notice',
  deadNode: 'a cut in which a node of SITE dies',
  lateNodes: 'a cut in which SITE loses power, and its control plane returns before its nodes',
  powerCut: 'a cut that ends with a power failure at SITE',
  deadMachine: 'a machine that dies at SITE',
  thirdSite: 'a cut between three sites, of which one returns late',
  eviction: 'a cut in which two sites evict SITE',
} as const;
type Fault = keyof typeof FAULTS;
/** So many seeds in a row hit the same site with a fault, and can share it. */
export const SEEDS_PER_SITE = 30;

/** Something that a person does, or a tool that applies the same at several sites. */
type Action = (sites: readonly SiteName[]) => Promise<void>;

const drawToleration = (random: SimRandom): number | undefined => (random.chance(0.35) ? 1 : undefined);

/** Creates workloads, and returns for each the action that changes it. */
async function createWorkloads(scene: Scene, random: SimRandom): Promise<Action[]> {
  const kinds = ['Deployment', 'Deployment', 'Deployment', 'StatefulSet', 'DaemonSet'] as const;
  const changes: Action[] = [];
  for (const [i, kind] of kinds.entries()) {
    if (i > 1 && random.chance(0.3)) continue;
    const most = kind === 'Deployment' ? 6 : 3;
    const pods = {
      isSlow: random.chance(0.5),
      graceSeconds: random.chance(0.3) && kind !== 'StatefulSet' ? 0 : 30,
    };
    const options = {
      ...pods,
      replicas: 2 + random.below(most - 1),
      pinned: random.chance(0.3) ? random.pick(SITES) : undefined,
      tolerationSeconds: drawToleration(random),
      maxUnavailable: kind === 'Deployment' ? random.below(2) : 1,
    };
    const name = `${kind.toLowerCase()}-${i}`;
    scene.note(name, JSON.stringify(options));
    const workload = await Workload.create(scene, kind, name, kind === 'DaemonSet' ? pods : options);
    const isScaled = kind !== 'DaemonSet' && random.chance(0.5);
    changes.push(async (sites) => {
      const [replicas, tag] = [1 + random.below(most), String(2 + random.below(3))];
      for (const site of sites)
        await (isScaled ? workload.scale(site, replicas) : workload.rollOut(site, tag));
    });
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

/** What happens between the last change and the heal. */
const endings: Partial<Record<Fault, (sites: Sites, hit: SiteName, random: SimRandom) => Promise<void>>> = {
  powerCut: (sites, hit) => sites.killMachine(hit),
  eviction: (sites, hit) => sites.evict(hit),
  async lateNodes(sites, hit) {
    await sites.killMachine(hit);
    await sleep(NODE_LEASE_SECONDS * 1_000);
    await sites.reconnect();
    await sites.untilReconnected();
  },
  async thirdSite(sites, _, random) {
    await sites.reconnect('c');
    await sleep(random.below(10_000));
  },
  async flapping(sites, _, random) {
    for (let flap = 0; flap < 3; flap++) {
      await sites.reconnect();
      await sleep(random.below(3_000));
      sites.cut();
      await sleep(1_000 + random.below(5_000));
    }
  },
};

async function runRandom(scene: Scene, random: SimRandom, fault: Fault, hit: SiteName): Promise<void> {
  const { sites } = scene;
  const doomed = random.chance(0.3) ? await scene.scratch('doomed') : undefined;
  const changes = await createWorkloads(scene, random);
  const change = async (where: readonly SiteName[], probability: number): Promise<void> => {
    for (const action of changes)
      for (const group of random.chance(0.4) ? [where] : where.map((site) => [site]))
        if (random.chance(probability)) await action(group);
  };
  const first = fault === 'deadMachine' ? otherSite(hit) : random.pick(SITES);
  const both = [first, otherSite(first)];
  await scene.cut(() => startJobs(scene, random), fault === 'eviction' ? hit : undefined);
  if (fault === 'deadMachine') await scene.together('death', () => sites.killMachine(hit));
  await change([first], fault === 'unnoticed' ? 0.7 : 0.2);
  if (fault === 'unnoticed') {
    await sleep(random.below(4_000));
    return scene.heal();
  }
  if (fault === 'deadNode') await scene.together('death', () => sites.killNode(nodesOf(hit)[0]!));
  await sites.untilLost();
  const living = fault === 'deadMachine' ? [first] : both;
  await change(living, 0.6);
  // Pods are awaited below, and one that is bound to the dead node would not start.
  if (fault !== 'deadNode') {
    const claimers = living.filter(() => random.chance(0.5));
    await Promise.all(claimers.map((site) => useClaim(scene, site, 'data', true)));
    if (doomed !== undefined && living === both) {
      await sites.api(first).remove(pathOf('Namespace', '', doomed.namespace));
      await deployIntoDoomed(scene, doomed, otherSite(first));
    }
  }
  await sleep(1_000 + random.below(3_000));
  await scene.together('ending', () => endings[fault]?.(sites, hit, random));
  if (fault === 'twice') {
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
  const faults = Object.keys(FAULTS) as Fault[];
  const fault = faults[seed % faults.length]!;
  const hit = SITES[(seed + Math.floor(seed / SEEDS_PER_SITE)) % SITES.length]!;
  return {
    name: `seed-${seed}`,
    description: FAULTS[fault].replace('SITE', hit),
    needsThirdSite: fault === 'thirdSite' || fault === 'eviction',
    run: (scene) => runRandom(scene, new SimRandom(seed), fault, hit),
  };
}
