/** An EdgeStore on a real cluster: the resource, its pods, and the API of its replicas. */
import assert from 'node:assert/strict';
import { Rpc } from '../robustness/shared/rpc.ts';
import type { KubeObject, WatchEvent } from '../kubernetes/kube-api.ts';
import { until } from '../support/until.ts';
import type { RealCluster } from './real-cluster.ts';

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message: string;
}

export interface StoreObject extends KubeObject {
  readonly spec: { readonly replicas: number };
  readonly status?: {
    readonly replicas?: number;
    readonly observedGeneration?: number;
    readonly readyReplicas?: number;
    readonly phase?: string;
    readonly clusterId?: string;
    readonly image?: string;
    readonly primary?: string;
    readonly group?: string;
    readonly groupKind?: string;
    readonly voters?: readonly string[];
    readonly witness?: { readonly inSync: readonly string[]; readonly problem?: string };
    readonly drain?: { readonly ordinal: number; readonly pod: string; readonly phase: string };
    readonly conditions?: readonly Condition[];
    readonly replicaStatus?: readonly {
      readonly name: string;
      readonly slot: number;
      readonly memberId?: string;
      readonly incarnation?: string;
      readonly ready: boolean;
      readonly lag: string;
    }[];
  };
}

export interface Pod extends KubeObject {
  readonly metadata: KubeObject['metadata'] & {
    readonly deletionTimestamp?: string;
    readonly annotations?: Record<string, string>;
  };
  readonly spec: { readonly containers: readonly { readonly image: string }[] };
  readonly status: {
    readonly phase: string;
    readonly podIP?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly containerStatuses?: readonly { readonly restartCount: number; readonly imageID: string }[];
  };
}

export const isReady = (pod: Pod): boolean =>
  pod.metadata.deletionTimestamp === undefined &&
  (pod.status.conditions ?? []).some(({ type, status }) => type === 'Ready' && status === 'True');

export const ordinal = (name: string): number => Number(name.slice(name.lastIndexOf('-') + 1));

export class DeployedStore {
  readonly cluster: RealCluster;
  readonly namespace: string;
  readonly name: string;

  constructor(cluster: RealCluster, namespace: string, name: string) {
    this.cluster = cluster;
    this.namespace = namespace;
    this.name = name;
  }

  get path(): string {
    return `/apis/edgestore.dev/v1alpha1/namespaces/${this.namespace}/edgestores/${this.name}`;
  }

  async get(): Promise<StoreObject> {
    return (await this.cluster.api.get(this.path)) as StoreObject;
  }

  /** Watches the resource from a resource version until `signal` aborts or the apiserver ends the watch. */
  watch(
    resourceVersion: string,
    signal: AbortSignal,
  ): AsyncGenerator<WatchEvent & { readonly object: StoreObject }> {
    const query = `watch=true&fieldSelector=metadata.name%3D${this.name}&resourceVersion=${resourceVersion}`;
    const path = `/apis/edgestore.dev/v1alpha1/namespaces/${this.namespace}/edgestores?${query}`;
    return this.cluster.api.watch(path, signal) as AsyncGenerator<
      WatchEvent & { readonly object: StoreObject }
    >;
  }

  /** Runs `work`, and throws if the status has said Degraded meanwhile, however briefly. */
  async neverDegraded(work: () => Promise<unknown>): Promise<void> {
    const stop = new AbortController();
    const seen = new Set<string>();
    const from = (await this.get()).metadata.resourceVersion ?? '';
    const watching = (async () => {
      for await (const { object } of this.watch(from, stop.signal))
        for (const { type, status, reason, message } of object.status?.conditions ?? [])
          if (type === 'Degraded' && status === 'True') seen.add(`${reason}: ${message}`);
    })().catch((error: unknown) => stop.signal.aborted || seen.add(`the watch has failed: ${String(error)}`));
    await work().finally(() => stop.abort());
    await watching;
    assert.deepEqual([...seen], [], `${this.name} was Degraded: ${[...seen].join('\n')}`);
  }

  /** Waits until the operator has seen the spec, and has nothing left to do. */
  async settled(timeoutSeconds: number): Promise<StoreObject> {
    return until(`${this.name} is Ready`, timeoutSeconds, async () => {
      const store = await this.get();
      return (
        store.status?.phase === 'Ready' &&
        store.status.observedGeneration === store.metadata['generation'] &&
        store
      );
    });
  }

  /** Applies a JSON merge patch to the specification. */
  async patch(spec: object): Promise<void> {
    await this.cluster.api.patch(this.path, { spec });
  }

