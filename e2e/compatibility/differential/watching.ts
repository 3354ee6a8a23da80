/**
 * Records the events of each watcher in one watch stream. Servers may divide the events into messages
 * differently, but their order must be the same.
 */
import type { ClientDuplexStream, ServiceError } from '@grpc/grpc-js';
import * as rpc from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { plainError, type EtcdClient } from './client.ts';
import { plain, type Plain } from './plain.ts';

const PROGRESS_ID = -1n;
const TIMEOUT_MS = 15_000;
const RETRY_MS = 50;
/** Longer than the interval at which etcd handles unsynchronised watchers (100 ms). */
const QUIET_MS = 350;

interface RecordedWatcher {
  active: boolean;
  readonly fragment: boolean;
  readonly startRevision: bigint;
  /** The events since the last call of `settle`. */
  events: Plain[];
  lastEventRevision: bigint;
  /** Whether the last message was a fragment with more to follow. */
  inFragment: boolean;
}

export class RecordedStream {
  readonly #stream: ClientDuplexStream<rpc.WatchRequest, rpc.WatchResponse>;
  readonly #watchers = new Map<bigint, RecordedWatcher>();
  /** Violations of the watch protocol, which are found without a comparison. */
  readonly violations: string[] = [];
  #expecting: ((message: rpc.WatchResponse) => void) | null = null;
  #awaitingProgress: ((message: rpc.WatchResponse) => void) | null = null;
  #ended: Plain | null = null;
  #wake: (() => void)[] = [];
  /** Watchers that ended because of a compaction and were then cancelled explicitly. */
  readonly #cleared = new Set<bigint>();
  #lastCreate = rpc.WatchCreateRequest.fromPartial({});

