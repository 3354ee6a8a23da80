/**
 * The history of a replica in a group: whose revisions it has, and whether it issues them or copies them
 * (group rules 6, 8 and 9). Each change is a note in the journal, with the same effect at a replay:
 *
 *     u8 0, JSON             the `GroupState`; null when the replica leaves its group
 *     u8 1, piece            versions (kv/keyspace/copied-versions.ts)
 *     u8 2, varuint          the versions above this revision are dropped; 0: all
 */
import { rethrowBug, assert } from '../base/assert.ts';
import { MalformedError, Reader, Writer } from '../base/bytes.ts';
import { limits } from '../base/limits.ts';
import { runAtOnce } from '../host/time-slices.ts';
import {
  addVersions,
  dropAllVersions,
  dropVersionsAbove,
  readPiece,
  writePiece,
  type Piece,
} from '../kv/keyspace/copied-versions.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import type { Replica } from '../replication/replica.ts';
import type { Proposal } from './lineage.ts';
import { includes, OPEN, spansUpTo, type Ancestry, type Span } from './spans.ts';

export const GROUP_NOTE = 'group';
const Kind = { state: 0, piece: 1, rewind: 2 } as const;
const STRIDE = 2 * limits.slots;

export interface GroupState {
  readonly name: string;
  /** The highest term that this replica has taken. */
  readonly term: number;
  /** The last term in which it had all of its primary's history. */
  readonly historyTerm: number;
  /** The other members that it has met, and whether they were in the group. */
  readonly met: readonly { readonly id: string; readonly slot: number; readonly isInGroup: boolean }[];
  /** The ids of the members that went on when this replica stopped, until it is in the group again. */
  readonly outlivedBy?: readonly string[];
  /** Absent: 0. */
  readonly generation?: number;
  /** The generation to which this replica has agreed, until it knows the outcome (quorum rule 11). */
  readonly promise?: Proposal | null;
  /** Random. It tells this data directory from others of the same member. Absent up to 0.7.0. */
  readonly disk?: number;
  /** The replica asks for a quorum, and has not been in a group that serves yet. */
  readonly isFounding?: boolean;
  /** The replica had `--write-acks` above 1 when it first came into a group. */
  readonly hasBegunWithAcks?: boolean;
  /** How the journal records the role. The program asks `ReplicaMode`. */
  readonly isFollowing: boolean;
  readonly ancestry: Ancestry;
  /**
   * The replica's revision never goes back. So after versions were dropped, this says where the history
   * ends, until it has passed that revision again. 0 while all versions are being copied.
   */
  readonly rewoundTo: number | null;
}

/** What is decided when a replica first comes into a group. */
export type FirstState = Required<Pick<GroupState, 'disk' | 'isFounding' | 'hasBegunWithAcks'>>;

export class SharedHistory {
  readonly #replica: Replica;
  readonly #keyspace: Keyspace;
  #state: GroupState | null = null;
  #isNoting = false;

