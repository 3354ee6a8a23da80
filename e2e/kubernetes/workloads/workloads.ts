/** What people create and change. Each workload says how many pods it needs, and when it is done. */
import { COMPLETIONS, Floor, isComplete } from './checks.ts';
import { RUN_SECONDS, SLOW } from './kubelets.ts';
import { NODES, SITES, hasCondition, imageOf, ownerOf, pathOf, type SiteName } from './objects.ts';
import type { Scene } from './scene.ts';
import { STORAGE_DRIVER } from './sites.ts';

export const image = (tag: string): string => `example.test/app:${tag}`;

export interface PodOptions {
  /** The only site where the pods may run. */
  readonly pinned?: SiteName | undefined;
  /** How long the pods stay on an unreachable node; a day by default. */
  readonly tolerationSeconds?: number | undefined;
  /** 2 by default. */
  readonly graceSeconds?: number;
  /** Further fields of the pods' spec. */
  readonly pod?: object;
}

export interface WorkloadOptions extends PodOptions {
  /** Not for a DaemonSet, which has a pod on every node. */
  readonly replicas?: number;
  /** In a rollout; 1 by default. Only a Deployment can have another number. */
  readonly maxUnavailable?: number;
  /** Whether its pods are slow to start after a reconnection. */
  readonly isSlow?: boolean;
  /** Where it is created; a by default. */
  readonly at?: SiteName;
}

function podSpec({ pinned, tolerationSeconds, graceSeconds = 2, pod }: PodOptions): object {
  const toleration = { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute' };
  return {
    containers: [{ name: 'main', image: image('1') }],
    automountServiceAccountToken: false,
    terminationGracePeriodSeconds: graceSeconds,
    ...(pinned === undefined ? {} : { nodeSelector: { cell: pinned } }),
    ...(tolerationSeconds === undefined ? {} : { tolerations: [{ ...toleration, tolerationSeconds }] }),
    ...pod,
  };
}

type WorkloadKind = 'Deployment' | 'StatefulSet' | 'DaemonSet';

/** Pods that run until they are stopped, spread over the sites, and their Service. */
export class Workload {
  readonly name: string;
  readonly kind: WorkloadKind;
  private readonly scene: Scene;
  private readonly floor: Floor;
  private readonly maxUnavailable: number;

  private constructor(scene: Scene, kind: WorkloadKind, name: string, floor: Floor, maxUnavailable: number) {
    this.scene = scene;
    this.kind = kind;
    this.name = name;
    this.floor = floor;
    this.maxUnavailable = maxUnavailable;
  }

  static async create(
    scene: Scene,
    kind: WorkloadKind,
    name: string,
    options: WorkloadOptions = {},
  ): Promise<Workload> {
    const { replicas = NODES.length, maxUnavailable = 1, at = 'a' } = options;
    const labels = { app: name };
    const annotations = options.isSlow === true ? { [SLOW]: '' } : {};
    const spread = {
      maxSkew: 1,
      topologyKey: 'cell',
      whenUnsatisfiable: 'DoNotSchedule',
      nodeTaintsPolicy: 'Honor',
      labelSelector: { matchLabels: labels },
      matchLabelKeys: ['pod-template-hash'],
    };
    const spec = {
      ...(kind === 'DaemonSet' ? {} : { topologySpreadConstraints: [spread] }),
      ...podSpec(options),
    };
    const own = {
      Deployment: { replicas, strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable } } },
      StatefulSet: { replicas, serviceName: name },
      DaemonSet: {},
    };
    const workload = new Workload(scene, kind, name, new Floor(replicas), maxUnavailable);
    scene.checks.floors.set(name, workload.floor);
    scene.goals.set(name, () => workload.unsettled());
    await scene.create(at, kind, name, {
      spec: {
        ...own[kind],
        selector: { matchLabels: labels },
        template: { metadata: { labels, annotations }, spec },
      },
    });
    await scene.create(at, 'Service', name, { spec: { selector: labels, ports: [{ port: 80 }] } });
    return workload;
  }

  async scale(site: SiteName, replicas: number): Promise<void> {
    for (const one of this.scene.sites.connected ? SITES : [site]) this.floor.ask(one, replicas);
    await this.scene.patch(site, this.kind, this.name, { spec: { replicas } });
  }

  async rollOut(site: SiteName, tag: string): Promise<void> {
    this.floor.unavailable = this.maxUnavailable;
    if (this.kind === 'DaemonSet') (this.floor.rollingSites ??= new Set()).add(site);
    const containers = [{ name: 'main', image: image(tag) }];
    await this.scene.patch(site, this.kind, this.name, { spec: { template: { spec: { containers } } } });
  }

  private unsettled(): string | undefined {
    const running = this.scene.running(this.name);
    for (const site of SITES) {
      const item = this.scene.seen(site, this.kind, this.name);
      if (item === undefined) return `it is missing at ${site}`;
      const replicas = item.spec?.replicas ?? NODES.length;
      const current = running.filter(({ pod }) => imageOf(pod) === imageOf(item)).length;
      if (running.length !== replicas || current !== replicas)
        return `${site} wants ${replicas} pods; ${running.length} run, ${current} of them with its image`;
      const ready = this.scene.pods(site, this.name).filter((pod) => hasCondition(pod, 'Ready')).length;
      const complete =
        this.kind === 'DaemonSet' ? item.status?.numberAvailable === replicas : isComplete(item);
      if (ready !== replicas || !complete)
        return `${site} sees ${ready} ready pods and the status ${shownStatus(item.status)}`;
    }
    return undefined;
  }
}

