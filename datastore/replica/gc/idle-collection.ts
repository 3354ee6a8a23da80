/** Keeps garbage collection and log adoption going while no client writes. */
import type { Clock, Timer } from '../../host/host.ts';
import { afterAbout } from '../../host/timer-grid.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { Collector } from './collector.ts';

const TICK_MS = 1_000;

export interface IdleCollectionPorts {
  readonly clock: Clock;
  readonly collector: Collector;
  /** The log of this replica; null while nothing may be collected. */
  readonly collectableLog: () => LogDoc | null;
  /** Adopts and retires the logs of removed members. */
  readonly retireLogs: () => void;
  /** A group commit does the work. */
  readonly requestCommit: () => void;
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
  }

  #tick(): void {
    this.start();
    const { collector, collectableLog, retireLogs, requestCommit } = this.#ports;
    const log = collectableLog();
    if (log === null) return;
    retireLogs();
    log.garbage.tick();
    collector.findRemovableTombstones(log, 4);
    if (collector.hasWork(log)) requestCommit();
  }
}
