/** All that a replica has stored, without rows and addresses, to compare the states of two processes. */
import { crc32 } from 'node:zlib';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import type { Replica } from '../replication/replica.ts';
import type { RecordWrite } from '../replication/types.ts';
import type { KeyVersion } from '../disk/tables/key-version.ts';

const describeWrite = ({ record, value, valueLength, lease }: RecordWrite): string =>
  `${record.log}:${record.lamport} ${valueLength}:${crc32(value)} lease ${lease}`;

const describeVersion = ({ key, modRevision, createRevision, version, value, lease }: KeyVersion): string =>
  `${key}@${modRevision} ${createRevision} ${version} ${value.length}:${crc32(value)} lease ${lease}`;

/** It reads every value and every record. A compaction must have finished. */
export function describeState({ keyspace, replica }: { keyspace: Keyspace; replica: Replica }): string[] {
  const { keys, history } = keyspace.state;
  const lines = [`revisions ${keyspace.compactedRevision} to ${keyspace.appliedRevision}`];
  for (const { key, write, storedWrites, older, latest } of keys.values()) {
    lines.push(`key ${key} ${storedWrites} ${write && describeWrite(write)}`);
    for (const version of [...(older ?? []), latest ?? []].flat()) lines.push(describeVersion(version));
    for (const head of keyspace.siblings?.get(key)?.heads ?? [])
      lines.push(`sibling ${describeWrite(head.write)}`);
  }
  for (let at = history.start; at < history.end; at++)
    lines.push(`change ${describeVersion(history.at(at))}`);
  for (const { key, write } of keyspace.system.heads.values())
    lines.push(`system ${key} ${write && describeWrite(write)}`);
  for (const { log, clock, digest, segments } of [...replica.logs.docs.values()].sort(
    (a, b) => a.log - b.log,
  )) {
    lines.push(`log ${log} ${clock} ${digest}`);
    const records = [...segments.values()].flatMap((segment) => segment.records);
    for (const { clock, bytes, currentWrites } of records.sort((a, b) => a.clock - b.clock))
      lines.push(`record ${clock} ${crc32(bytes.subarray(0, -4))} ${currentWrites}`);
  }
  return lines;
}
