/**
 * The keys of which no write has ever left this replica (protocol rule 8). Their deletions need not be
 * stable: dropping the put and the deletion equals never having written them. So a site that is cut off keeps
 * nothing of the pods, events and leases that come and go.
 *
 * The keys are known only in memory. A replica that restarts without its peers writes to a new log (rule 13)
 * and cannot drop the puts in the old one, so it could not use the knowledge.
 * server/lifecycle/salvage/unsent-spans.ts notices if a copy of the disk has sent them.
 */
import {
  Space,
  type Key,
  type LogRecord,
  type RecordSink,
  type RecordWrite,
  type Stamp,
  type Write,
} from '../types.ts';

type SinkView = Pick<RecordSink, 'isStored' | 'isTombstoneRemovable'>;
type KeyInSpace = Pick<Write, 'space' | 'key'>;

export class UnsentKeys {
  /** Called once in each time without links, before the first of these keys is deleted. */
  beforeFirstDeletion: (oldestCreation: Stamp) => void = () => {};
  readonly #sink: SinkView;
  readonly #isAwaited: () => boolean;
  #isCutOff = false;
  #oldestCreation: Stamp | null = null;
  #hasDeleted = false;
  /** Keys that were put here without a link, when no log held a write of them. */
  readonly #created = { [Space.client]: new Set<Key>(), [Space.system]: new Set<Key>() };
  /** The same for system keys that were only deleted. These mark a record, such as the expiry of a lease. */
  readonly #markers = new Set<Key>();

  /** @param isAwaited whether deletions wait for other members; if not, nothing needs to be remembered */
  constructor(sink: SinkView, isAwaited: () => boolean) {
    this.#sink = sink;
    this.#isAwaited = isAwaited;
  }

  /** Call it with false before a link sends anything, and with true when the last link has ended. */
  setCutOff(isCutOff: boolean): void {
    this.#isCutOff = isCutOff;
    if (isCutOff) return;
    for (const keys of Object.values(this.#created)) keys.clear();
    this.#markers.clear();
    this.#oldestCreation = null;
    this.#hasDeleted = false;
  }

  /** Call it before a new record is applied to the sink. @param own it is being written here */
  beforeRecord(record: LogRecord, own: boolean): void {
    if (!this.#isCutOff) return;
    const { log, lamport, writes } = record;
    // What has come over a link may still be applied after the link has ended.
    if (!own) return writes.forEach((write) => this.forget(write));
    if (!this.#isAwaited()) return;
    for (const write of writes) {
      const { space, key, valueLength } = write;
      if (valueLength < 0 && !this.#hasDeleted && this.#created[space].has(key)) {
        this.#hasDeleted = true;
        this.beforeFirstDeletion(this.#oldestCreation!);
      }
      if (this.#sink.isStored(write)) continue;
      if (valueLength >= 0) {
        this.#created[space].add(key);
        this.#oldestCreation ??= { log, lamport };
      } else if (space === Space.system) this.#markers.add(key);
    }
  }

  /** Whether no other replica needs this deletion. */
  has(write: RecordWrite): boolean {
    if (!this.#isCutOff) return false;
    if (this.#created[write.space].has(write.key)) return true;
    // A marker goes with the deletion that it marks. If others know the lease, they need it for a rescue.
    const [first, marked] = write.record.writes;
    return (
      write.id === first?.id &&
      marked?.space === Space.system &&
      write.space === Space.system &&
      this.#markers.has(write.key) &&
      this.#created[marked.space].has(marked.key) &&
      this.#sink.isTombstoneRemovable(marked)
    );
  }

  forget(write: KeyInSpace): void {
    if (!this.#isCutOff) return;
    this.#created[write.space].delete(write.key);
    if (write.space === Space.system) this.#markers.delete(write.key);
  }
}
