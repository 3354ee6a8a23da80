/** What an idle Kubernetes writes at one site, in real time or as fast as the store takes it. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { leaseObject } from '../../../datastore/testing/lease-object.ts';
import type { Calls } from '../calls.ts';
import { ApiserverClient } from './client.ts';

/** The interval of kube-apiserver's compactions, and of a kubelet's reports of an unchanged status. */
export const CYCLE_S = 300;
/** Stands for managed fields and owner references. A Lease then has about the size of a real one. */
const ANNOTATION = 'x'.repeat(330);
const NODE_STATUS = randomBytes(4_096);
const ENDPOINT = randomBytes(130);
/** Multiples of it are spread evenly over the interval from 0 to 1, however many there are. */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

export interface SiteLoad {
  readonly name: string;
  readonly nodes: number;
  /** Whether the leaders of controller manager and scheduler run here. */
  readonly leaders: boolean;
}

interface Writer {
  readonly intervalS: number;
  write(): Promise<void>;
}

export class Workload implements Disposable {
  /** Requests that have written, lease grants and compactions included. */
  writes = 0;
  readonly #client: ApiserverClient;
  readonly #writers: Writer[] = [];

  constructor(calls: Calls, { name: site, nodes, leaders }: SiteLoad) {
    const client = (this.#client = new ApiserverClient(calls));
    const every = (intervalS: number, write: () => Promise<void>): void =>
      void this.#writers.push({ intervalS, write: () => write().then(() => void this.writes++) });
    const renew = (name: string, durationS: number, leader: { acquiredMs?: number } = {}) =>
      client.write(
        `/registry/leases/kube-node-lease/${name}`,
        leaseObject({ name, durationS, renewedMs: Date.now(), annotation: ANNOTATION, ...leader }),
      );
    let compactAt = 0n;
    every(CYCLE_S, async () => {
      const revision = compactAt;
      compactAt = client.revision;
      if (revision > 0n) await client.compact(revision);
    });
    every(10, async () => {
      const lease = await client.grant(15);
      this.writes++;
      await client.write(`/registry/masterleases/${site}`, ENDPOINT, lease);
    });
    every(10, () => renew(`apiserver-${site}`, 3_600));
    for (const leader of leaders ? ['controller-manager', 'scheduler'] : [])
      every(2, () => renew(leader, 15, { acquiredMs: 1 }));
    for (let i = 0; i < nodes; i++) every(10, () => renew(`${site}-${i}`, 40));
    for (let i = 0; i < nodes; i++)
      every(CYCLE_S, () => client.write(`/registry/minions/${site}-${i}`, NODE_STATUS));
  }

  /** Each writer keeps its interval, at a phase of its own. Ends at the time, or with the last write. */
  async inRealTime(seconds: number): Promise<void> {
    const startMs = performance.now();
    const until = (atS: number) => sleep(Math.max(0, startMs + atS * 1_000 - performance.now()));
    const writers = this.#writers.map(async (writer, i) => {
      const { intervalS } = writer;
      for (let atS = ((0.3 + i * GOLDEN_RATIO) % 1) * intervalS; atS < seconds; atS += intervalS) {
        await until(atS);
        await writer.write();
      }
    });
    await Promise.all([...writers, until(seconds)]);
  }

  /** The same writes without pauses. All writers complete one cycle before the next begins. */
  async inTimeLapse(seconds: number): Promise<void> {
    for (let atS = 0; atS < seconds; atS += CYCLE_S)
      await Promise.all(
        this.#writers.map(async (writer) => {
          for (let n = 0; n < CYCLE_S / writer.intervalS; n++) await writer.write();
        }),
      );
  }

  [Symbol.dispose](): void {
    this.#client[Symbol.dispose]();
  }
}
