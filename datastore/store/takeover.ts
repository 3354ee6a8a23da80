/** A follower begins to issue revisions, and shows what it holds beyond its history (group rule 8). */
import { assert } from '../base/assert.ts';
import { groupLimits } from '../base/group-limits.ts';
import type { Random } from '../host/host.ts';
import { DELETION, type CopiedVersion } from '../kv/keyspace/copied-versions.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import { nextVersion, suspectKeys, unshownOf, type Unshown } from '../kv/keyspace/unshown.ts';
import type { Replica } from '../replication/replica.ts';
import type { Key } from '../replication/types.ts';
import type { SharedHistory } from './shared-history.ts';
import { OPEN } from './spans.ts';

export interface TakeoverParts {
  readonly replica: Replica;
  readonly keyspace: Keyspace;
  readonly history: SharedHistory;
}

export const drawSpanId = (random: Random): number => random.uint32() * 2 ** 20 + (random.uint32() >>> 12);

/** The steps are for `WriteQueue.apply`. */
export function takeOver(parts: TakeoverParts, random: Random): Generator<void, void> {
  const { replica, history } = parts;
  // Revisions that were dropped must not be issued again.
  if (replica.revisions.striding || history.state!.rewoundTo !== null) history.stride();
  return continueHistory(parts, random);
}

function* continueHistory(parts: TakeoverParts, random: Random): Generator<void, void> {
  const { replica, keyspace, history } = parts;
  const { revisions } = replica;
  const { ancestry, rewoundTo, term } = history.state!;
  yield* history.rewind(history.end);

  // The last primary may have heard of a new incarnation, whose counter follows the clock (protocol rule 18).
  const hadPrimary = ancestry.spans.at(-1)?.last === OPEN;
  const counter = Math.max(replica.highestCounter, hadPrimary ? replica.counterLimit.incarnationStart : 0);
  // A quorum group that counts by 1 goes on where it was, because nobody has seen a discarded revision.
  const first = revisions.striding ? revisions.of(counter + groupLimits.takeover_counters) : history.end;
  assert(first >= history.end, 'a new primary issues revisions above the history that it continues');
  const span = { id: drawSpanId(random), slot: revisions.slot, first, last: OPEN };
  const spans = [...history.spans, span].slice(-groupLimits.spans);
  const isRebuilt = rewoundTo === 0;
  const kept = { ...ancestry, floor: Math.min(ancestry.floor, first), spans };
  history.update({ ancestry: isRebuilt ? { floor: first, lastSingle: 0, spans } : kept });
  history.add({ revision: first, compacted: isRebuilt ? first : -1, isBase: false, versions: [] });

  if (rewoundTo !== null) keyspace.state.readableFrom = Infinity;
  for (const keys of yield* suspectKeys(keyspace)) yield* showTransaction(parts, keys);
  if (rewoundTo !== null) keyspace.state.readableFrom = revisions.current;
  history.update({ isFollowing: false, historyTerm: term });
}

function* showTransaction(parts: TakeoverParts, keys: readonly Key[]): Generator<void, void> {
  const changes: Change[] = [];
  const replacements: Change[] = [];
  for (const key of keys) {
    const entry = parts.keyspace.state.keys.get(key);
    const unshown = entry === undefined ? null : unshownOf(parts.keyspace, entry);
    if (unshown?.replaces === true) {
      changes.push({ key, source: DELETION, isDeletion: true });
      replacements.push({ key, ...unshown });
    } else if (unshown !== null) changes.push({ key, ...unshown });
    yield;
  }
  yield* addRevision(parts, changes);
  yield* addRevision(parts, replacements);
}

type Change = Omit<Unshown, 'replaces'> & { readonly key: Key };

function* addRevision(
  { replica, keyspace, history }: TakeoverParts,
  changes: readonly Change[],
): Generator<void, void> {
  const revision = replica.revisions.next(0);
  const numbered = (change: Change): CopiedVersion =>
    nextVersion(keyspace.state.keys.get(change.key)!, change, revision);
  for (let at = 0; at < changes.length; yield) {
    const versions = changes.slice(at, (at += groupLimits.piece_versions)).map(numbered);
    history.add({ revision: at < changes.length ? 0 : revision, compacted: -1, isBase: false, versions });
  }
}
