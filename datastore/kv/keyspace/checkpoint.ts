/**
 * The keyspace's part of a checkpoint. Keys, heads and versions are in the storage engine, which loads first.
 *
 *     varuint applied revision, compacted revision + 1
 *     varuint n keys with siblings, each: varuint n × varuint id of a write
 */
import { Reader, Writer } from '../../base/bytes.ts';
import { compareStamps, type RecordWrite } from '../../replication/types.ts';
import type { Keyspace } from './keyspace.ts';

export function encodeKeyspace({ appliedRevision, compactedRevision, siblings }: Keyspace): Uint8Array {
  const w = new Writer()
    .varuint(appliedRevision)
    .varuint(compactedRevision + 1)
    .varuint(siblings?.size ?? 0);
  for (const { heads } of siblings?.values() ?? []) {
    w.varuint(heads.length);
    for (const { write } of heads) w.varuint(write.id);
  }
  return w.view();
}

/** Loads into an empty keyspace. Everything is visible then. */
export function loadKeyspace(keyspace: Keyspace, bytes: Uint8Array): void {
  const { state } = keyspace;
  const r = new Reader(bytes);
  state.restoreRevisions(r.varuint(), r.varuint() - 1);
  for (let left = r.count(3); left > 0; left--)
    restoreSiblings(
      keyspace,
      Array.from({ length: r.count(1) }, () => state.storage.write(r.varuint())),
    );
  r.end();
  finishLoading(keyspace);
}

/** @param writes all count as current @returns the one with the highest stamp */
export function restoreSiblings({ siblings }: Keyspace, writes: readonly RecordWrite[]): RecordWrite {
  const highest = writes.reduce((a, b) => (compareStamps(a.record, b.record) > 0 ? a : b));
  if (siblings !== null) siblings.add(highest.key, writes);
  // Merging has been switched off since: the highest stamp wins.
  else for (const write of writes) if (write !== highest) write.record.countCurrent(write, -1);
  return highest;
}

/** Derives what a checkpoint does not have. */
export function finishLoading({ state, system, compactor }: Keyspace): void {
  state.keys.walk('', undefined, (entry) => state.leases.move(entry, 0n, entry.lease));
  for (const head of system.heads.values()) system.restore(head.key, head, state.appliedRevision);
  // The last compaction may not have been finished.
  if (state.compactedRevision >= 0) compactor.freeUpTo(state.compactedRevision);
}
