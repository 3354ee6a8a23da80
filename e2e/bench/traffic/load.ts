/** The traffic of a busy cluster. Each object is written through one apiserver, so nothing conflicts. */
import { setTimeout as sleep } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { SimRandom } from '../../../datastore/testing/sim-random.ts';
import { until } from '../../support/until.ts';
import type { Apiserver, Stored } from './apiserver.ts';
import { event, node, nodeLease, release, releaseDefinition, type Recurring } from './objects.ts';
import { NODE_COUNT, Pod, PODS, Stage } from './pods.ts';
import { nowUs, type Span } from './slowest.ts';
import { times } from './template.ts';

const WRITERS = 60;
const POD_COUNT = 2_040;
const RELEASE_COUNT = 300;
/** The shares of the updates that follow a linearizable get, and that start from an outdated cache. */
const GET_SHARE = 0.2;
const STALE_SHARE = 0.02;
/**
 * At full speed, so many writes bring one compaction and one list of all pods. A run at a set rate has neither:
 * it lasts seconds, so they would decide its 99th percentile, while Kubernetes compacts every five minutes.
 */
const PERIOD_WRITES = 5_000;

interface Writer {
  readonly server: Apiserver;
  readonly pods: Pod[];
  readonly nodes: readonly Recurring[];
  readonly leases: readonly Recurring[];
  readonly releases: readonly Recurring[];
  /** The pod that it is taking through its stages. It is not in `pods`. */
  changing: Pod | null;
}

export interface Samples {
  readonly writes: Span[];
  /** From a write until a watcher has it: at another member, if there is one. */
  readonly eventMs: number[];
  valueBytes: number;
}

export class Load {
  readonly #servers: readonly Apiserver[];
  readonly #writers: readonly Writer[];
  /** For each history: the revision that is compacted next. */
  readonly #compactions: Map<Apiserver, bigint>;
  readonly #random = new SimRandom(1);
  /** By the checksum of the value. */
  readonly #sent = new Map<number, { readonly atMs: number; readonly by: Apiserver }>();
  #samples: Samples = { writes: [], eventMs: [], valueBytes: 0 };
  #lastId = POD_COUNT;

