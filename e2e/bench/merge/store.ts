/**
 * The measured store: its replicas, objects as a kube-apiserver stores them, and the requests of a
 * kube-apiserver. The same objects have keys with and without merging, in the same processes and on the same
 * disk. So the only difference is merging.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { corpus } from '../../../datastore/merge/testing/corpus.ts';
import { changeObject, valueAt, type ObjectChanges } from '../../../datastore/merge/testing/changes.ts';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { edgestoreLauncher, edgestoreMain } from '../../support/edgestore.ts';
import { Cluster } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';

const KINDS = [
  'protobuf apps/v1 Deployment',
  'protobuf v1 Pod',
  'protobuf v1 Node',
  'protobuf apps/v1 ReplicaSet',
  'json example.test/v1 Thing',
] as const;
const VERSIONS = 16;
const KEYS = 50;
/** After this time the replicas have finished all work of earlier requests. */
const SETTLE_MS = 10;

/**
 * The prefixes of each side's keys, which have equal lengths. Only the last one is below `--merge-prefix`.
 * `again` is like `off`, and shows how much two equal sides differ by chance.
 */
const PREFIXES = { off: '/register/', again: '/regimens/', field: '/registry/' } as const;
export type Side = keyof typeof PREFIXES;
export const SIDES = ['off', 'again', 'field'] as const satisfies readonly Side[];

/** kube-apiserver updates the time in managedFields with each update. */
function managed(value: Buffer, i: number): ObjectChanges {
  const [first] = (valueAt(value, 'metadata/managedFields') ?? []) as readonly { readonly manager: string }[];
  return first === undefined
    ? {}
    : {
        [`metadata/managedFields/[${first.manager}]/time`]: `2026-11-28T12:00:${String(i).padStart(2, '0')}Z`,
      };
}

/** Several versions of an object of each kind, with small differences like those that a controller makes. */
export const kinds = KINDS.map((name) => {
  const value = corpus().get(name);
  if (value === undefined) throw new Error(`the corpus does not have ${name}`);
  return {
    name,
    versions: Array.from({ length: VERSIONS }, (_, i) =>
      Buffer.from(
        changeObject(value, {
          'metadata/generation': i + 1,
          'metadata/annotations/seen': `at ${i}`,
          ...managed(value, i),
        }),
      ),
    ),
  };
});

interface StoredObject {
  readonly key: string;
  readonly versions: readonly Buffer[];
  at: number;
  /** The last revision that the client knows; 0 if the object does not exist. */
  revision: number;
}

/** The objects of one side. */
class ObjectSet {
  readonly all: readonly StoredObject[];
  #next = 0;

  constructor(prefix: string) {
    this.all = kinds.flatMap(({ versions }, kind) =>
      Array.from({ length: KEYS }, (_, i) => ({
        key: `${prefix}k${kind}/bench/o${i}`,
        versions,
        at: 0,
        revision: 0,
      })),
    );
  }

  next(): StoredObject {
    return this.all[this.#next++ % this.all.length]!;
  }
}

export interface MeasuredStoreOptions {
  readonly members: number;
  /** The entry point of a checkout without merging; '' for this one. */
  readonly main?: string;
  /** A directory for a CPU profile of each replica; '' for none. */
  readonly profiles?: string;
}

export class MeasuredStore implements AsyncDisposable {
  readonly #rpc: Rpc;
  readonly #resources: AsyncDisposableStack;
  readonly #pids: readonly number[];
  readonly #objects = {
    off: new ObjectSet(PREFIXES.off),
    again: new ObjectSet(PREFIXES.again),
    field: new ObjectSet(PREFIXES.field),
  };

  private constructor(rpc: Rpc, pids: readonly number[], resources: AsyncDisposableStack) {
    this.#rpc = rpc;
    this.#pids = pids;
    this.#resources = resources;
  }

  static async start({ members, main = '', profiles = '' }: MeasuredStoreOptions): Promise<MeasuredStore> {
    await using starting = new AsyncDisposableStack();
    const dir = starting.use(TempDir.create('bench-merge'));
    const launcher = edgestoreLauncher();
    const more =
      profiles === '' ? [] : ['--cpu-prof', '--cpu-prof-interval=200', `--cpu-prof-dir=${profiles}`];
    const args = launcher.args.map((arg) => (main !== '' && arg === edgestoreMain() ? main : arg));
    const cluster = starting.use(
      await Cluster.create(
        { ...launcher, args: [...more, ...args] },
        { dir, members, flags: main === '' ? ['--merge', 'field'] : [] },
      ),
    );
    await cluster.start();
    const rpc = new Rpc(cluster.endpoints[0] ?? '');
    starting.defer(() => rpc.close());
    return new MeasuredStore(
      rpc,
      cluster.members.map(({ pid }) => pid!),
      starting.move(),
    );
  }

  /**
   * Makes `n` updates with one client that waits for each response, and returns their latencies in
   * milliseconds.
   */
  updates(side: Side, n: number): Promise<number[]> {
    return this.#timed(n, () => this.#update(this.#objects[side].next()));
  }

  /** The CPU time of each replica so far in microseconds. The first one takes the requests. */
  cpu(): number[] {
    return this.#pids.map((pid) =>
      readdirSync(`/proc/${pid}/task`).reduce(
        (sum, task) =>
          sum + Number(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'latin1').split(' ')[0]) / 1_000,
        0,
      ),
    );
  }

  gets(side: Side, n: number): Promise<number[]> {
    return this.#timed(n, () => this.#rpc.range(this.#objects[side].next().key, ''));
  }

  /**
   * Makes `n` updates with many clients, and returns the updates a second. Each client has its own objects,
   * so that the compared revisions are never out of date.
   */
  async together(side: Side, clients: number, n: number): Promise<number> {
    const begun = performance.now();
    await Promise.all(
      Array.from({ length: clients }, async (_, client) => {
        const own = this.#objects[side].all.filter((_object, i) => i % clients === client);
        for (let i = 0; i < n / clients; i++) await this.#update(own[i % own.length]!);
      }),
    );
    return (n / (performance.now() - begun)) * 1_000;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#resources.disposeAsync();
  }

  async #update(object: StoredObject): Promise<void> {
    const { succeeded, header } = await this.#rpc.txn(object, [
      { key: object.key, value: object.versions[object.at++ % VERSIONS]! },
    ]);
    if (!succeeded) throw new Error(`${object.key} has changed since revision ${object.revision}`);
    object.revision = Number(header!.revision);
  }

  async #timed(n: number, work: () => Promise<unknown>): Promise<number[]> {
    const times: number[] = [];
    for (let i = 0; i < n; i++) {
      const begun = performance.now();
      await work();
      times.push(performance.now() - begun);
    }
    await new Promise((resolve) => setTimeout(resolve, SETTLE_MS));
    return times;
  }
}
