/** Keeps the stored reports of one site equal to what it says, and writes only those that have changed. */
import { createHash } from 'node:crypto';
import type { Kv, KvWrite } from '../kv.ts';
import { STATUS_BYTES_MAX } from '../objects/health.ts';
import type { Copies, CopyReport } from '../protocol/reports.ts';
import { pack, unpack } from '../protocol/shapes.ts';
import { copyKey, storedCopy } from '../sharing/site-keys.ts';
import type { SharedState } from '../sharing/state.ts';

const hashOf = (value: Uint8Array): string => createHash('sha256').update(value).digest('base64');

export class SiteReports {
  /** Of the stored reports, by link key. */
  readonly revisions = new Map<string, number>();
  readonly #hashes = new Map<string, string>();
  readonly #site: string;
  readonly #state: SharedState;
  readonly #write: (write: KvWrite) => void;
  /** The stored reports that the site's list has not named so far. */
  #unlisted = new Set<string>();

  constructor(site: string, state: SharedState, write: (write: KvWrite) => void) {
    this.#site = site;
    this.#state = state;
    this.#write = write;
  }

  async load(kv: Kv): Promise<void> {
    for (const { key, value } of (await kv.list(copyKey(this.#site, ''), 'values')).entries) {
      const { report } = unpack(storedCopy, value, key);
      this.revisions.set(report.key, report.revision);
      this.#hashes.set(report.key, hashOf(value));
    }
  }

  receive({ isFirst, isLast, copies }: Copies): void {
    if (isFirst) this.#unlisted = new Set(this.revisions.keys());
    for (const report of copies) {
      this.#unlisted.delete(report.key);
      this.set(report, false);
    }
    if (isLast) for (const key of this.#unlisted) this.#remove(key);
  }

  set(report: CopyReport, isDerived: boolean): void {
    const { key, revision, refused } = report;
    // A site cannot fill the store with keys that it makes up.
    if ((revision === 0 && refused === '') || !this.#state.byKey.has(key)) return this.#remove(key);
    const status = (report.status?.length ?? 0) > STATUS_BYTES_MAX ? null : report.status;
    const value = pack({ report: { ...report, status }, isDerived, stuck: '' });
    const hash = hashOf(value);
    if (hash === this.#hashes.get(key)) return;
    this.revisions.set(key, revision);
    this.#hashes.set(key, hash);
    this.#write({ key: copyKey(this.#site, key), value });
  }

  #remove(key: string): void {
    this.#hashes.delete(key);
    if (this.revisions.delete(key)) this.#write({ key: copyKey(this.#site, key), value: null });
  }
}
