/** A backend for tests of the API: a real store on a disk in memory, whose waits the tests control. */
import { memoryAuth } from '../../kv/auth/testing/memory-auth.ts';
import { type EtcdError, errMemberNotFound, errUnimplemented } from '../../base/errors.ts';
import { nodeClock } from '../../host/node-clock.ts';
import type { KeyValue } from '../../kv/keyspace/types.ts';
import type { ListedMember } from '../../store/members.ts';
import type { Store } from '../../store/store.ts';
import { openFuzzStore } from '../../testing/fuzz/store.ts';
import { MemoryDisk } from '../../testing/memory-disk.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import type { WatchOutput } from '../../kv/watch/types.ts';
import type { Backend, ClusterOperations, Serving } from '../backend.ts';
import { rangeRequest } from '../services/internal-requests.ts';

export class TestBackend implements Backend {
  readonly store: Store;
  readonly kv: Backend['kv'];
  readonly leases: Backend['leases'];
  readonly maintenance: Backend['maintenance'];
  /** The open watch streams. */
  readonly streams = new Set<WatchOutput>();
  members: ListedMember[] = [
    {
      id: 7n,
      name: 'one',
      peerURLs: ['http://127.0.0.1:2380'],
      clientURLs: ['http://127.0.0.1:2379'],
      isLearner: false,
    },
  ];
  refused: EtcdError | null = null;
  readonly servingListeners = new Set<() => void>();
  /** Awaited by each put, for tests of deadlines and drains. */
  gate: () => Promise<void> = () => Promise.resolve();
  /** Waited for by requests that concern leases. */
  barrier: () => Promise<void> | null = () => null;
  readonly readBarrier = (): Promise<void> | null => this.barrier();
  readonly readDurable: Backend['readDurable'];
  readonly watch: Backend['watch'];

  static async open(): Promise<TestBackend> {
    const random = new SimRandom(1);
    const store = await openFuzzStore(
      { clock: nodeClock, random, disk: new MemoryDisk({ random }) },
      0,
      1,
      (error) => {
        throw error;
      },
    );
    await store.becomeReady(false);
    return new TestBackend(store);
  }

  private constructor(store: Store) {
    const { kv, watch } = (this.store = store);
    const put = kv.put.bind(kv);
    kv.put = (request) => this.gate().then(() => put(request));
    const open = watch.open.bind(watch);
    watch.open = (output) => {
      const stream = open(output);
      const close = stream.close.bind(stream);
      this.streams.add(output);
      stream.close = () => void (this.streams.delete(output), close());
      return stream;
    };
    ({ kv: this.kv, watch: this.watch, leases: this.leases } = store);
    ({ maintenance: this.maintenance, readDurable: this.readDurable } = store);
  }

  /** The visible keys. */
  get data(): Map<string, KeyValue> {
    const { kvs } = this.kv.range(rangeRequest({ start: '\0', end: '\0' }));
    return new Map(kvs.map((kv) => [kv.key, kv]));
  }

  readonly auth = memoryAuth({
    ports: {
      leases: { ids: () => this.leases.list(), keysOf: (id) => this.leases.timeToLive(id, true).keys },
    },
  }).auth;

  readonly cluster: ClusterOperations = {
    clusterId: 0xcdf818194e3a8c32n,
    memberId: 7n,
    members: () => this.members,
    add: async (peerURLs) => {
      const member = { id: 8n, name: '', peerURLs, clientURLs: [], isLearner: false };
      this.members = [...this.members, member];
      return { member, members: this.members };
    },
    remove: async (id) => {
      if (!this.members.some((member) => member.id === id)) throw errMemberNotFound();
      return (this.members = this.members.filter((member) => member.id !== id));
    },
    update: () => Promise.reject(errUnimplemented('MemberUpdate')),
    promote: () => Promise.reject(errUnimplemented('MemberPromote')),
  };

  readonly serving: Serving = {
    refusal: () => this.refused,
    onChange: (fn) => {
      this.servingListeners.add(fn);
      return () => this.servingListeners.delete(fn);
    },
  };

  serve(refusal: EtcdError | null): void {
    this.refused = refusal;
    for (const fn of this.servingListeners) fn();
  }
}
