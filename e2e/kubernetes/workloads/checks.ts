/** What must hold at every moment in one namespace. Each change, start and end is judged. */
import type { Container, Containers } from './containers.ts';
import {
  SITES,
  claimsOf,
  hasCondition,
  hasEnded,
  isDeleting,
  ownerOf,
  readyAddresses,
  siteOfNode,
  type Item,
  type Kind,
  type SiteName,
} from './objects.ts';
import type { Change, View } from './view.ts';

/** The annotation of a pod that says how many pods its Job needs. */
export const COMPLETIONS = 'example.test/completions';
const INDEX = 'batch.kubernetes.io/job-completion-index';
/** An endpoint may go this long before its container, because the two changes travel apart. */
const ENDPOINT_LEAD_MS = 500;

export interface Violation {
  readonly check: string;
  readonly text: string;
  /** Parts of the names of the objects whose history explains it. */
  readonly names: readonly string[];
  readonly atMs: number;
}

export interface Observed {
  readonly views: Readonly<Record<SiteName, Pick<View, 'get' | 'list'>>>;
  readonly containers: Containers;
  readonly connected?: boolean;
  readonly deadNodes?: ReadonlySet<string>;
}

/** How many pods of a workload must run. */
export class Floor {
  /** What the strategy allows; 0 until a rollout begins. */
  unavailable = 0;
  /** For a DaemonSet: the sites that have begun a rollout. Kubernetes counts only the nodes that it reaches. */
  rollingSites: Set<SiteName> | undefined;
  private readonly asked: Record<SiteName, number>;
  /** A higher number counts only once the site has reached it. */
  private readonly wanted: Record<SiteName, number>;

  constructor(replicas: number) {
    this.asked = { a: replicas, b: replicas };
    this.wanted = { a: replicas, b: replicas };
  }

  get pods(): number {
    return Math.min(this.wanted.a, this.wanted.b) - this.unavailable;
  }

  ask(site: SiteName, replicas: number): void {
    this.asked[site] = replicas;
    this.wanted[site] = Math.min(this.wanted[site], replicas);
  }

  reached(site: SiteName, replicas: number): void {
    if (replicas === this.asked[site]) this.wanted[site] = replicas;
  }
}

/** Whether a Deployment or StatefulSet has exactly the pods of its present spec. */
export function isComplete({ metadata, spec, status = {} }: Item): boolean {
  const counts = [status.replicas, status.updatedReplicas, status.availableReplicas];
  return (
    status.observedGeneration === metadata.generation &&
    counts.every((count) => (count ?? 0) === spec?.replicas)
  );
}

export class Checks {
  /** By the label `app` of the pods, which is the name of the workload. */
  readonly floors = new Map<string, Floor>();
  /** Services that both sites have created. Their Endpoints are replaced, by ones with the same pods. */
  readonly createdTwice = new Set<string>();
  private readonly namespace: string;
  private readonly observed: Observed;
  private readonly found: Violation[] = [];
  /** The uids of the local pods that are ready endpoints, by site, kind and Service. */
  private readonly endpoints = new Map<string, Set<string>>();
  private readonly vanished: { container: Container; version: bigint; violation: Violation }[] = [];
  /** Those that their own site has shown as ready. One that starts after a boot is not, at first. */
  private readonly serving = new Set<Container>();
  /** The resource version at which a pod's own site first showed that it ends, by site and uid. */
  private readonly endVersions = new Map<string, bigint>();
  /** The claim through which each volume got its data. */
  private readonly volumesWithData = new Map<string, string>();

  constructor(namespace: string, observed: Observed) {
    this.namespace = namespace;
    this.observed = observed;
  }

  /** The first violation of each check by each workload. */
  violations(): Violation[] {
    // Pods and endpoints come by different watches, so only now it is known which change was first.
    const early = this.vanished.filter(({ container: { site, pod, endedMs }, version, violation }) => {
      const endVersion = this.endVersions.get(`${site}/${pod.metadata.uid}`);
      if (endVersion !== undefined && endVersion <= version) return false;
      return (endedMs ?? performance.now()) - violation.atMs > ENDPOINT_LEAD_MS;
    });
    const first = new Map<string, Violation>();
    for (const one of [...this.found, ...early.map(({ violation }) => violation)]) {
      const key = `${one.check}/${one.names[0]}`;
      if (!first.has(key)) first.set(key, one);
    }
    return [...first.values()];
  }

  started(container: Container): void {
    const { pod, site } = container;
    if (pod.metadata.namespace !== this.namespace) return;
    if (hasCondition(pod, 'Ready')) this.serving.add(container);
    this.checkJob(container);
    this.checkIdentity(container);
    for (const claim of claimsOf(pod)) {
      const bound = this.observed.views[site].get('PersistentVolumeClaim', this.namespace, claim);
      if (bound?.spec?.volumeName !== undefined) this.volumesWithData.set(bound.spec.volumeName, claim);
    }
  }

  ended({ pod, ending }: Container): void {
    const app = pod.metadata.labels?.['app'] ?? '';
    const floor = this.floors.get(app);
    if (pod.metadata.namespace !== this.namespace || floor === undefined || ending !== 'stopped') return;
    const all = this.observed.containers.ever(this.namespace, app);
    const running = all.filter((one) => one.ending === undefined).length;
    // No controller can know at once that a node has died.
    const lost = all.filter((one) => one.ending === 'lost');
    const needed = floor.pods - lost.length - this.unreachedBy(floor, lost);
    if (running < needed)
      this.report('too few pods', [app], `${app} has ${running} running pods and needs ${needed}`);
  }

