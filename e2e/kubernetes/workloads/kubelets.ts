/**
 * The simulated kubelets of one site. They know only what the apiserver of their site says. Like real ones
 * they never undo the end of a container, and they correct a status that somebody else has written.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { KubeError, type KubeApi } from '../kube-api.ts';
import type { Container, Containers } from './containers.ts';
import {
  claimsOf,
  hasCondition,
  hasEnded,
  isDeleting,
  nodesOf,
  pathOf,
  type Item,
  type SiteName,
} from './objects.ts';
import { NODE_LEASE_SECONDS } from './shipped.ts';
import type { Change, View } from './view.ts';

/** The annotation of a pod that completes after so many seconds. */
export const RUN_SECONDS = 'example.test/run-seconds';
/** The annotation of a pod that is slow to start after a reconnection. */
export const SLOW = 'example.test/slow';
const HEARTBEAT_MS = 2_000;
/** A pod takes time to start and to end, so that pods which are replaced together are missing together. */
const START_MS = 300;
const STOP_MS = 200;
const AS_KUBELET = '?fieldManager=kubelet';

export interface Kubelets {
  /** The node dies, and its containers with it. */
  kill(node: string): void;
  boot(node: string): void;
  stop(): void | Promise<void>;
}

interface Worker {
  pod: Item;
  readonly node: string;
  readonly address: string;
  container?: Container;
  phase: 'Pending' | 'Running' | 'Succeeded' | 'Failed';
  busy: boolean;
  again: boolean;
}

export class SimulatedKubelets implements Kubelets {
  private readonly site: SiteName;
  private readonly api: KubeApi;
  private readonly view: View;
  private readonly containers: Containers;
  private readonly maySlowPodsStart: () => boolean;
  private readonly alive: Set<string>;
  /** By the uid of the pod. */
  private readonly workers = new Map<string, Worker>();
  private readonly timer: NodeJS.Timeout;
  private addresses = 0;

  constructor(
    site: SiteName,
    api: KubeApi,
    view: View,
    containers: Containers,
    maySlowPodsStart: () => boolean = () => true,
  ) {
    this.maySlowPodsStart = maySlowPodsStart;
    this.site = site;
    this.api = api;
    this.view = view;
    this.containers = containers;
    this.alive = new Set(nodesOf(site));
    view.on('change', (change) => this.changed(change));
    // A request that fails is made again with the next heartbeat.
    this.timer = setInterval(() => {
      for (const node of this.alive) this.heartbeat(node).catch(() => undefined);
      for (const worker of this.workers.values()) void this.wake(worker);
    }, HEARTBEAT_MS);
  }

  kill(node: string): void {
    this.alive.delete(node);
    for (const [uid, worker] of this.workers) {
      if (worker.node !== node) continue;
      const { container } = worker;
      if (container !== undefined) this.containers.end(container, 'lost');
      // Work that was not reported is lost, too.
      if (container?.ending === 'completed' && !hasEnded(worker.pod)) container.ending = 'lost';
      this.workers.delete(uid);
    }
  }

  boot(node: string): void {
    this.alive.add(node);
    for (const pod of this.view.list('Pod')) if (pod.spec?.nodeName === node) this.admit(pod, true);
  }

  stop(): void {
    clearInterval(this.timer);
    this.alive.clear();
    this.workers.clear();
  }

