/**
 * A merge record repeats what the clients of its author have seen, whatever the merge rules are by then. As a
 * restart changes no history either (restart-check.ts), nothing but a client's write undoes a merge that all
 * replicas have shown.
 */
import { parseRecord } from '../../../replication/log/record.ts';
import { WriteFlag } from '../../../disk/tables/types.ts';
import type { Store } from '../../../store/store.ts';
import type { Counters } from '../counters.ts';
import { textOf } from './history.ts';
import { check } from './violation.ts';

export function checkMergeRecords(name: string, { replica, keyspace }: Store, counters: Counters): void {
  keyspace.sink.beforeRecord((record) => {
    if (record.log !== replica.log) return;
    for (const { key, flags, valueOffset, valueLength } of parseRecord(record.bytes).writes) {
      if ((flags & WriteFlag.merged) === 0) continue;
      const shown = textOf(keyspace.get(key, keyspace.appliedRevision)?.value ?? null);
      const value = valueLength < 0 ? null : record.bytes.subarray(valueOffset, valueOffset + valueLength);
      check(
        textOf(value) === shown,
        () => `${name} has shown ${key} = ${shown}, but its merge record has ${textOf(value)}`,
      );
      const isEarly = keyspace.siblings!.get(key)!.heads.some((head) => !replica.isKnownToAll(head.record));
      counters.add(isEarly ? 'check merge kept under new rules' : 'check merge record');
    }
  });
}
