/**
 * Watches a rolling update, and checks the order in which pods are replaced and that only one is unavailable
 * at a time.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { KubeObject } from '../../kubernetes/kube-api.ts';
import { isReady, ordinal, type Pod, type DeployedStore } from '../store.ts';

interface Set extends KubeObject {
  readonly spec: { readonly updateStrategy: { readonly rollingUpdate: { readonly partition: number } } };
}

export class RolloutWatch {
  /** All partitions of the StatefulSet, in order. */
  readonly partitions: number[] = [];
  /** The pods in the order in which they were replaced by one with the new image. */
  readonly replaced: string[] = [];
  readonly problems: string[] = [];
  private readonly store: DeployedStore;
  private readonly image: string;
  private readonly abort = new AbortController();
  private readonly pods = new Map<string, Pod>();
  /** The UIDs of pods that have been ready. If such a pod is not ready for a moment, it is only busy. */
  private readonly served = new Set<unknown>();
  private readonly done: Promise<unknown>;

  private constructor(store: DeployedStore, image: string, pods: readonly Pod[], version: string) {
    this.store = store;
    this.image = image;
    for (const pod of pods) this.remember(pod);
    const { namespace, name } = store;
    const selector = encodeURIComponent(
      `app.kubernetes.io/name=edgestore,app.kubernetes.io/instance=${name}`,
    );
    this.done = Promise.all([
      this.follow(
        `/api/v1/namespaces/${namespace}/pods?labelSelector=${selector}&`,
        version,
        (type, object) => this.podChanged(type, object as Pod),
      ),
      this.follow(
        `/apis/apps/v1/namespaces/${namespace}/statefulsets?fieldSelector=metadata.name%3D${name}&`,
        version,
        (_, object) => this.setChanged(object as Set),
      ),
    ]);
  }

  /** @param image the new image. All pods must exist */
  static async start(store: DeployedStore, image: string): Promise<RolloutWatch> {
    const { metadata } = await store.cluster.api.list(`/api/v1/namespaces/${store.namespace}/pods`);
    return new RolloutWatch(store, image, await store.pods(), metadata.resourceVersion);
  }

  async stop(): Promise<void> {
    this.abort.abort();
    await this.done;
  }

  private async follow(
    path: string,
    version: string,
    onEvent: (type: string, object: KubeObject) => void,
  ): Promise<void> {
    const { signal } = this.abort;
    let from = version;
    while (!signal.aborted) {
      try {
        for await (const { type, object } of this.store.cluster.api.watch(
          `${path}watch=1&resourceVersion=${from}`,
          signal,
        )) {
          if (type === 'ERROR') {
            this.problems.push(`the watch of ${path} failed, so events may be missing: ${object.message}`);
            return;
          }
          from = object.metadata.resourceVersion ?? from;
          onEvent(type, object);
        }
      } catch {
        // The watch was stopped, or the apiserver was busy. It is continued from the last event.
        await sleep(100);
      }
    }
  }

  private remember(pod: Pod): void {
    this.pods.set(pod.metadata.name, pod);
    if (isReady(pod)) this.served.add(pod.metadata.uid);
  }

  private isUpdated(pod: Pod): boolean {
    return pod.spec.containers[0]?.image === this.image;
  }

  private podChanged(type: string, pod: Pod): void {
    const { name } = pod.metadata;
    const before = this.pods.get(name);
    this.remember(pod);
    if (before?.metadata.uid !== pod.metadata.uid && this.isUpdated(pod)) this.replaced.push(name);
    // Pods that were deleted, are being deleted, or have not been ready yet.
    const unavailable = [...this.pods.values()]
      .filter(
        ({ metadata }) =>
          (type === 'DELETED' && metadata.name === name) ||
          metadata.deletionTimestamp !== undefined ||
          !this.served.has(metadata.uid),
      )
      .map(({ metadata }) => metadata.name);
    if (unavailable.length > 1)
      this.problems.push(`unavailable at the same time: ${unavailable.sort().join(', ')}`);
    const all = [...this.pods.values()];
    const updated = all.filter((one) => this.isUpdated(one)).map(({ metadata }) => ordinal(metadata.name));
    const outdated = all.filter((one) => !this.isUpdated(one)).map(({ metadata }) => ordinal(metadata.name));
    // The pods must be updated from the highest ordinal to the lowest.
    if (updated.length > 0 && Math.min(...updated) < Math.max(-1, ...outdated))
      this.problems.push(
        `wrong order: pods ${updated.join()} have the new image, and ${outdated.join()} the old one`,
      );
  }

  private setChanged({ spec }: Set): void {
    const { partition } = spec.updateStrategy.rollingUpdate;
    if (this.partitions.at(-1) !== partition) this.partitions.push(partition);
  }
}