  constructor(client: EtcdClient) {
    this.#stream = client.watch();
    this.#stream.on('data', (message: rpc.WatchResponse) => this.#message(message));
    this.#stream.on('error', (error: ServiceError) => {
      this.#ended = plainError(error);
      this.#wakeAll();
    });
  }

  get active(): bigint[] {
    return [...this.#watchers].filter(([, watcher]) => watcher.active).map(([id]) => id);
  }

  /** Returns the response to the request. */
  async create(request: object): Promise<Plain> {
    const create = rpc.WatchCreateRequest.fromPartial(request);
    this.#lastCreate = create;
    const answer = new Promise<Plain>((resolve) => {
      this.#expecting = (message) => resolve(plain(message));
      const ended = (): void => {
        if (this.#ended === null) this.#wake.push(ended);
        else resolve(this.#ended);
      };
      ended();
    });
    this.#stream.write(
      rpc.WatchRequest.fromPartial({ request_union: { $case: 'create_request', value: create } }),
    );
    return within(answer);
  }

  async cancel(watchId: bigint): Promise<void> {
    this.#sendCancel(watchId);
    const watcher = this.#watchers.get(watchId);
    await this.#until(() => watcher?.active !== true);
  }

  /**
   * Requests progress until it is confirmed, then returns the events of each watcher since the last call.
   * @param revision the current one. A lower progress revision belongs to an earlier request
   */
  async settle(revision: bigint): Promise<Plain> {
    const out: { [name: string]: Plain } = {};
    const progress = await this.#progress(revision);
    if (progress !== null) out['progress'] = progress;
    if (this.#ended !== null) out['ended'] = this.#ended;
    for (const [id, watcher] of this.#watchers) {
      if (watcher.events.length > 0) out[`watcher ${id}`] = watcher.events;
      watcher.events = [];
      if (watcher.inFragment) this.violations.push(`watcher ${id}: the last fragment is missing`);
      if (!watcher.active) this.#watchers.delete(id);
    }
    return out;
  }

  close(): void {
    this.#stream.on('error', () => {});
    this.#stream.cancel();
  }

  async #progress(revision: bigint): Promise<Plain> {
    // etcd confirms no progress as long as a watcher of the stream starts at a future revision.
    const early = [...this.#watchers.values()].some(
      (watcher) => watcher.active && watcher.startRevision > revision,
    );
    const deadline = Date.now() + (early ? QUIET_MS : TIMEOUT_MS);
    while (Date.now() < deadline && this.#ended === null && this.active.length > 0) {
      let answer: rpc.WatchResponse | undefined;
      this.#awaitingProgress = (message) => {
        if ((message.header?.revision ?? 0n) >= revision) answer = message;
      };
      this.#stream.write(
        rpc.WatchRequest.fromPartial({ request_union: { $case: 'progress_request', value: {} } }),
      );
      await this.#until(() => answer !== undefined || this.active.length === 0, RETRY_MS);
      if (answer !== undefined) return plain(answer);
    }
    // Without active watchers there is no response. The last one may just have been cancelled.
    return this.active.length > 0 && !early ? 'no progress' : null;
  }

  #sendCancel(watchId: bigint): void {
    this.#stream.write(
      rpc.WatchRequest.fromPartial({
        request_union: { $case: 'cancel_request', value: { watch_id: watchId } },
      }),
    );
  }

  #message(message: rpc.WatchResponse): void {
    if (message.created) {
      if (!message.canceled) {
        const { fragment, start_revision: startRevision } = this.#lastCreate;
        this.#watchers.set(message.watch_id, {
          active: true,
          fragment,
          startRevision,
          events: [],
          lastEventRevision: 0n,
          inFragment: false,
        });
      }
      this.#expecting?.(message);
      this.#expecting = null;
    } else if (message.watch_id === PROGRESS_ID && message.events.length === 0 && !message.canceled) {
      this.#awaitingProgress?.(message);
    } else {
      this.#watcherMessage(message);
    }
    this.#wakeAll();
  }

  #watcherMessage(message: rpc.WatchResponse): void {
    const id = message.watch_id;
    const watcher = this.#watchers.get(id);
    if (watcher === undefined || !watcher.active) {
      if (message.canceled && this.#cleared.delete(id)) return;
      this.violations.push(`received a message for watcher ${id}, which does not exist`);
      return;
    }
    if (message.canceled) {
      watcher.active = false;
      watcher.events.push(plain(message));
      // After a compaction, etcd keeps the watcher until it is cancelled, and confirms no progress for the
      // stream until then. EdgeStore removes it at once and does not respond to the cancellation.
      if (message.compact_revision > 0n) {
        this.#cleared.add(id);
        this.#sendCancel(id);
      }
      return;
    }
    if (message.fragment && !watcher.fragment)
      this.violations.push(`watcher ${id}: received a fragment without having requested them`);
    if (message.events.length === 0) {
      // Periodic progress depends on timing.
      return;
    }
    const first = message.events[0]!.kv!.mod_revision;
    if (!watcher.inFragment && first <= watcher.lastEventRevision)
      this.violations.push(
        `watcher ${id}: received revision ${first} in a message after ${watcher.lastEventRevision}`,
      );
    for (const event of message.events) {
      const revision = event.kv!.mod_revision;
      if (revision < watcher.lastEventRevision)
        this.violations.push(
          `watcher ${id}: received revision ${revision} after ${watcher.lastEventRevision}`,
        );
      watcher.lastEventRevision = revision;
      watcher.events.push(plain(event));
    }
    const header = message.header?.revision ?? 0n;
    if (header < watcher.lastEventRevision)
      this.violations.push(
        `watcher ${id}: a response of revision ${header} has an event of ${watcher.lastEventRevision}`,
      );
    watcher.inFragment = message.fragment;
  }

  async #until(condition: () => boolean, timeoutMs = TIMEOUT_MS): Promise<void> {
    const deadline = Date.now() + timeoutMs;
    while (!condition() && this.#ended === null) {
      const left = deadline - Date.now();
      if (left <= 0) return;
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, left);
        this.#wake.push(() => {
          clearTimeout(timer);
          resolve();
        });
      });
    }
  }

  #wakeAll(): void {
    for (const wake of this.#wake.splice(0)) wake();
  }
}

async function within(answer: Promise<Plain>): Promise<Plain> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<Plain>((resolve) => {
    timer = setTimeout(() => resolve('no response in time'), TIMEOUT_MS);
  });
  const result = await Promise.race([answer, late]);
  clearTimeout(timer);
  return result;
}