export interface JobOptions extends PodOptions {
  readonly pinned: SiteName;
  /** How long each pod runs. */
  readonly seconds: number;
  readonly completions?: number;
  readonly indexed?: boolean;
}

function jobSpec(app: string, options: JobOptions): object {
  const { seconds, completions = 1, indexed = false } = options;
  const annotations = { [RUN_SECONDS]: String(seconds), [COMPLETIONS]: String(completions) };
  return {
    completions,
    parallelism: Math.min(2, completions),
    completionMode: indexed ? 'Indexed' : 'NonIndexed',
    template: {
      metadata: { labels: { app }, annotations },
      spec: { ...podSpec(options), restartPolicy: 'Never' },
    },
  };
}

function unfinished(scene: Scene, job: string, completions: number): string | undefined {
  for (const site of SITES) {
    const item = scene.seen(site, 'Job', job);
    if (!hasCondition(item, 'Complete') || item?.status?.succeeded !== completions)
      return `${job} needs ${completions} completions, and has at ${site} ${JSON.stringify(item?.status)}`;
  }
  const done = scene.sites.containers
    .ever(scene.namespace)
    .filter(({ pod, ending }) => ownerOf(pod, 'Job') === job && ending === 'completed').length;
  return done < completions ? `${job} is complete after ${done} of ${completions} runs` : undefined;
}

export async function createJob(
  scene: Scene,
  site: SiteName,
  name: string,
  options: JobOptions,
): Promise<void> {
  await scene.create(site, 'Job', name, { spec: jobSpec(name, options) });
  scene.goals.set(name, () => unfinished(scene, name, options.completions ?? 1));
}

/**
 * Creates a CronJob whose next tick is in `inSeconds`. Jobs are named after their minute, so a shorter period
 * would not make more of them.
 */
