/**
 * Watches a range at one replica. After a restart it resumes at the last revision. If the replica says that
 * this revision is compacted, because it continues as a new incarnation, it lists again. Each event contains
 * the previous version of the key, which must be the one that the watcher knows. So a gap is noticed at once.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import type { Ledger } from './ledger.ts';
import type { Rpc, WatchCall } from '../shared/rpc.ts';
import type { Site } from './site.ts';

export class Watcher {
  readonly #site: Site;
  readonly #key: string;
  readonly #end: string;
  readonly #slow: boolean;
  readonly #ledger: Ledger;
  /** The revision of each existing key. */
  #state = new Map<string, number>();
  /** The next start revision; 0 if it must list first. */
  #next = 0;
  #seen = 0;
  #call: WatchCall | null = null;
  #progressed = 0;
  events = 0;
  lists = 0;
  resumed = 0;

  constructor(site: Site, key: string, end: string, slow: boolean, ledger: Ledger) {
    this.#site = site;
    this.#key = key;
    this.#end = end;
    this.#slow = slow;
    this.#ledger = ledger;
  }

  async run(over: () => boolean): Promise<void> {
    while (!over()) {
      const { rpc } = this.#site;
      if (rpc === null) {
        await sleep(20);
        continue;
      }
      try {
        if (this.#next === 0) await this.#list(rpc);
        await this.#watch(rpc, over);
      } catch (error) {
        await sleep(200);
        if (this.#site.rpc === rpc)
          this.#problem(`a request failed while the replica was running: ${String(error)}`);
      }
    }
  }

  /** Lists the keys, waits until all events up to that revision have arrived, and compares the two. */
  async equals(list: () => Promise<pb.RangeResponse>, withinMs: number): Promise<void> {
    const { header, kvs } = await list();
    const revision = Number(header?.revision);
    const deadline = Date.now() + withinMs;
    while (this.#progressed < revision && this.#next <= revision) {
      if (Date.now() > deadline)
        return this.#problem(
          `received only the events before ${this.#next} after ${withinMs} ms; expected: up to ${revision}`,
        );
      this.#call?.write(
        pb.WatchRequest.fromPartial({ request_union: { $case: 'progress_request', value: {} } }),
      );
      await sleep(100);
    }
    // Automatic compaction writes a key even without clients. The watcher may then be ahead of the list.
    if ([...this.#state.values()].some((known) => known > revision) && Date.now() < deadline)
      return this.equals(list, deadline - Date.now());
    const due = kvs.filter(
      (kv) => kv.key.toString() >= this.#key && (this.#end === '\0' || kv.key.toString() < this.#end),
    );
    const wrong = due.find((kv) => this.#state.get(kv.key.toString()) !== Number(kv.mod_revision));
    if (wrong !== undefined || due.length !== this.#state.size) {
      this.#problem(
        `has ${this.#state.size} keys; expected: ${due.length}` +
          (wrong === undefined
            ? ''
            : `; has ${wrong.key.toString()}@${this.#state.get(wrong.key.toString())}; expected: ` +
              `@${wrong.mod_revision}`),
      );
    }
  }

  #problem(text: string): void {
    this.#ledger.problem(`watcher of ${this.#key} at ${this.#site.name}: ${text}`);
  }

  async #list(rpc: Rpc): Promise<void> {
    const answer = await rpc.range(this.#key, this.#end);
    const revision = Number(answer.header?.revision);
    if (revision < this.#seen)
      this.#problem(`a list has revision ${revision}, but ${this.#seen} was seen before`);
    this.#state = new Map(answer.kvs.map((kv) => [kv.key.toString(), Number(kv.mod_revision)]));
    this.#seen = revision;
    this.#next = revision + 1;
    this.lists++;
  }

  /** Watches until the stream ends. */
  async #watch(rpc: Rpc, over: () => boolean): Promise<void> {
    const call = rpc.watch();
    this.#call = call;
    this.resumed++;
    call.on('error', () => {});
    const ended = new Promise<void>((resolve) => void call.once('status', () => resolve()));
    call.on('data', (response: pb.WatchResponse) => this.#take(response, call));
    const create = pb.WatchCreateRequest.fromPartial({
      key: Buffer.from(this.#key),
      range_end: Buffer.from(this.#end),
      start_revision: BigInt(this.#next),
      prev_kv: true,
    });
    call.write(pb.WatchRequest.fromPartial({ request_union: { $case: 'create_request', value: create } }));
    const look = setInterval(() => {
      if (over() || this.#site.rpc !== rpc) call.cancel();
      else if (this.#slow && !call.isPaused()) {
        call.pause();
        setTimeout(() => call.resume(), 400);
      }
    }, 500);
    await ended;
    clearInterval(look);
    call.resume();
    this.#call = null;
  }

  #take(response: pb.WatchResponse, call: WatchCall): void {
    const header = Number(response.header?.revision);
    if (response.canceled) {
      if (response.compact_revision === 0n)
        this.#problem(`the watch was cancelled: ${response.cancel_reason}`);
      this.#next = 0;
      call.cancel();
      return;
    }
    if (response.events.length === 0) {
      if (response.created) return;
      this.#progressed = Math.max(this.#progressed, header);
      this.#next = Math.max(this.#next, header + 1);
      this.#seen = Math.max(this.#seen, header);
      return;
    }
    let last = 0;
    for (const { kv, prev_kv: prev, type } of response.events) {
      if (kv === undefined) return this.#problem('received an event without a key');
      const key = kv.key.toString();
      const revision = Number(kv.mod_revision);
      if (revision < this.#next)
        this.#problem(`received ${key}@${revision} after all events before ${this.#next}`);
      if (revision < last) this.#problem(`received revision ${revision} after ${last}`);
      last = revision;
      const known = this.#state.get(key) ?? 0;
      const before = Number(prev?.mod_revision ?? 0n);
      if (before !== known)
        this.#problem(`received ${key}@${revision} with previous revision ${before}; expected: ${known}`);
      if (type === 1) this.#state.delete(key);
      else this.#state.set(key, revision);
      this.events++;
    }
    this.#seen = Math.max(this.#seen, last);
    this.#next = last + 1;
  }
}
