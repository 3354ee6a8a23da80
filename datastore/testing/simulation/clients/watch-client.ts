/**
 * A client that lists a range and watches it, as a reflector of Kubernetes does. After a disconnect it
 * resumes at the same replica or at another one. If its revision was compacted, it lists again. Every event
 * is compared with the history of the replica.
 */
import { EtcdError } from '../../../base/errors.ts';
import { limits } from '../../../base/limits.ts';
import type { KeyChange, KeyRange } from '../../../kv/keyspace/types.ts';
import type { WatchMessage } from '../../../kv/watch/types.ts';
import type { SimRandom } from '../../sim-random.ts';
import type { EndpointWatch } from '../api/endpoint.ts';
import { describe, describeChange, inRange, sameChange, type SeenChange } from '../checks/history.ts';
import { check } from '../checks/violation.ts';
import type { SimCluster } from '../cluster/cluster.ts';
import type { SimNode } from '../cluster/node.ts';
import type { SimProcess } from '../cluster/process.ts';
import { randomRange, rangeRequest } from './requests.ts';

/** The output buffer of a client that does not read. */
const FULL_BYTES = 2 * 1_048_576;

export class WatchClient {
  readonly name: string;
  readonly #cluster: SimCluster;
  readonly #random: SimRandom;
  readonly #range: KeyRange;
  readonly #noPut: boolean;
  readonly #noDelete: boolean;
  /** The keys and their revisions, from the list and the events since. */
  readonly #cache = new Map<string, number>();
  #node: SimNode | null = null;
  #process: SimProcess | null = null;
  #stream: EndpointWatch | null = null;
  #removeConnection: () => void = () => {};
  /** The number of the connection. Messages of earlier connections are ignored. */
  #connection = 0;
  /** The first revision that the client may not have seen completely; 0 if it must list. */
  #next = 0;
  /** The replica that issued `#next`. */
  #issuer: SimNode | null = null;
  /** Whether the client does not read at the moment. */
  #slow = false;
  /** Whether it resumed with a revision of another replica, and must be told to list. */
  #foreign = false;

  constructor(cluster: SimCluster, name: string) {
    this.#cluster = cluster;
    this.name = name;
    this.#random = cluster.random.fork(`watch ${name}`);
    this.#range = randomRange(this.#random);
    this.#noPut = this.#random.chance(0.1);
    this.#noDelete = !this.#noPut && this.#random.chance(0.1);
    cluster.onHistoryCleared((node) => {
      if (this.#issuer !== node) return;
      this.#next = 0;
      if (this.#foreign) this.disconnect();
    });
  }

  run(): void {
    this.#cluster.background(async () => {
      while (this.#cluster.busy) {
        await this.#cluster.sleep(this.#random.float() * 600);
        this.#cluster.guard(() => this.#act());
      }
    });
  }

