/**
 * etcd's space quota (etcdserver/quota.go). The first request that would exceed the quota raises the NOSPACE
 * alarm. Until a client disarms the alarm, requests that add data are refused. Deletions, compaction and the
 * writes of other replicas continue.
 *
 * The quota limits the logical size of the keyspace, with its history since the last compaction, and of the
 * leases. The files on disk are at most a small multiple of that.
 *
 * A full disk raises the alarm, too. That one lasts until the disk has space again (maintenance.ts).
 */
import { errNoSpace } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import { ALL_MEMBERS, type Alarm, type Alarms } from './alarms.ts';

/** What an administrator must do after the alarm NOSPACE, unless the disk is full. */
export const QUOTA_PROBLEM =
  'the quota is full: delete keys and compact, or increase the quota; then run "etcdctl alarm disarm"';

export interface QuotaOptions {
  /** etcd: --quota-backend-bytes. Negative: no quota. */
  readonly quotaBytes: number;
  readonly usedBytes: () => number;
  /** False while the disk is full: see `Replica.writable`. */
  readonly diskWritable: () => boolean;
  /** Whether not even deletions can be written: see `Replica.blocked`. */
  readonly diskBlocked: () => boolean;
  readonly onError: (error: unknown) => void;
}

const EVERYWHERE: Alarm = { memberId: ALL_MEMBERS, type: 'NOSPACE' };

export class Quota {
  readonly #alarms: Alarms;
  readonly #own: Alarm;
  readonly #options: QuotaOptions;

  constructor(alarms: Alarms, memberId: bigint, options: QuotaOptions) {
    this.#alarms = alarms;
    this.#own = { memberId, type: 'NOSPACE' };
    this.#options = options;
  }

  get bytes(): number {
    return this.#options.quotaBytes;
  }

  /**
   * @param bytes how much the request may add; 0: it only deletes
   * @throws errNoSpace if the quota, the alarm or the disk does not allow the request
   */
  check(bytes: number): void {
    if (this.#options.diskBlocked()) throw errNoSpace();
    if (bytes === 0) return;
    if (this.#alarms.has(this.#own) || this.#alarms.has(EVERYWHERE) || !this.#options.diskWritable())
      throw errNoSpace();
    const { quotaBytes, usedBytes, onError } = this.#options;
    if (quotaBytes < 0 || usedBytes() + bytes < quotaBytes) return;
    this.#alarms.activate(this.#own).catch(onError);
    throw errNoSpace();
  }

  /**
   * For changes of users and roles. As in etcd, they are possible when the quota is full, but not without
   * end.
   * @throws errNoSpace
   */
  checkAuth(bytes: number): void {
    const { quotaBytes, usedBytes, diskWritable } = this.#options;
    if (!diskWritable()) throw errNoSpace();
    if (quotaBytes >= 0 && usedBytes() + bytes >= quotaBytes + limits.auth_extra_bytes) throw errNoSpace();
  }
}
