/**
 * Keeps garbage collection and log adoption going while no client writes, and completes it for `defragment`.
 */
import type { Clock, Timer } from '../../host/host.ts';
import { slicesOf } from '../../host/time-slices.ts';
import { afterAbout } from '../../host/timer-grid.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { Collector } from './collector.ts';

const TICK_MS = 1_000;
/** How often `collectAll` looks whether it may go on. */
const RETRY_MS = 50;

export interface IdleCollectionPorts {
  readonly clock: Clock;
  readonly collector: Collector;
  /** The log of this replica; null while nothing may be collected. */
  readonly collectableLog: () => LogDoc | null;
  /** Adopts and retires the logs of removed members. */
  readonly retireLogs: () => void;
  /** A group commit does the work. */
  readonly requestCommit: () => void;
  /** Resolves when that commit is durable, with true; with false if the disk is full. */
  readonly commit: () => Promise<boolean>;
}

export class IdleCollection {
  readonly #ports: IdleCollectionPorts;
  #timer: Timer | null = null;

  constructor(ports: IdleCollectionPorts) {
    this.#ports = ports;
  }

  start(): void {
    this.#timer = afterAbout(this.#ports.clock, TICK_MS, () => this.#tick());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Drops all superseded writes that this replica's log has now, however much must be copied for that. */
  async collectAll(): Promise<void> {
    const { clock, collector, collectableLog, commit } = this.#ports;
    const pause = slicesOf(clock).pauses();
    // What is copied goes to later segments, which have no older garbage.
    let left: number[] | undefined;
    while (this.#timer !== null && left?.length !== 0) {
      const log = collectableLog();
      if (log === null) {
        await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
        continue;
      }
      left ??= [...log.segments.keys()].sort((a, b) => a - b);
      // The open segment first, or copies would be appended to it, and copied again.
      const segment = log.segments.get(left.at(-1)!);
      if (segment === undefined || !collector.force(log, segment)) left.pop();
      else if (!(await commit())) return;
      await pause();
    }
  }

  #tick(): void {
    this.start();
    const { collector, collectableLog, retireLogs, requestCommit } = this.#ports;
    const log = collectableLog();
    if (log === null) return;
    retireLogs();
    log.garbage.tick();
    collector.findRemovableTombstones(log, 4);
    if (collector.hasWork(log) || log.storage.needsSweep) requestCommit();
  }
}
