/** Checks a write whose successful response has arrived. */
import type { SimNode } from '../cluster/node.ts';
import { stampName, type KnownRecord } from '../checks/registry.ts';
import { check } from '../checks/violation.ts';
import type { ClientSession, RequestTarget } from './session.ts';

export interface ClientWrite {
  readonly key: string;
  /** null for a deletion. */
  readonly value: Buffer | null;
  readonly lease: bigint;
}

/**
 * The revision of the response must contain exactly the writes of the request. They must be visible, and
 * durable on as many disks as --write-acks requires.
 * @returns false, without any check, if the replica has ended or stopped serving meanwhile
 */
export function checkAcknowledged(
  client: ClientSession,
  { node, process, store }: RequestTarget,
  revision: number,
  writes: readonly ClientWrite[],
): boolean {
  if (process.dead || !process.serving) return false;
  const { trace, counters, options } = client.cluster;
  const expected = process.observer!.expected.get(revision);
  check(
    expected !== undefined && expected.own && expected.records.length > 0,
    () => `${node.name} acknowledged a write with revision ${revision}, at which it has not committed any`,
  );
  const { records } = expected;
  check(
    store.keyspace.visibleRevision >= revision && node.history.visible >= revision,
    () => `${node.name} acknowledged revision ${revision} before it was visible`,
  );
  const committed = records
    .flatMap((record) => record.writes)
    .filter(({ name }) => name.startsWith('0'))
    .map(({ name, value, lease }) => ({ key: name.slice(1), value, lease }));
  check(
    format(committed) === format(writes),
    () =>
      `${node.name}: the records of revision ${revision} have the writes ${format(committed)}; ` +
      `requested: ${format(writes)}`,
  );
  const shown = node.history.changesOf(revision);
  check(
    shown.length === writes.length,
    () => `${node.name} shows ${shown.length} changes at revision ${revision}; expected: ${writes.length}`,
  );
  for (const record of records) {
    check(record.durable, () => `${node.name} acknowledged revision ${revision} before it was durable`);
    record.acknowledged = true;
    if (options.writeAcks > 1) checkCopies(client, record, node);
  }
  counters.add('check acknowledged');
  client.saw(node, revision);
  trace.add(node.name, `${client.name} wrote ${revision}: ${format(writes).slice(0, 120)}`);
  return true;
}

function checkCopies({ cluster }: ClientSession, record: KnownRecord, author: SimNode): void {
  const { reachable, allNodes, lostDisks, options, counters } = cluster;
  const holders = reachable.filter(
    (node) => node === author || (node.held.get(record.log) ?? 0) >= record.lamport,
  );
  // A replica that has left, or lost its disk, may have confirmed the write before.
  const anyLost = allNodes.length > reachable.length || lostDisks.size > 0;
  const everHolders = allNodes.filter((node) => node.everHeld(record.log) >= record.lamport);
  check(
    (anyLost ? everHolders : holders).length >= options.writeAcks,
    () =>
      `${author.name} acknowledged ${stampName(record)} with --write-acks ${options.writeAcks}, but it is ` +
      `only on the disks of ${holders.map((node) => node.name).join()}`,
  );
  record.ackedDisks = holders.map((node) => node.disk.files);
  counters.add('check copies');
}

const format = (writes: readonly ClientWrite[]): string =>
  writes
    .map(({ key, value, lease }) => `${key}=${value?.toString() ?? '-'}/${lease}`)
    .sort()
    .join();
