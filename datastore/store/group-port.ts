/** All that a group (group/) may do with the store of its replica. A lint rule keeps this the only way. */
import type { Logger } from '../host/log.ts';
import type { Vector } from '../replication/log/vector.ts';
import type { Entries } from './entries.ts';
import { EntryCopy, type EntryCopyEvents, type FetchRoom } from './entry-copy.ts';
import { enterGeneration, overrideQuorum } from './generations.ts';
import { HistoryCopy, mergingRules, type CopyRules, type WantValues } from './history-copy.ts';
import { HistorySource } from './history-source.ts';
import type { Generation } from './lineage.ts';
import type { PublishedVoters } from './published-voters.ts';
import type { GroupState } from './shared-history.ts';
import type { Splits } from './splits.ts';
import type { Store } from './store.ts';

export type { Entries, Entry } from './entries.ts';
export type { EntryCopy, WholeRounds } from './entry-copy.ts';
export type { CopyRules, HistoryCopy } from './history-copy.ts';
export type { HistoryEnd, HistoryReader, HistorySource } from './history-source.ts';
export { compareEntries, lastCommonIndex, NO_ENTRY } from './lineage.ts';
export type { EntryId, Generation, Lineage, Proposal, TermStart, Voter } from './lineage.ts';
export type { GroupState } from './shared-history.ts';
export type { Ancestry, Span } from './spans.ts';
export type { Split } from './splits.ts';
export type { Discard } from './tails.ts';

export interface GroupPort {
  readonly members: MembersPort;
  readonly disk: DiskPort;
  readonly history: HistoryPort;
  /** For the primary. */
  readonly source: HistorySource;
  /** For a follower: begins one attempt to copy a primary's history. Call it only if `history.mayCopy`. */
  beginCopy(rules: CopyRules, wantValues: WantValues): HistoryCopy;
  mergingRules(copied: Parameters<typeof mergingRules>[1]): CopyRules;
  quorumRules(term: number, events: EntryCopyEvents): EntryCopy;
  readonly entries: Entries;
  /** Both resolve when the change is durable. The replica must have no role. */
  enterGeneration(generation: Generation): Promise<void>;
  overrideQuorum(generation: Generation): Promise<void>;
  readonly splits: Pick<Splits, 'save' | 'list'>;
  readonly publishedVoters: PublishedVoters;
}

export interface Member {
  readonly id: bigint;
  readonly slot: number;
  readonly name: string;
}

export interface MembersPort {
  readonly self: Member;
  /** The other members of the store that are not evicted, whatever their groups. */
  others(): Member[];
  evicted(): Member[];
  /** Whether a replica has started as the member in this slot. */
  hasStarted(slot: number): boolean;
  /** The group that the member in a slot has published; null if it has published none. */
  publishedGroup(slot: number): string | null;
  /** Whether the store lists a member in this slot, evicted or not. */
  isListed(slot: number): boolean;
  /** Whether the member in this slot was added as a learner, and has not been promoted. */
  awaitsPromotion(slot: number): boolean;
  onChange(listener: () => void): void;
}

export interface DiskPort {
  /** What is on stable storage. Each flush makes a new object. */
  readonly durable: { readonly revision: number; readonly vector: Vector };
  /** False if the disk is full. */
  readonly isWritable: boolean;
  /** A write waits for space, and all others wait behind it. */
  readonly isBlocked: boolean;
  /** Whether all these records are on stable storage. */
  holds(vector: Vector): boolean;
  /** Resolves when everything applied so far is durable. */
  flushed(): Promise<void>;
  /** @param listener gets the frame with the records of a peer; null for a sync batch */
  onRecordsTaken(listener: (frame: (() => Uint8Array) | null) => void): void;
}

type Saved = 'term' | 'historyTerm' | 'met' | 'outlivedBy' | 'promise' | 'isFounding';

export interface HistoryPort {
  /** null until the replica has first been a member of a group. */
  readonly state: GroupState | null;
  /** The last revision of the history. */
  readonly end: number;
  readonly visibleRevision: number;
  /** False while versions are dropped or copied. */
  readonly isReadable: boolean;
  /** False while the disk is full, or a change is partly applied. */
  readonly mayCopy: boolean;
  /** False while revisions count by 1. */
  readonly isStriding: boolean;
  stride(): void;
  /** Resolves when all that is applied is settled, which may be never; undefined if it is. */
  whenSettled(): Promise<void> | undefined;
  classify(revision: number): ReturnType<Store['replica']['revisions']['classify']>;
  /** The change is durable with the next flush. */
  save(change: Partial<Pick<GroupState, Saved>>): void;
  /** From now on, the replica issues no revisions. */
  follow(): void;
}

export function groupPort(store: Store, room: FetchRoom, log: Logger): GroupPort {
  let copy: HistoryCopy | null = null;
  store.keyspace.sink.beforeRecord((record) => copy?.beforeRecord(record));
  return {
    members: membersPort(store),
    disk: diskPort(store),
    history: historyPort(store),
    source: new HistorySource(store),
    beginCopy: (rules, wantValues) => (copy = new HistoryCopy(store, rules, wantValues, log)),
    mergingRules: (copied) => mergingRules(store, copied),
    quorumRules: (term, events) => new EntryCopy(store, term, events, room, log),
    entries: store.entries,
    enterGeneration: (generation) => enterGeneration(store, generation),
    overrideQuorum: (generation) => overrideQuorum(store, generation),
    splits: store.splits,
    publishedVoters: store.publishedVoters,
  };
}

const membersPort = ({ self, membership, groupSettings, cluster }: Store): MembersPort => ({
  self,
  others: () =>
    membership.configuration.members.filter(({ id, standing }) => id !== self.id && standing !== 'evicted'),
  evicted: () => membership.configuration.members.filter(({ standing }) => standing === 'evicted'),
  hasStarted: (slot) =>
    membership.configuration.members.some((member) => member.slot === slot && member.standing === 'voting'),
  publishedGroup: (slot) => groupSettings.groupOf(slot),
  isListed: (slot) => membership.configuration.members.some((member) => member.slot === slot),
  awaitsPromotion: (slot) =>
    membership.configuration.members.some(
      (member) => member.slot === slot && cluster.awaitsPromotion(member.id),
    ),
  onChange: (listener) => membership.onChange(listener),
});

const diskPort = ({ replica }: Store): DiskPort => ({
  get durable() {
    return replica.durable.point;
  },
  get isWritable() {
    return replica.writable;
  },
  get isBlocked() {
    return replica.blocked;
  },
  holds: (vector) => replica.durable.covers(vector),
  flushed: () => replica.flushed(),
  onRecordsTaken: (listener) => (replica.sync.onTaken = listener),
});

function historyPort(store: Store): HistoryPort {
  const { history, keyspace, replica } = store;
  return {
    get state() {
      return history.state;
    },
    get end() {
      return history.end;
    },
    get visibleRevision() {
      return keyspace.visibleRevision;
    },
    get isReadable() {
      return keyspace.state.isReadable;
    },
    get mayCopy() {
      // In a quorum group, a full disk must be able to follow deletions.
      const hasRoom = store.entries.isUsed ? !replica.blocked : replica.writable;
      return hasRoom && replica.writeQueue.changing === null && !store.entries.isLeading;
    },
    get isStriding() {
      return replica.revisions.striding;
    },
    stride: () => history.stride(),
    whenSettled: () =>
      store.entries.isUsed ? replica.flushed().then(() => replica.settlement.whenSettled()) : undefined,
    classify: (revision) => replica.revisions.classify(revision),
    save: (change) => history.update(change),
    follow: () => store.follow(),
  };
}