  constructor(replica: Replica, keyspace: Keyspace) {
    this.#replica = replica;
    this.#keyspace = keyspace;
    replica.onNote(GROUP_NOTE, (body) => {
      if (!this.#isNoting) this.load(body);
    });
  }

  /** null if the replica has a history of its own. */
  get state(): GroupState | null {
    return this.#state;
  }

  /** Whether records change only heads, because the versions come from a primary. */
  get isFollowing(): boolean {
    return this.#replica.mode.isFollowing;
  }

  /** The last revision of the history. */
  get end(): number {
    return this.#state?.rewoundTo ?? this.#replica.currentRevision;
  }

  get spans(): Span[] {
    return spansUpTo(this.#state?.ancestry.spans ?? [], this.end);
  }

  /** Whether another member is in this replica's group. */
  isInGroup(slot: number): boolean {
    return this.#state?.met.some((member) => member.slot === slot && member.isInGroup) === true;
  }

  /**
   * Makes the replica a follower without a primary.
   * @param spanId for what it has issued outside a group
   */
  enter(name: string, spanId: number, first: FirstState): void {
    this.#replica.writeQueue.finishNow();
    const fresh = { name, term: 0, historyTerm: 0, met: [], isFollowing: true };
    const { disk = first.disk, name: before } = this.#state ?? {};
    if (before !== undefined)
      return this.update({
        disk,
        ...(before === name ? { isFollowing: true } : { ...fresh, generation: 0 }),
      });
    const { slot, floor, current, striding } = this.#replica.revisions.state;
    const lastSingle = striding ? this.#replica.revisions.state.lastSingle : OPEN;
    const spans = [{ id: spanId, slot, first: floor, last: current }];
    // Nothing precedes the first revision of a new store, so a client may watch from revision 1, as in etcd.
    const isFounder = lastSingle === 0 && floor < 2 * STRIDE;
    const ancestry = isFounder ? { floor: 1, lastSingle: STRIDE - 2, spans } : { floor, lastSingle, spans };
    this.#save({ ...fresh, ...first, ancestry, rewoundTo: null });
  }

  /** Ends the counting by 1, for good. */
  stride(): void {
    const { revisions, revisionAdvancer } = this.#replica;
    if (!revisions.striding) revisionAdvancer.stride().catch(rethrowBug);
    const ancestry = this.#state?.ancestry;
    if (ancestry?.lastSingle === OPEN) this.update({ ancestry: { ...ancestry, lastSingle: this.end } });
  }

  /** `isFollowing` may change only while no other change is partly applied. */
  update(change: Partial<GroupState>): void {
    assert(this.#state !== null, 'only a member of a group has a shared history');
    this.#save({ ...this.#state, ...change });
  }

  /** From now on the history is the replica's own. It must show all its heads. */
  leave(): void {
    this.#save(null);
  }

  /** No other change may be partly applied. */
  add(piece: Piece): void {
    this.#add(piece);
    this.#note(writePiece(Writer.shortLived(64 + 96 * piece.versions.length).u8(Kind.piece), piece).view());
  }

  /** Drops the versions above a revision, or all for 0. The steps are for `WriteQueue.apply`. */
  *rewind(revision: number): Generator<void, void> {
    yield* this.#rewind(revision);
    this.#note(new Writer().u8(Kind.rewind).varuint(revision).view());
  }

  /** The state, for a checkpoint. */
  encode(): Uint8Array {
    return new Writer().u8(Kind.state).utf8(JSON.stringify(this.#state)).view();
  }

  /** Takes a note of the journal, or the result of `encode`. */
  load(body: Uint8Array): void {
    const r = new Reader(body);
    const kind = r.u8();
    if (kind === Kind.state) this.#set(JSON.parse(r.utf8()) as GroupState | null);
    else if (kind === Kind.piece) this.#add(readPiece(r));
    else if (kind === Kind.rewind) runAtOnce(this.#rewind(r.varuint()));
    else throw new MalformedError(`note of a group of kind ${kind}`);
  }

  /** Takes a note of a discarded tail: votes and promises must not be forgotten. */
  loadPromises(body: Uint8Array): void {
    const r = new Reader(body);
    if (r.u8() !== Kind.state) return;
    const { term, met, promise = null } = JSON.parse(r.utf8()) as GroupState;
    this.#set({ ...this.#state!, term, met, promise });
  }

  #save(state: GroupState | null): void {
    this.#set(state);
    this.#note(this.encode());
  }

  #note(body: Uint8Array): void {
    this.#isNoting = true;
    this.#replica.note(GROUP_NOTE, body).catch(rethrowBug);
    this.#isNoting = false;
  }

  #set(state: GroupState | null): void {
    this.#state = state;
    if (state?.rewoundTo != null) this.#keyspace.state.readableFrom = Infinity;
    this.#replica.revisions.shared = state && {
      floor: state.ancestry.floor,
      includes: (revision) => revision <= this.end + 1 && includes(state.ancestry, revision),
    };
    this.#replica.mode.takeRole(state === null ? 'independent' : state.isFollowing ? 'follower' : 'primary');
  }

  #add(piece: Piece): void {
    const { state, sink } = this.#keyspace;
    const { revisions } = this.#replica;
    const { revision } = piece;
    const { rewoundTo } = this.#state!;
    addVersions(state, piece);
    if (revision < revisions.current) {
      if (rewoundTo !== null && rewoundTo > 0 && revision > 0)
        this.#set({ ...this.#state!, rewoundTo: revision });
      return;
    }
    if (revision > revisions.current) revisions.take(revision);
    sink.advanced(revision);
    sink.compacted(piece.compacted);
    if (rewoundTo === null) return;
    this.#set({ ...this.#state!, rewoundTo: null });
    state.readableFrom = revision;
  }

  *#rewind(revision: number): Generator<void, void> {
    const { state, compactor } = this.#keyspace;
    // Otherwise only the beginning of a large transaction is dropped, which nobody has seen.
    const wasShown = revision < this.end;
    if (wasShown) {
      state.readableFrom = Infinity;
      state.rewinds++;
    }
    if (revision === 0) compactor.reset();
    yield* revision === 0 ? dropAllVersions(state) : dropVersionsAbove(state, revision);
    if (wasShown) this.#set({ ...this.#state!, historyTerm: 0, rewoundTo: revision });
  }
}
