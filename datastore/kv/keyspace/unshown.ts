/**
 * What a follower holds but does not show: records for which no version has come from its primary. When it
 * becomes the primary itself, it gives them versions (group rule 8).
 */
import { limits } from '../../base/limits.ts';
import { unlessDamaged } from '../../disk/journal/errors.ts';
import { hasDifferentUid, sameValue, writesDifferentUid } from '../../merge/heads.ts';
import { isRevived } from '../../merge/terminating.ts';
import { compareStamps, type Key, type Stamp } from '../../replication/types.ts';
import type { KeyEntry } from '../../disk/tables/key-entry.ts';
import { DELETION, eachEntry, type Content, type CopiedVersion } from './copied-versions.ts';
import type { Keyspace } from './keyspace.ts';
import { hasPrefix } from './prefixes.ts';
import { encodedHead } from './siblings.ts';

interface Suspect extends Stamp {
  readonly key: Key;
  /** Equal for the keys of one transaction. */
  readonly transaction: string;
}

/** The next version of a key. */
export interface Unshown {
  readonly source: Content | Stamp;
  readonly isDeletion: boolean;
  /** It is another object than the key shows, so watchers must see a deletion first. */
  readonly replaces: boolean;
}

/** The keys that may differ from their heads, by transaction, the oldest first. */
export function* suspectKeys(keyspace: Keyspace): Generator<void, Key[][]> {
  const { state, siblings } = keyspace;
  const suspects: Suspect[] = [];
  const hasSiblings = (siblings?.size ?? 0) > 0;
  yield* eachEntry(state, (entry) => {
    if (entry.showsHead && !(hasSiblings && siblings!.get(entry.key) !== undefined)) return;
    if (keepsLocalWrite(keyspace, entry)) return;
    const { log = 0, lamport = 0, originRevision = 0 } = entry.record ?? {};
    suspects.push({ key: entry.key, log, lamport, transaction: `${log}/${originRevision || lamport}` });
  });
  const transactions = Map.groupBy(suspects.sort(compareStamps), ({ transaction }) => transaction);
  return Array.from(transactions.values(), (all) => all.map(({ key }) => key));
}

function keepsLocalWrite({ state }: Keyspace, { key, live, record }: KeyEntry): boolean {
  if (hasPrefix(key, state.localPrefixes)) return live === null || live.isLocal;
  // A key that is no longer local keeps its value until the next replicated write.
  return live?.isLocal === true && (record?.lamport ?? 0) * 2 * limits.slots <= live.modRevision;
}

/** @returns null if the key shows what it should */
export function unshownOf(keyspace: Keyspace, entry: KeyEntry): Unshown | null {
  const { write } = entry;
  // Its deletion has been collected already.
  if (write === null) return entry.exists ? { source: DELETION, isDeletion: true, replaces: false } : null;
  const { log, lamport } = write.record;
  const head: Unshown = { source: { log, lamport }, isDeletion: write.valueLength < 0, replaces: false };
  const unshown = unlessDamaged(() => compare(keyspace, entry, head), head);
  return unshown?.isDeletion === true && !entry.exists ? null : unshown;
}

function compare({ siblings: index, sink }: Keyspace, entry: KeyEntry, head: Unshown): Unshown | null {
  const { key, live } = entry;
  const write = entry.write!;
  const siblings = index?.get(key);
  const merged = siblings?.merged(index!.merger);
  const written = merged !== undefined ? merged.value : head.isDeletion ? null : write.value;
  const lease = merged !== undefined ? siblings!.leaseOf(merged) : write.lease;
  const shows = (value: Uint8Array | null): boolean =>
    sameValue(value, live?.value ?? null) && (live === null || live.lease === lease);
  const computed = (value: Uint8Array | null, replaces: boolean): Unshown => ({
    source: value === null ? DELETION : { value, lease, isLocal: false },
    isDeletion: value === null,
    replaces,
  });
  // A put of the same value is a change, too. A version that is in no log does not say which put made it.
  const isNewPut = merged === undefined && !write.merged && live !== null && live.record.log >= 0;
  if (shows(written) && !(isNewPut && compareStamps(live.record, write.record) !== 0)) return null;
  if (index?.merger.appliesTo(key) !== true) return head;

  // Any of the siblings may be the one that has arrived from a site that was away.
  for (const { record } of siblings?.heads ?? [write]) {
    const amended = sink.amend?.(key, record, () => written);
    if (amended !== undefined) return shows(amended) ? null : computed(amended, false);
  }
  const replaces =
    live !== null &&
    written !== null &&
    (isRevived(live.value, written) ||
      (merged === undefined
        ? writesDifferentUid(live.value, encodedHead(write), null)
        : hasDifferentUid(live.value, merged, null)));
  return merged === undefined ? { ...head, replaces } : computed(written, replaces);
}

/** Numbers the next version of a key as etcd does. */
export function nextVersion(
  { key, live }: KeyEntry,
  { source, isDeletion }: Omit<Unshown, 'replaces'>,
  modRevision: number,
): CopiedVersion {
  if (isDeletion) return { key, modRevision, createRevision: 0, version: 0, source };
  const { createRevision = modRevision, version = 0 } = live ?? {};
  return { key, modRevision, createRevision, version: version + 1, source };
}