  /** @param hasOneHistory false for independent replicas, each of which is compacted by its own apiserver */
  constructor(servers: readonly Apiserver[], hasOneHistory: boolean) {
    this.#servers = servers;
    this.#compactions = new Map(
      (hasOneHistory ? servers.slice(0, 1) : servers).map((server) => [server, 0n]),
    );
    this.#writers = times(WRITERS, (writer) => {
      const share = <T>(count: number, make: (id: number) => T): T[] =>
        times(count / WRITERS, (i) => make(writer + i * WRITERS));
      return {
        server: servers[writer % servers.length]!,
        pods: share(POD_COUNT, (id) => new Pod(id, Stage.ready)),
        nodes: share(NODE_COUNT, node),
        leases: share(NODE_COUNT, nodeLease),
        releases: share(RELEASE_COUNT, release),
        changing: null,
      };
    });
  }

  /** Starts the watches, and creates the objects. */
  async prepare(): Promise<void> {
    const definition = releaseDefinition();
    await this.#servers[0]!.write(definition, definition.next());
    for (const server of this.#servers)
      await server.watch((value) => {
        const sent = this.#sent.get(crc32(value));
        if (sent !== undefined && (sent.by !== server || this.#servers.length === 1))
          this.#samples.eventMs.push(performance.now() - sent.atMs);
      });
    await this.#withAllWriters(async ({ server, pods, nodes, leases, releases }) => {
      for (const object of [...nodes, ...leases, ...releases])
        await this.#write(server, object, object.next());
      for (const pod of pods) await this.#write(server, pod, pod.value());
    });
  }

  /** Ends when all watchers are up to date. @param perSecond the mean rate of writes, at random times */
  async run(writes: number, perSecond = Infinity): Promise<Samples> {
    this.#samples = { writes: [], eventMs: [], valueBytes: 0 };
    this.#sent.clear();
    let dueMs = performance.now();
    let begun = 0;
    const maintainsAt = Math.ceil(Math.min(writes, PERIOD_WRITES) / 2);
    await this.#withAllWriters(async (writer) => {
      while (begun < writes) {
        if (++begun % PERIOD_WRITES === maintainsAt && perSecond === Infinity)
          await this.#maintain(writer.server);
        dueMs -= (1_000 * Math.log(1 - this.#random.float())) / perSecond;
        const waitMs = dueMs - performance.now();
        if (waitMs > 0) await sleep(waitMs);
        await this.#step(writer);
      }
    });
    return this.#samples;
  }

  async #withAllWriters(work: (writer: Writer) => Promise<void>): Promise<void> {
    await Promise.all(this.#writers.map(work));
    for (const { server, pods } of this.#writers.slice(0, this.#servers.length)) {
      const last = pods[0]!;
      last.advanceTo(last.stage);
      await server.write(last, last.value());
      for (const other of this.#servers)
        await until(
          'a watcher has the last write',
          120,
          async () => {
            const kv = await other.clientFor(PODS).get(last.key);
            return kv !== undefined && last.value().equals(kv.value) && other.podRevision >= kv.mod_revision;
          },
          10,
        );
    }
  }

  #indexIn(items: readonly unknown[]): number {
    return Math.floor(this.#random.float() * items.length);
  }

  #step(writer: Writer): Promise<void> {
    const { server, pods, leases, releases, nodes } = writer;
    const update = (objects: readonly Recurring[]): Promise<void> => {
      const object = objects[this.#indexIn(objects)]!;
      return this.#write(server, object, object.next());
    };
    const choice = this.#random.float();
    if (choice < 0.5) return this.#changePod(writer);
    if (choice < 0.7) return update(leases);
    if (choice < 0.85) return update([event(++this.#lastId, pods[this.#indexIn(pods)]!)]);
    return update(choice < 0.95 ? releases : nodes);
  }

  /** A pod changes its readiness, or is replaced by a new one in seven writes. */
  #changePod(writer: Writer): Promise<void> {
    const { server, pods, changing } = writer;
    const index = this.#indexIn(pods);
    const pod = changing ?? pods[index]!;
    if (pod.stage === Stage.terminating) {
      writer.changing = new Pod(++this.#lastId, Stage.created - 1);
      return this.#write(server, pod, null);
    }
    if (changing !== null) pod.advanceTo(pod.stage + 1);
    else if (this.#random.float() < 0.5)
      pod.advanceTo(pod.stage === Stage.ready ? Stage.running : Stage.ready);
    else (writer.changing = pods.splice(index, 1)[0]!).advanceTo(Stage.terminating);
    if (changing?.stage === Stage.ready) {
      pods.push(changing);
      writer.changing = null;
    }
    return this.#write(server, pod, pod.value());
  }

  async #write(server: Apiserver, object: Stored, value: Buffer | null): Promise<void> {
    const choice = object.revision === 0n ? 1 : this.#random.float();
    if (choice < GET_SHARE) await server.clientFor(object.key).get(object.key);
    else if (choice < GET_SHARE + STALE_SHARE) object.revision--;
    const atMs = performance.now();
    if (value !== null) this.#sent.set(crc32(value), { atMs, by: server });
    const fromUs = nowUs();
    await server.write(object, value);
    this.#samples.writes.push({ fromUs, toUs: nowUs() });
    this.#samples.valueBytes += value?.length ?? 0;
  }

  async #maintain(lister: Apiserver): Promise<void> {
    for (const [server, revision] of this.#compactions) {
      if (revision > 0n) await server.clientFor(PODS).compact(revision);
      this.#compactions.set(server, server.podRevision);
    }
    for (const server of this.#servers) await server.replaceEventLease();
    await lister.clientFor(PODS).list(PODS);
  }
}