  private async heartbeat(name: string): Promise<void> {
    const node = this.view.get('Node', '', name);
    if (node === undefined) {
      const labels = { cell: this.site, 'kubernetes.io/hostname': name };
      await this.api.create(pathOf('Node') + AS_KUBELET, { metadata: { name, labels } });
      return;
    }
    const now = new Date().toISOString();
    const lease = {
      metadata: { name, ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name, uid: node.metadata.uid }] },
      spec: {
        holderIdentity: name,
        leaseDurationSeconds: NODE_LEASE_SECONDS,
        renewTime: now.replace('Z', '000Z'),
      },
    };
    await this.api.patch(pathOf('Lease', 'kube-node-lease', name) + AS_KUBELET, lease).catch((error) => {
      if (!(error instanceof KubeError && error.status === 404)) throw error;
      return this.api.create(pathOf('Lease', 'kube-node-lease') + AS_KUBELET, lease);
    });
    if (hasCondition(node, 'Ready')) return;
    const capacity = { cpu: '32', memory: '256Gi', pods: '1000' };
    const conditions = ['Ready', 'MemoryPressure', 'DiskPressure', 'PIDPressure'].map((type) => ({
      type,
      status: type === 'Ready' ? 'True' : 'False',
      reason: type === 'Ready' ? 'KubeletReady' : `KubeletHasNo${type}`,
      message: '',
      lastHeartbeatTime: now,
      lastTransitionTime: now,
    }));
    await this.api.patchStrategic(`${pathOf('Node', '', name)}/status${AS_KUBELET}`, {
      status: { capacity, allocatable: capacity, conditions },
    });
  }

  private changed({ kind, item: pod, removed }: Change): void {
    if (kind !== 'Pod') return;
    const worker = this.workers.get(pod.metadata.uid);
    if (worker !== undefined) {
      worker.pod = pod;
      const gone = removed || pod.spec?.nodeName !== worker.node;
      if (gone || isDeleting(pod) || hasEnded(pod)) this.halt(worker);
      if (gone) this.workers.delete(pod.metadata.uid);
      else return void this.wake(worker);
    }
    if (!removed && this.alive.has(pod.spec?.nodeName ?? '')) this.admit(pod, false);
  }

  private admit(pod: Item, afterBoot: boolean): void {
    const count = this.addresses++;
    const fresh = `10.${this.site === 'a' ? 128 : 129}.${Math.floor(count / 250)}.${(count % 250) + 1}`;
    const address = (afterBoot ? pod.status?.podIP : undefined) ?? fresh;
    const worker: Worker = {
      pod,
      node: pod.spec!.nodeName!,
      address,
      phase: 'Pending',
      busy: false,
      again: false,
    };
    const interrupted =
      afterBoot && pod.status?.phase === 'Running' && pod.metadata.annotations?.[RUN_SECONDS] !== undefined;
    if (pod.status?.phase === 'Succeeded') worker.phase = 'Succeeded';
    else if (hasEnded(pod) || isDeleting(pod) || interrupted) worker.phase = 'Failed';
    this.workers.set(pod.metadata.uid, worker);
    // The status still says that it runs, so it must run before the node is ready again.
    if (afterBoot && worker.phase === 'Pending' && pod.status?.phase === 'Running') this.run(worker);
    void this.wake(worker);
  }

  private run(worker: Worker): void {
    const container = this.containers.start(worker.pod);
    worker.container = container;
    worker.phase = 'Running';
    const seconds = worker.pod.metadata.annotations?.[RUN_SECONDS];
    if (seconds === undefined) return;
    setTimeout(
      () => {
        if (container.ending !== undefined || !this.isCurrent(worker)) return;
        this.containers.end(container, 'completed');
        worker.phase = 'Succeeded';
        void this.wake(worker);
      },
      Number(seconds) * 1000,
    ).unref();
  }

  private halt(worker: Worker): void {
    if (worker.container !== undefined) this.containers.end(worker.container, 'stopped');
    if (worker.phase !== 'Succeeded') worker.phase = 'Failed';
  }

  private isCurrent(worker: Worker): boolean {
    return this.workers.get(worker.pod.metadata.uid) === worker;
  }

  /** One `sync` at a time for each pod. */
  private async wake(worker: Worker): Promise<void> {
    worker.again = true;
    if (worker.busy) return;
    worker.busy = true;
    while (worker.again && this.isCurrent(worker)) {
      worker.again = false;
      await this.sync(worker).catch((error: unknown) => {
        // Errors of the apiserver and of the network have a status or a code.
        if (!(error instanceof KubeError) && !Object.hasOwn(error as object, 'code')) throw error;
      });
    }
    worker.busy = false;
  }

  private async sync(worker: Worker): Promise<void> {
    const { namespace = '', name, uid } = worker.pod.metadata;
    if (worker.phase === 'Pending') {
      await sleep(START_MS);
      if (worker.pod.metadata.annotations?.[SLOW] !== undefined && !this.maySlowPodsStart()) return;
      const mountable = claimsOf(worker.pod).every(
        (claim) => this.view.get('PersistentVolumeClaim', namespace, claim)?.status?.phase === 'Bound',
      );
      if (worker.phase !== 'Pending' || !mountable || !this.isCurrent(worker)) return;
      this.run(worker);
    }
    const path = pathOf('Pod', namespace, name);
    const deleting = isDeleting(worker.pod) && worker.pod.metadata.deletionGracePeriodSeconds !== 0;
    if (deleting) await sleep(STOP_MS);
    if (!this.isCurrent(worker)) return;
    const { pod, phase, address } = worker;
    const running = phase === 'Running';
    const correct =
      pod.status?.phase === phase &&
      hasCondition(pod, 'Ready') === running &&
      (!running || pod.status.podIP === address);
    if (!correct && !(hasEnded(pod) && pod.status?.phase !== phase))
      await this.api.patchStrategic(`${path}/status${AS_KUBELET}`, {
        metadata: { uid },
        status: statusOf(worker),
      });
    if (deleting && isDeleting(worker.pod))
      await this.api.remove(path, { gracePeriodSeconds: 0, preconditions: { uid } });
  }
}

function statusOf({ pod, phase, address }: Worker): object {
  const now = new Date().toISOString();
  const ready = phase === 'Running';
  return {
    phase,
    podIP: address,
    podIPs: [{ ip: address }, { $patch: 'replace' }],
    conditions: ['Initialized', 'ContainersReady', 'Ready']
      .map((type) => ({ type, status: ready || type === 'Initialized' ? 'True' : 'False' }))
      .filter(
        ({ type, status }) => !pod.status?.conditions?.some((c) => c.type === type && c.status === status),
      )
      .map((condition) => ({ ...condition, lastTransitionTime: now })),
    containerStatuses: pod.spec!.containers!.map(({ name, image }) => ({
      name,
      image,
      imageID: '',
      ready,
      started: ready,
      restartCount: 0,
      state: ready
        ? { running: { startedAt: now } }
        : { terminated: { exitCode: phase === 'Succeeded' ? 0 : 137, finishedAt: now } },
    })),
  };
}