  /** Scales as `kubectl scale` and the autoscaler do. */
  async scale(replicas: number): Promise<void> {
    await this.cluster.kubectl([
      'scale',
      `edgestore/${this.name}`,
      '-n',
      this.namespace,
      `--replicas=${replicas}`,
    ]);
  }

  /** The pods by ordinal, including those that are being deleted. */
  async pods(): Promise<Pod[]> {
    const selector = encodeURIComponent(
      `app.kubernetes.io/name=edgestore,app.kubernetes.io/instance=${this.name}`,
    );
    const { items } = await this.cluster.api.list(
      `/api/v1/namespaces/${this.namespace}/pods?labelSelector=${selector}`,
    );
    return (items as Pod[]).sort((a, b) => ordinal(a.metadata.name) - ordinal(b.metadata.name));
  }

  /** Waits until exactly `count` pods exist and are ready, and the status says the same. */
  async ready(count: number, timeoutSeconds: number): Promise<StoreObject> {
    return until(`${this.name} has exactly ${count} replicas, all ready`, timeoutSeconds, async () => {
      const [store, pods] = await Promise.all([this.get(), this.pods()]);
      const { status } = store;
      const settled =
        status?.readyReplicas === count && status.replicas === count && status.drain === undefined;
      return settled && pods.length === count && pods.every(isReady) ? store : undefined;
    });
  }

  async condition(type: string): Promise<Condition | undefined> {
    return (await this.get()).status?.conditions?.find((condition) => condition.type === type);
  }

  async waitFor(type: string, status: 'True' | 'False', timeoutSeconds: number): Promise<Condition> {
    return until(`${type} of ${this.name} is ${status}`, timeoutSeconds, async () => {
      const found = await this.condition(type);
      return found?.status === status ? found : undefined;
    });
  }

  /** The Events of the EdgeStore, the oldest first, as "Reason: note". */
  async events(): Promise<string[]> {
    return (await this.eventDetails()).map(({ reason, note }) => `${reason}: ${note}`);
  }

  /** The Events with their number of repetitions. */
  async eventDetails(): Promise<
    { readonly reason: string; readonly note: string; readonly times: number }[]
  > {
    const { items } = await this.cluster.api.list(
      `/apis/events.k8s.io/v1/namespaces/${this.namespace}/events`,
    );
    const own = items.filter((item) => {
      const regarding = item['regarding'] as { kind?: string; name?: string } | undefined;
      return regarding?.kind === 'EdgeStore' && regarding.name === this.name;
    });
    const time = (item: KubeObject): string =>
      (item['eventTime'] as string | null) ?? String(item.metadata['creationTimestamp']);
    return own
      .sort((a, b) => (time(a) < time(b) ? -1 : 1))
      .map((item) => ({
        reason: String(item['reason']),
        note: String(item['note']),
        times: (item['series'] as { count?: number } | undefined)?.count ?? 1,
      }));
  }

  /** The client URL of each ready pod. */
  async endpoints(): Promise<{ readonly pod: string; readonly url: string }[]> {
    return (await this.pods())
      .filter((pod) => isReady(pod) && pod.status.podIP !== undefined)
      .map((pod) => ({ pod: pod.metadata.name, url: `http://${pod.status.podIP}:2379` }));
  }

  /** The URL of a Service for clients. */
  async clientUrl(name = `${this.name}-client`): Promise<string> {
    const service = (await this.cluster.api.get(`/api/v1/namespaces/${this.namespace}/services/${name}`)) as {
      spec: { clusterIP: string };
    };
    return `http://${service.spec.clusterIP}:2379`;
  }

  /** All keys below `prefix` at one replica, with their values. */
  static async list(url: string, prefix: string): Promise<Map<string, string>> {
    const rpc = new Rpc(url);
    try {
      const { kvs } = await rpc.range(prefix, prefixEnd(prefix));
      return new Map(kvs.map((kv) => [kv.key.toString(), kv.value.toString()]));
    } finally {
      rpc.close();
    }
  }

  /** Waits until all ready replicas have the same keys and values below `prefix`, and returns them. */
  async converged(prefix: string, timeoutSeconds: number): Promise<Map<string, string>> {
    return until(`all replicas of ${this.name} are equal`, timeoutSeconds, async () => {
      const endpoints = await this.endpoints();
      assert.ok(endpoints.length > 0, 'no replica is ready');
      const [first = new Map<string, string>(), ...others] = await Promise.all(
        endpoints.map(({ url }) => DeployedStore.list(url, prefix)),
      );
      const different = others.filter(
        (other) => other.size !== first.size || [...first].some(([key, value]) => other.get(key) !== value),
      );
      return different.length === 0 ? first : undefined;
    });
  }
}

/** The end of the range of all keys that start with `prefix`. */
export const prefixEnd = (prefix: string): string =>
  prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
