/**
 * A returning replica may bring a write that is older than a deletion of its key which the others have
 * collected (protocol rule 16). Where the deletion is gone, the write takes effect. A replica that learns of
 * the collection and of the write in one batch must come to the same result, although the writes of a batch
 * are applied before its removals.
 */
import { compareStamps, type LogRecord, type RecordWrite } from '../../replication/types.ts';
import { releaseHead, type KeyHead } from './head.ts';

const WRITES_PER_STEP = 256;

/**
 * Takes the collected deletions out of the heads of their keys, if they would hide an arriving write.
 * @param arriving all records that the batch adds to a log, including moved ones and copies
 * @param onlyHead of the key of a write; undefined if it has none, or siblings
 * @param isLeaving whether the batch removes a write from its place, and no log has a copy
 */
export function* forgetCollectedDeletions(
  arriving: Iterable<LogRecord>,
  onlyHead: (write: RecordWrite) => KeyHead | undefined,
  isLeaving: (write: RecordWrite) => boolean,
): Generator<undefined, void> {
  let visited = 0;
  // If the deletion itself or a later write arrives, the deletion has been moved or superseded instead.
  const hidesAll = new Map<number, { readonly head: KeyHead; readonly hides: boolean }>();
  for (const record of arriving)
    for (const write of record.writes) {
      const head = onlyHead(write);
      const deletion = head?.write ?? null;
      if (deletion !== null && deletion.valueLength < 0) {
        const hides =
          hidesAll.get(deletion.id)?.hides !== false && compareStamps(record, deletion.record) < 0;
        hidesAll.set(deletion.id, { head: head!, hides });
      }
      if (++visited % WRITES_PER_STEP === 0) yield;
    }
  for (const { head, hides } of hidesAll.values()) {
    if (hides && isLeaving(head.write!)) releaseHead(head);
    if (++visited % WRITES_PER_STEP === 0) yield;
  }
}
