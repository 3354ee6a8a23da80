/** Samples the metrics of each replica, the number of replicas, and the write latency. */
import { fetch } from '../../support/fetch.ts';
import type { Pod, DeployedStore } from '../store.ts';
import type { Meter, MeterReading } from '../traffic/meter.ts';

export interface Sample {
  /** Seconds since the start. */
  readonly t: number;
  /** For each replica that answered: reads per second, CPU usage in cores, and its watchers. */
  readonly replicas: Readonly<
    Record<string, { readonly reads: number; readonly cpu: number; readonly watchers: number }>
  >;
  readonly desired: number;
  readonly ready: number;
  readonly draining: string;
  readonly writes: MeterReading;
}

interface ReplicaCounters {
  readonly at: number;
  readonly reads: number;
  readonly watchers: number;
  readonly cpuSeconds: number;
}

function sum(text: string, pattern: RegExp): number {
  let total = 0;
  for (const line of text.split('\n'))
    if (pattern.test(line)) total += Number(line.slice(line.lastIndexOf(' ') + 1));
  return total;
}

async function countersOf(pod: Pod): Promise<ReplicaCounters | undefined> {
  try {
    const text = await (
      await fetch(`http://${pod.status.podIP}:2381/metrics`, { signal: AbortSignal.timeout(3_000) })
    ).text();
    return {
      at: performance.now() / 1000,
      reads: sum(text, /^grpc_server_handled_total\{.*grpc_method="Range"/),
      watchers: sum(text, /^etcd_debugging_mvcc_watcher_total/),
      cpuSeconds:
        sum(text, /^process_cpu_(user_|system_)?seconds_total/) /
        (/^process_cpu_seconds_total/m.test(text) && /^process_cpu_user_seconds_total/m.test(text) ? 2 : 1),
    };
  } catch {
    return undefined;
  }
}

export class Sampler {
  readonly samples: Sample[] = [];
  private readonly store: DeployedStore;
  private readonly meter: Meter;
  private readonly from = performance.now();
  private before = new Map<string, ReplicaCounters>();

  constructor(store: DeployedStore, meter: Meter) {
    this.store = store;
    this.meter = meter;
  }

  get t(): number {
    return (performance.now() - this.from) / 1000;
  }

  async takeSample(): Promise<Sample> {
    const [object, pods] = await Promise.all([this.store.get(), this.store.pods()]);
    const counters = await Promise.all(pods.map(async (pod) => [pod, await countersOf(pod)] as const));
    const replicas: Record<string, Sample['replicas'][string]> = {};
    const now = new Map<string, ReplicaCounters>();
    for (const [pod, current] of counters) {
      if (current === undefined) continue;
      const id = `${pod.metadata.uid}`;
      now.set(id, current);
      const before = this.before.get(id);
      if (before === undefined) continue;
      const seconds = current.at - before.at;
      replicas[pod.metadata.name] = {
        reads: Math.max(0, current.reads - before.reads) / seconds,
        watchers: current.watchers,
        cpu: Math.max(0, current.cpuSeconds - before.cpuSeconds) / seconds,
      };
    }
    this.before = now;
    const sample: Sample = {
      t: this.t,
      replicas,
      desired: object.spec.replicas,
      ready: object.status?.readyReplicas ?? 0,
      draining: object.status?.drain?.pod ?? '',
      writes: this.meter.take(),
    };
    this.samples.push(sample);
    return sample;
  }
}