  /** How many pods of a DaemonSet may be missing on nodes that its controller does not reach. */
  private unreachedBy({ rollingSites, unavailable }: Floor, lost: readonly Container[]): number {
    if (rollingSites === undefined) return 0;
    const { connected = true, deadNodes = [] } = this.observed;
    const diedEmpty = [...deadNodes].filter((node) => !lost.some((one) => one.node === node)).length;
    return diedEmpty + (!connected && rollingSites.size > 1 ? unavailable : 0);
  }

  changed(change: Change): void {
    const { site, kind, item, removed } = change;
    if (kind === 'PersistentVolume') this.checkVolume(change);
    if (item.metadata.namespace !== this.namespace) return;
    if (kind === 'EndpointSlice' || kind === 'Endpoints') this.checkEndpoints(change);
    if ((kind === 'Deployment' || kind === 'StatefulSet') && isComplete(item))
      this.floors.get(item.metadata.name)?.reached(site, item.spec!.replicas!);
    if (kind === 'Pod' && hasCondition(item, 'Ready'))
      for (const one of this.observed.containers.running(this.namespace))
        if (one.site === site && one.pod.metadata.uid === item.metadata.uid) this.serving.add(one);
    const key = `${site}/${item.metadata.uid}`;
    if (kind === 'Pod' && (removed || isDeleting(item) || hasEnded(item)) && !this.endVersions.has(key))
      this.endVersions.set(key, BigInt(item.metadata.resourceVersion));
  }

  report(check: string, names: readonly string[], text: string): void {
    this.found.push({ check, names, text, atMs: performance.now() });
  }

  /** A Job is known by its name, which for that of a CronJob includes the tick. */
  private checkJob({ pod }: Container): void {
    const job = ownerOf(pod, 'Job');
    if (job === undefined || !SITES.some((site) => pod.spec?.nodeSelector?.['cell'] === site)) return;
    const index = pod.metadata.annotations?.[INDEX];
    const runs = this.observed.containers
      .ever(this.namespace)
      .filter((one) => ownerOf(one.pod, 'Job') === job && one.pod.metadata.annotations?.[INDEX] === index)
      .filter((one) => one.ending !== 'lost').length;
    const allowed = index === undefined ? Number(pod.metadata.annotations?.[COMPLETIONS] ?? 1) : 1;
    const what = index === undefined ? job : `index ${index} of ${job}`;
    if (runs > allowed) this.report('a Job runs twice', [job], `${what} has ${runs} runs, not ${allowed}`);
  }

  private checkIdentity({ pod }: Container): void {
    if (ownerOf(pod, 'StatefulSet') === undefined) return;
    const { name } = pod.metadata;
    const nodes = this.observed.containers
      .running(this.namespace)
      .filter((one) => one.pod.metadata.name === name)
      .map((one) => one.node);
    if (nodes.length > 1)
      this.report('a StatefulSet pod runs twice', [name], `${name} runs on ${nodes.join(' and ')}`);
  }

  private checkVolume({ site, item, removed }: Change): void {
    const { name } = item.metadata;
    const claim = this.volumesWithData.get(name);
    if (claim === undefined) return;
    // With the policy Retain, the data stay until a person decides.
    const doomed =
      ['Released', 'Failed'].includes(item.status?.phase ?? '') &&
      item.spec?.persistentVolumeReclaimPolicy !== 'Retain';
    if (!doomed && !removed && !isDeleting(item)) return;
    const state = doomed ? 'released for deletion' : 'deleted';
    this.report('a volume with data is released', [name, claim], `${name} is ${state} at ${site}`);
  }

  private checkEndpoints({ site, kind, item, removed }: Change): void {
    const service = serviceOf(kind, item);
    if (removed && kind === 'Endpoints' && this.createdTwice.has(service)) return;
    // An endpoint may move from one slice to another.
    const ready = this.observed.views[site]
      .list(kind, this.namespace)
      .filter((one) => serviceOf(kind, one) === service)
      .flatMap(readyAddresses)
      .filter(({ nodeName }) => siteOfNode(nodeName) === site);
    const now = new Set(ready.map(({ targetRef }) => targetRef?.uid ?? ''));
    const key = `${site}/${kind}/${service}`;
    const before = this.endpoints.get(key);
    this.endpoints.set(key, now);
    for (const container of this.observed.containers.running(this.namespace)) {
      const { uid, name } = container.pod.metadata;
      if (container.site !== site || !this.serving.has(container)) continue;
      if (before?.has(uid) !== true || now.has(uid)) continue;
      const text = `${name} runs at ${site}, but has left the ${kind} of ${service} there`;
      const violation = { check: 'an endpoint vanishes', names: [service], text, atMs: performance.now() };
      this.vanished.push({ container, version: BigInt(item.metadata.resourceVersion), violation });
    }
  }
}

const serviceOf = (kind: Kind, { metadata }: Item): string =>
  kind === 'Endpoints' ? metadata.name : (metadata.labels?.['kubernetes.io/service-name'] ?? '');