export async function createCronJob(
  scene: Scene,
  name: string,
  options: JobOptions & {
    readonly inSeconds: number;
    readonly concurrencyPolicy: 'Allow' | 'Forbid';
    /** With 0, a Job is deleted as soon as it is complete. */
    readonly successfulJobsHistoryLimit?: number;
  },
): Promise<void> {
  const { inSeconds, concurrencyPolicy, successfulJobsHistoryLimit } = options;
  await scene.create('a', 'CronJob', name, {
    spec: {
      schedule: '@every 1m',
      concurrencyPolicy,
      successfulJobsHistoryLimit,
      jobTemplate: { spec: jobSpec(name, options) },
    },
  });
  const lastScheduleTime = new Date(Date.now() + (inSeconds - 60) * 1000).toISOString();
  const status = `${pathOf('CronJob', scene.namespace, name)}/status`;
  await scene.sites.api('a').patch(status, { status: { lastScheduleTime } });
  scene.goals.set(name, () => {
    const jobs = SITES.flatMap((site) => scene.sites.views[site].list('Job', scene.namespace))
      .filter((job) => ownerOf(job, 'CronJob') === name)
      .map((job) => unfinished(scene, job.metadata.name, options.completions ?? 1));
    if (jobs.length === 0 && successfulJobsHistoryLimit !== 0) return 'it has no Job';
    // A Job that stays on this list keeps `Forbid` from ever starting another.
    const isListed = SITES.some(
      (site) => [scene.seen(site, 'CronJob', name)?.status?.active ?? []].flat().length > 0,
    );
    return jobs.find((text) => text !== undefined) ?? (isListed ? 'it lists an active Job' : undefined);
  });
}

const STORAGE = { accessModes: ['ReadWriteOnce'] };

/** Creates a volume that is deleted with its claim. `claimRef` reserves it, as a provisioner does. */
export async function createVolume(
  scene: Scene,
  site: SiteName,
  name: string,
  claimRef?: object,
): Promise<void> {
  await scene.create(site, 'PersistentVolume', name, {
    metadata: { annotations: { 'pv.kubernetes.io/provisioned-by': STORAGE_DRIVER } },
    spec: {
      ...STORAGE,
      storageClassName: scene.namespace,
      capacity: { storage: '1Gi' },
      persistentVolumeReclaimPolicy: 'Delete',
      csi: { driver: STORAGE_DRIVER, volumeHandle: name },
      claimRef,
    },
  });
}

/**
 * Creates a claim, and a pod at that site that writes to it. With `provision` the claim gets a new volume,
 * which is called NAMESPACE-CLAIM-SITE.
 */
export async function useClaim(
  scene: Scene,
  site: SiteName,
  name: string,
  provision: boolean,
): Promise<void> {
  const { namespace } = scene;
  const claim = await scene.create(site, 'PersistentVolumeClaim', name, {
    spec: { ...STORAGE, storageClassName: namespace, resources: { requests: { storage: '1Gi' } } },
  });
  const claimRef = {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    namespace,
    name,
    uid: claim.metadata.uid,
  };
  if (provision) await createVolume(scene, site, `${namespace}-${name}-${site}`, claimRef);
  const app = `${name}-writer-${site}`;
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: name } }];
  await scene.create(site, 'Pod', app, {
    metadata: { labels: { app } },
    spec: podSpec({ pinned: site, pod: { volumes } }),
  });
  await scene.until(`${app} runs`, () => scene.running(app).length === 1);
}

/** Creates a Deployment and a Secret in a namespace that the other site deletes. All must end with it. */
export async function deployIntoDoomed(scene: Scene, doomed: Scene, site: SiteName): Promise<void> {
  await Workload.create(doomed, 'Deployment', 'late', { replicas: 2, pinned: site, at: site });
  await doomed.create(site, 'Secret', 'late', { stringData: { password: 'secret' } });
  await scene.until(`the pods in ${doomed.namespace} run`, () => doomed.running('late').length === 2);
  scene.goals.set(doomed.namespace, () => {
    const left = SITES.flatMap((one) => [
      ...(doomed.seen(one, 'Namespace', doomed.namespace) === undefined ? [] : [`the namespace at ${one}`]),
      ...(['Deployment', 'ReplicaSet', 'Pod', 'Secret', 'EndpointSlice'] as const)
        .filter((kind) => scene.sites.views[one].list(kind, doomed.namespace).length > 0)
        .map((kind) => `${kind} at ${one}`),
    ]);
    return left.length === 0 ? undefined : `still there: ${left.join(', ')}`;
  });
}

function shownStatus(status: object | undefined): string {
  return JSON.stringify({ ...status, conditions: undefined });
}
