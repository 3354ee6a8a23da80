/**
 * Counts the memory that the requests and responses of all clients take: incomplete requests, and responses
 * that clients have not read yet.
 */
import { errClientMemory } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import type { Logger } from '../host/log.ts';

export class MemoryBudget {
  readonly #limitBytes: number;
  readonly #log: Pick<Logger, 'warn'>;
  #usedBytes = 0;
  #reported = false;
  readonly #clock: Pick<Clock, 'after' | 'soon'>;
  readonly #backlogs = new Set<Backlog>();
  /** The part of `#usedBytes` that is in backlogs. */
  #unreadBytes = 0;
  #isTimerSet = false;
  #onRelief: (() => void)[] = [];

  constructor(limitBytes: number, log: Pick<Logger, 'warn'>, clock: Pick<Clock, 'after' | 'soon'>) {
    this.#clock = clock;
    this.#limitBytes = limitBytes;
    this.#log = log;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** The largest response that is encoded at once. */
  get responseBytesAtOnce(): number {
    return this.#usedBytes < this.#limitBytes / 4
      ? limits.response_bytes_at_once
      : limits.response_bytes_when_short;
  }

  /** Large requests are refused. */
  get full(): boolean {
    return this.#usedBytes > this.#limitBytes;
  }

  /** All requests are refused, except health checks. */
  get exhausted(): boolean {
    return this.#usedBytes > 2 * this.#limitBytes;
  }

  /** @param bytes negative: they are free again */
  add(bytes: number): void {
    this.#usedBytes += bytes;
    if (this.full === this.#reported) return;
    if (!this.#reported) {
      this.#reported = true;
      this.#log.warn('memory for client requests is used up, refusing large requests', {
        usedBytes: this.#usedBytes,
        limitBytes: this.#limitBytes,
      });
    } else if (this.#usedBytes < this.#limitBytes / 2) this.#reported = false;
  }

  /**
   * Unread responses alone exceed the limit. Streams send nothing more, because one event for thousands of
   * streams would take gigabytes.
   */
  get congested(): boolean {
    return this.#unreadBytes > this.#limitBytes;
  }

  /** Calls `fn` in a later turn, after the congestion has ended. */
  onRelief(fn: () => void): void {
    if (this.congested) this.#onRelief.push(fn);
    else this.#clock.soon(fn);
  }

  /** @param disconnect called if the client keeps others waiting */
  openBacklog(disconnect: () => void): Backlog {
    const backlog: Backlog = new Backlog(
      (bytes) => this.#addUnread(bytes),
      disconnect,
      () => this.#backlogs.delete(backlog),
    );
    this.#backlogs.add(backlog);
    return backlog;
  }

  #addUnread(bytes: number): void {
    this.#unreadBytes += bytes;
    this.add(bytes);
    if (this.congested) this.#watchBacklogs();
    else if (this.#onRelief.length > 0) for (const fn of this.#onRelief.splice(0)) this.#clock.soon(fn);
  }

  #watchBacklogs(): void {
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    for (const backlog of this.#backlogs) backlog.isOverdue = backlog.bytes > 0;
    this.#clock.after(limits.unread_ms, () => {
      const overdue = this.congested ? this.#largestOverdue() : [];
      if (overdue.length > 0)
        this.#log.warn('unread responses have used up the memory for clients, disconnecting slow clients', {
          clients: overdue.length,
          unreadBytes: this.#unreadBytes,
        });
      for (const backlog of overdue) backlog.disconnect();
      this.#isTimerSet = false;
      if (this.congested) this.#watchBacklogs();
    });
  }

  /**
   * As few as leave half of the limit free. The backlog of a busy client on a slow link is never empty
   * either, but it is small.
   */
  #largestOverdue(): Backlog[] {
    let excess = this.#unreadBytes - this.#limitBytes / 2;
    const overdue = [...this.#backlogs].filter(({ isOverdue }) => isOverdue);
    const largest: Backlog[] = [];
    for (const backlog of overdue.sort((a, b) => b.bytes - a.bytes)) {
      if (excess <= 0) break;
      excess -= backlog.bytes;
      largest.push(backlog);
    }
    return largest;
  }
}

/** The responses that one client has not read yet. */
export class Backlog {
  bytes = 0;
  /** The backlog has not been empty since the budget last looked at it. */
  isOverdue = false;
  readonly disconnect: () => void;
  readonly #count: (bytes: number) => void;
  readonly #forget: () => void;
  #ended = false;

  constructor(count: (bytes: number) => void, disconnect: () => void, forget: () => void) {
    this.#count = count;
    this.disconnect = disconnect;
    this.#forget = forget;
  }

  /** @param bytes negative: they have been read */
  add(bytes: number): void {
    if (this.#ended) return;
    this.bytes += bytes;
    if (this.bytes === 0) this.isOverdue = false;
    this.#count(bytes);
  }

  /** The client is gone. */
  end(): void {
    this.add(-this.bytes);
    this.#ended = true;
    this.#forget();
  }
}

/** Memory that a waiting message takes, even if it has only a few bytes, */
const WAITING_BYTES = 512;
/** … and how many may wait on each stream even if the memory budget is used up. */
const WAITING_ALWAYS = 128;

/** Counts the messages of a stream that wait until earlier ones have been handled. */
export class WaitingMessages {
  readonly #memory: MemoryBudget;
  #count = 0;

  constructor(memory: MemoryBudget) {
    this.#memory = memory;
  }

  /** Counts a message in any case, so it must be removed even then. @throws errClientMemory */
  add(): void {
    this.#count++;
    this.#memory.add(WAITING_BYTES);
    if (this.#count > WAITING_ALWAYS && this.#memory.full) throw errClientMemory();
  }

  remove(): void {
    this.#count--;
    this.#memory.add(-WAITING_BYTES);
  }
}