  /** Opens a watch if there is none, if possible at the same replica and revision. */
  reconnect(): void {
    if (this.#stream !== null) return;
    const node = this.#node === null || !this.#node.serving ? this.#cluster.nodes[0]! : this.#node;
    if (this.#issuer !== node) this.#next = 0;
    // The first attempt fails if the revision has been compacted. The second one lists.
    for (let tries = 0; this.#stream === null && tries < 2; tries++) this.#connect(node);
  }

  /**
   * Whether it has received all events up to now. Nothing is sent to a client that does not read. The answer
   * to a foreign revision is a write, which may have to wait.
   */
  get complete(): boolean {
    this.reconnect();
    if (this.#stream === null || this.#foreign) return false;
    return this.#slow || this.#expected(this.#next).length === 0;
  }

  /** Why it is not complete. */
  get missing(): string {
    const node = this.#node!.name;
    if (this.#stream === null) return `${this.name} cannot open a watch at ${node}`;
    if (this.#foreign)
      return `${this.name} resumed at ${node} with a foreign revision and was not told to list`;
    const [event] = this.#expected(this.#next);
    return `${this.name} watches ${node} from ${this.#next} and has not received ${describe(event!)}`;
  }

  /** Compares everything that a complete client has received with a new list. */
  checkComplete(): void {
    check(this.complete, () => this.missing);
    if (this.#slow || this.#noPut || this.#noDelete) return;
    const node = this.#node!;
    const { kvs } = node.process!.store!.kv.range(rangeRequest(this.#range));
    const listed = kvs.map((kv) => `${kv.key}@${kv.modRevision}`).join();
    const cached = [...this.#cache]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, revision]) => `${key}@${revision}`)
      .join();
    check(
      listed === cached,
      () => `after all events ${this.name} has ${cached}, but a new list at ${node.name} returns ${listed}`,
    );
    this.#cluster.counters.add('check watch complete');
  }

  #act(): void {
    if (this.#stream !== null) {
      const draw = this.#random.float();
      if (draw < 0.08) this.disconnect();
      else if (this.#foreign) return;
      else if (draw < 0.2) this.#stream.requestProgress();
      else if (draw < 0.25) this.#slow = true;
      return;
    }
    const serving = this.#cluster.reachable.filter((node) => node.serving);
    if (serving.length === 0) return;
    const stay = this.#node !== null && this.#node.serving && this.#random.chance(0.7);
    this.#connect(stay ? this.#node! : this.#random.pick(serving));
  }

  disconnect(): void {
    this.#removeConnection();
    this.#stream?.close();
    this.#stream = null;
    this.#connection++;
    this.#slow = this.#foreign = false;
  }

  #connect(node: SimNode): void {
    const process = node.process!;
    const connection = ++this.#connection;
    this.#node = node;
    this.#process = process;
    const closed = (): void => {
      if (this.#connection === connection) this.disconnect();
    };
    process.connections.add(closed);
    this.#removeConnection = () => void process.connections.delete(closed);
    if (this.#issuer !== null && this.#issuer !== node && !node.knows(this.#issuer)) this.#next = 0;
    const listed = this.#next === 0;
    if (listed && !this.#list(node)) return;
    // Revision 0 means "from now on". Nothing can have changed since the list, as all this is one turn.
    const fromNow = listed && this.#random.chance(0.3);
    this.#foreign = this.#issuer !== node;
    const start = fromNow ? 'now' : this.#foreign ? 'a foreign revision' : 'a revision';
    this.#cluster.counters.add(`op watch from ${start}`);
    this.#watch(process, connection, fromNow ? 0 : this.#next);
  }

  /** @returns false if the replica refuses */
  #list(node: SimNode): boolean {
    this.#cache.clear();
    try {
      const { kvs, revision } = node.process!.store!.kv.range(rangeRequest(this.#range));
      check(
        revision >= node.history.visible,
        () => `${node.name} returned a list at ${revision}, but had shown ${node.history.visible} before`,
      );
      for (const kv of kvs) this.#cache.set(kv.key, kv.modRevision);
      this.#next = revision + 1;
      this.#issuer = node;
      return true;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      return false;
    }
  }

  #watch(process: SimProcess, connection: number, startRevision: number): void {
    const current = (): boolean => this.#connection === connection;
    const slow = (): boolean => current() && this.#slow;
    const { visible } = this.#node!.history;
    this.#stream = process.endpoint.watch({
      send: (message) => {
        if (current() && !process.dead) this.#cluster.guard(() => this.#receive(message, visible));
      },
      get bufferedBytes() {
        return slow() ? FULL_BYTES : 0;
      },
      onDrain: (fn) => {
        this.#cluster.counters.add('event slow watcher');
        process.clock.after(this.#random.float() * 500, () => {
          if (current()) this.#slow = false;
          fn();
        });
      },
      end: () => {
        if (current()) this.disconnect();
      },
    });
    this.#stream.create({
      range: this.#range,
      startRevision,
      progressNotify: this.#random.chance(0.5),
      noPut: this.#noPut,
      noDelete: this.#noDelete,
      prevKv: true,
      watchId: 0n,
      fragment: false,
    });
  }

  /** @param visible the revision of the replica when the watch was requested */
  #receive(message: WatchMessage, visible: number): void {
    const { name } = this.#node!;
    switch (message.type) {
      case 'created':
        return check(
          message.revision >= visible,
          () => `${name} created a watch at ${message.revision}, but had shown ${visible} before`,
        );
      case 'refused':
        return check(false, () => `${name} refused the watch of ${this.name}: ${message.reason}`);
      case 'canceled':
        return this.#receiveCanceled(message.compactRevision);
      case 'progress':
        this.#checkNotForeign();
        return this.#receiveProgress(message.revision);
      case 'events':
        this.#checkNotForeign();
        return this.#receiveEvents(message.changes, message.revision);
    }
  }

  #checkNotForeign(): void {
    check(
      !this.#foreign,
      () =>
        `${this.#node!.name} accepted a watch from revision ${this.#next}, ` +
        `which ${this.#issuer!.name} issued`,
    );
  }

  #receiveCanceled(compactRevision: number): void {
    const { history, name } = this.#node!;
    const { keyspace, replica } = this.#process!.store!;
    const tooHigh = this.#next / 512 + 1 > replica.counterLimit.clientLimit;
    if (compactRevision === 0 && this.#foreign && tooHigh) {
      this.#cluster.counters.add('event revision too high');
      this.#next = 0;
      return this.disconnect();
    }
    check(
      compactRevision > 0,
      () => `${name} cancelled the watch of ${this.name} without a compact revision`,
    );
    if (this.#foreign) {
      // A client must never see a lower revision than before, or it would ignore what it lists.
      check(
        compactRevision + 1 >= this.#next && history.visible + 1 >= this.#next,
        () =>
          `${this.name} resumed at ${name} with foreign revision ${this.#next} and was told to list, but ` +
          `compact revision ${compactRevision} and visible revision ${history.visible} must not be lower`,
      );
      this.#cluster.counters.add('check foreign revision');
    } else if (this.#isTooLarge(compactRevision - 1)) {
      this.#cluster.counters.add('event revision too large to watch');
    } else {
      const oldest = Math.max(keyspace.compactedRevision, replica.revisions.floor);
      check(
        this.#next <= oldest,
        () => `${name} cancelled a watch from ${this.#next} as compacted, but has compacted only ${oldest}`,
      );
    }
    this.#next = 0;
    this.#cluster.counters.add('event watch compacted');
    this.disconnect();
  }

  /** Whether it has yet to receive a revision whose events exceed the memory for all clients. */
  #isTooLarge(revision: number): boolean {
    const sizeOf = (key: string, value: Buffer | null): number => 64 + key.length + (value?.length ?? 0);
    const bytes = this.#expected(this.#next)
      .filter(({ after }) => after.revision === revision)
      .map(({ key, before, after }) => sizeOf(key, after.value) + (before ? sizeOf(key, before.value) : 0));
    return bytes.reduce((a, b) => a + b, 0) > limits.client_memory_bytes;
  }

  /** The events that it must receive from a revision on. */
  #expected(from: number): SeenChange[] {
    const { history } = this.#node!;
    const expected: SeenChange[] = [];
    for (let i = history.position(from); i < history.changes.length; i++) {
      const change = history.changes[i]!;
      if (!inRange(change.key, this.#range) || (change.after.value === null ? this.#noDelete : this.#noPut))
        continue;
      expected.push(change);
    }
    return expected;
  }

  #receiveProgress(revision: number): void {
    const next = this.#expected(this.#next).at(0);
    const progress = (): string => `${this.name} received progress ${revision} from ${this.#node!.name}`;
    check(
      next === undefined || next.after.revision > revision,
      () => `${progress()} before ${describe(next!)}`,
    );
    check(revision >= this.#next - 1, () => `${progress()} after revision ${this.#next - 1}`);
    const { visible } = this.#node!.history;
    check(revision <= visible, () => `${progress()}, but only ${visible} is visible`);
    this.#next = revision + 1;
    this.#cluster.counters.add('check progress');
  }

  #receiveEvents(changes: readonly KeyChange[], revision: number): void {
    const expected = this.#expected(this.#next);
    const received = (change: KeyChange): string =>
      `${this.name} received ${describeChange(change)} from ${this.#node!.name}`;
    for (const [i, change] of changes.entries()) {
      const wanted = expected[i];
      check(
        wanted !== undefined && sameChange(wanted, change),
        () => `${received(change)}; expected: ${wanted === undefined ? 'no event' : describe(wanted)}`,
      );
      this.#checkPrevious(wanted, change, () => received(change));
      if (change.type === 'delete') this.#cache.delete(change.kv.key);
      else this.#cache.set(change.kv.key, change.revision);
    }
    const last = changes.at(-1)!;
    const following = expected[changes.length];
    check(
      following === undefined || following.after.revision > last.revision,
      () => `${received(last)} as the last event, without ${describe(following!)} of the same revision`,
    );
    check(revision >= last.revision, () => `${received(last)} in a response of revision ${revision}`);
    // A client resumes after the last event that it has received.
    this.#next = last.revision + 1;
    this.#cluster.counters.add('check event', changes.length);
  }

  /** The previous version must be right. It may be absent only if it has been compacted. */
  #checkPrevious({ before, after }: SeenChange, { prev }: KeyChange, event: () => string): void {
    if (prev !== null)
      check(
        before !== null && before.value!.equals(prev.value) && before.revision === prev.modRevision,
        () => `${event()} with a wrong previous version, ${prev.key}@${prev.modRevision}`,
      );
    else
      check(
        before === null || after.revision <= this.#process!.store!.keyspace.compactedRevision,
        () => `${event()} without the previous version`,
      );
  }
}
