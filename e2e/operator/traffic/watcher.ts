/**
 * A client that behaves like a reflector of client-go: it lists, watches, resumes after a disconnect, and
 * lists again only if its revision was compacted. It finds missing events by the versions of keys, which
 * increase by one.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { until } from '../../support/until.ts';
import { prefixEnd } from '../store.ts';

interface KnownKey {
  readonly value: string;
  readonly version: bigint;
  readonly created: bigint;
}

/**
 * As in kube-apiserver's etcd client, but with shorter times. If a pod disappears together with its address,
 * the connection is never closed.
 */
const KEEPALIVE = {
  'grpc.keepalive_time_ms': 6_000,
  'grpc.keepalive_timeout_ms': 3_000,
  'grpc.keepalive_permit_without_calls': 1,
};

export class Watcher {
  readonly problems: string[] = [];
  lists = 0;
  resumed = 0;
  events = 0;
  /** What the watcher is doing, for error messages. */
  activity = 'starting';
  private readonly urlOf: () => string | undefined;
  private readonly prefix: string;
  private readonly known = new Map<string, KnownKey>();
  /** The next start revision; 0 if it must list first. */
  next = 0n;
  /** Whether the server has created the watch. A draining replica accepts connections but refuses watches. */
  connected = false;
  private rpc: Rpc | undefined;
  private stopped = false;
  private readonly done: Promise<void>;

  /** @param urlOf returns the present URL, or undefined if there is none */
  constructor(urlOf: () => string | undefined, prefix: string) {
    this.urlOf = urlOf;
    this.prefix = prefix;
    this.done = this.loop();
  }

  async stop(): Promise<void> {
    this.stopped = true;
    this.rpc?.close();
    this.cancel?.();
    await this.done;
  }

  private cancel: (() => void) | undefined;

  /** Compares the known keys with the content of a replica, and returns up to five differences. */
  compare(content: ReadonlyMap<string, string>): string[] {
    const wrong: string[] = [];
    for (const [key, value] of content)
      if (this.known.get(key)?.value !== value)
        wrong.push(`${key} is ${value}, but ${this.known.get(key)?.value ?? 'missing'} in the watcher`);
    for (const key of this.known.keys())
      if (!content.has(key)) wrong.push(`${key} was deleted, but is still in the watcher`);
    return wrong.slice(0, 5);
  }

  /** Throws unless the watcher gets to `content` with every event, and without listing again. */
  async checkUnbroken(content: ReadonlyMap<string, string>): Promise<void> {
    await until('the watcher has received all events', 30, () => this.compare(content).length === 0);
    assert.deepEqual({ lists: this.lists, problems: this.problems }, { lists: 1, problems: [] });
  }

  private async loop(): Promise<void> {
    while (!this.stopped) {
      const url = this.urlOf();
      if (url !== undefined) {
        this.rpc = new Rpc(url, KEEPALIVE);
        try {
          this.activity = `connecting to ${url}`;
          // If the pod's address is out of date, the connection never succeeds. Then the present address is
          // used.
          await this.rpc.connected(3_000);
          this.activity = `watching ${url} from ${this.next}, since ${new Date().toISOString()}`;
          if (this.next === 0n) await this.list(this.rpc);
          await this.follow(this.rpc);
        } catch (error) {
          // The connection has ended. The watcher reconnects after a moment.
          this.activity = `waiting after: ${String(error)}`;
        }
        this.connected = false;
        this.rpc.close();
      }
      if (!this.stopped) await sleep(100);
    }
  }

  private async list(rpc: Rpc): Promise<void> {
    const answer = await rpc.range(this.prefix, prefixEnd(this.prefix));
    this.lists++;
    this.known.clear();
    for (const kv of answer.kvs)
      this.known.set(kv.key.toString(), {
        value: kv.value.toString(),
        version: kv.version,
        created: kv.create_revision,
      });
    this.next = (answer.header?.revision ?? 0n) + 1n;
  }

  /** Watches until the stream ends, which rejects with an error. */
  private follow(rpc: Rpc): Promise<void> {
    return new Promise((resolve, reject) => {
      const call = rpc.watch();
      this.cancel = () => call.cancel();
      this.resumed++;
      call.on('error', reject);
      call.on('end', resolve);
      call.on('data', (response: pb.WatchResponse) => {
        if (response.canceled) {
          // Only after a compaction may the client have to list again.
          if (response.compact_revision > 0n) this.next = 0n;
          else this.problems.push(`a watch was cancelled without a compaction: "${response.cancel_reason}"`);
          call.cancel();
          return;
        }
        this.connected = true;
        this.take(response);
      });
      call.write(
        pb.WatchRequest.fromPartial({
          request_union: {
            $case: 'create_request',
            value: pb.WatchCreateRequest.fromPartial({
              key: Buffer.from(this.prefix),
              range_end: Buffer.from(prefixEnd(this.prefix)),
              start_revision: this.next,
            }),
          },
        }),
      );
    });
  }

  private take(response: pb.WatchResponse): void {
    for (const { type, kv } of response.events) {
      if (kv === undefined) continue;
      this.events++;
      const key = kv.key.toString();
      const before = this.known.get(key);
      if (kv.mod_revision < this.next)
        this.problems.push(`received ${key}@${kv.mod_revision} after all events before ${this.next}`);
      if (type === 1) {
        if (before === undefined)
          this.problems.push(`received the deletion ${key}@${kv.mod_revision} of an unknown key`);
        this.known.delete(key);
        continue;
      }
      const expected =
        before !== undefined && before.created === kv.create_revision ? before.version + 1n : 1n;
      if (before !== undefined && before.created !== kv.create_revision)
        this.problems.push(`received the creation ${key}@${kv.mod_revision} without the deletion before`);
      else if (kv.version !== expected)
        this.problems.push(
          `received ${key}@${kv.mod_revision} with version ${kv.version}; expected: ${expected}, ` +
            'so an event is missing',
        );
      this.known.set(key, { value: kv.value.toString(), version: kv.version, created: kv.create_revision });
    }
    const last = response.events.at(-1)?.kv?.mod_revision;
    if (last !== undefined) this.next = last + 1n;
  }
}
