/** The metrics that describe each EdgeStore. */
import { ordinalOf, type TlsPort } from '../desired/names.ts';
import type { OperatorMetrics } from '../metrics.ts';
import {
  conditionTypes,
  type BackupOverview,
  type DrainRecord,
  type EdgeStoreStatus,
} from '../resource/status.ts';
import { splitKey } from '../runtime/objects.ts';

export class ResourceMetrics {
  readonly #metrics: OperatorMetrics;

  constructor(metrics: OperatorMetrics) {
    this.#metrics = metrics;
  }

  update(key: string, status: EdgeStoreStatus, current: number, desired: number): void {
    const { condition, replicas, draining } = this.#metrics;
    const labels = splitKey(key);
    for (const { type, status: value } of status.conditions ?? [])
      condition.set({ ...labels, type }, value === 'True' ? 1 : 0);
    replicas.set({ ...labels, state: 'desired' }, desired);
    replicas.set({ ...labels, state: 'current' }, current);
    replicas.set({ ...labels, state: 'ready' }, status.readyReplicas ?? 0);
    draining.set(labels, status.drain === undefined ? 0 : 1);
    const primary = status.replicaStatus?.find(({ name, ready }) => name === status.primary && ready);
    this.#metrics.primary.set(labels, ordinalOf(primary?.name ?? '') ?? -1);
  }

  /** @param expiryMs null: the port has no certificate */
  certificate(key: string, port: TlsPort, expiryMs: number | null): void {
    const labels = { ...splitKey(key), port };
    if (expiryMs === null) this.#metrics.certificateExpiry.remove(labels);
    else this.#metrics.certificateExpiry.set(labels, expiryMs / 1_000);
  }

  backup(key: string, overview: BackupOverview | undefined): void {
    const { backupSuccess, backupDue } = this.#metrics;
    for (const [gauge, time] of [
      [backupSuccess, overview?.lastSuccessTime],
      [backupDue, overview?.dueTime],
    ] as const) {
      if (time === undefined) gauge.remove(splitKey(key));
      else gauge.set(splitKey(key), Date.parse(time) / 1_000);
    }
  }

  /** Counts a drain that has ended. */
  drainChanged(before: DrainRecord | null, after: DrainRecord | null, nowMs: number): void {
    if (before?.phase !== 'Draining') return;
    if (after?.phase === 'Removed') {
      this.#metrics.drains.inc({ result: 'done' });
      this.#metrics.drainSeconds.observe((nowMs - Date.parse(before.since)) / 1_000);
    }
    if (after === null) this.#metrics.drains.inc({ result: 'cancelled' });
  }

  /** Removes the series of a deleted EdgeStore. */
  forget(key: string): void {
    const { condition, replicas, draining } = this.#metrics;
    const labels = splitKey(key);
    for (const type of conditionTypes) condition.remove({ ...labels, type });
    for (const state of ['desired', 'current', 'ready']) replicas.remove({ ...labels, state });
    draining.remove(labels);
    this.#metrics.primary.remove(labels);
    this.backup(key, undefined);
    for (const port of ['client', 'peer'] as const) this.certificate(key, port, null);
  }
}
