/**
 * One session with a primary: this replica copies its versions, and confirms them (group rules 6, 7
 * and 9).
 */
import { MalformedError } from '../base/bytes.ts';
import { limits } from '../base/limits.ts';
import { unlessDamaged } from '../disk/journal/errors.ts';
import { DELETION, eachEntry, type CopiedVersion, type Piece } from '../kv/keyspace/copied-versions.ts';
import { COMPACT_KEY } from '../store/compact-key.ts';
import type { Body, Message } from './messages.ts';
import { Overwritten } from './overwritten.ts';
import { ignore, type GroupParts } from './parts.ts';
import { PrimaryChanged, Rounds } from './rounds.ts';

export class Follower {
  /** The slot of the primary. */
  readonly primary: number;
  /** The rounds that are durable and visible here. */
  readonly rounds = new Rounds();
  readonly overwritten = new Overwritten();
  readonly #parts: GroupParts;
  readonly #session: number;
  #state: 'joining' | 'rewinding' | 'following' | 'ended' = 'joining';
  readonly #pieces: Body<'feed'>[] = [];
  /** The first piece that waited at the last tick. */
  #waitedAtTick: Body<'feed'> | undefined;
  #progressMs: number;
  #applied = 0;
  /** The last complete revision, and that of the last version, in the pieces that have arrived. */
  readonly #received = { complete: 0, last: 0 };
  /** The versions of the first piece whose values have been requested. */
  #wanted: CopiedVersion[] = [];
  #isWaitingForTurn = false;
  /** The question that is sent next. All who ask until then share it. */
  #question: { revision: number; readonly answer: PromiseWithResolvers<void> } | null = null;
  readonly #asked = new Map<number, PromiseWithResolvers<void>>();
  #questions = 0;

  /** No change may be partly applied. */
  constructor(parts: GroupParts, primary: number, session: number) {
    const { replica, keyspace, history } = parts.store;
    this.#parts = parts;
    this.primary = primary;
    this.#session = session;
    this.#progressMs = parts.clock.monotonicMs();
    parts.mesh.send(primary, {
      type: 'join',
      session,
      spans: history.spans,
      revision: replica.currentRevision,
      compacted: Math.max(0, keyspace.compactedRevision),
      vector: replica.durable.vector,
    });
  }

  /** Whether it has caught up with the primary. */
  get isOpen(): boolean {
    return this.#state === 'following' && this.rounds.reached > 0;
  }

  get hasEnded(): boolean {
    return this.#state === 'ended';
  }

  /** For how long no piece has become durable. The primary sends one at every tick. */
  get stalledMs(): number {
    return this.#parts.clock.monotonicMs() - this.#progressMs;
  }

  /**
   * Resolves when this replica shows all that the primary shows now.
   * @param revision if it is a foreign one, the primary first moves above it
   * @throws PrimaryChanged
   */
  catchUp(revision: number): Promise<void> {
    this.#question ??= { revision: 0, answer: Promise.withResolvers() };
    // An invented revision must not keep the primary from moving above those of other clients.
    const isPossible =
      revision === 0 || revision / (2 * limits.slots) < this.#parts.store.replica.counterLimit.clientLimit;
    if (isPossible) this.#question.revision = Math.max(this.#question.revision, revision);
    this.#parts.mesh.schedule();
    return this.#question.answer.promise;
  }

  beforeSend(): void {
    if (this.#question === null) return;
    const { revision, answer } = this.#question;
    const id = ++this.#questions;
    this.#question = null;
    this.#asked.set(id, answer);
    this.#parts.mesh.send(this.primary, { type: 'ask', session: this.#session, id, revision });
  }

  /** @throws MalformedError */
  receive(message: Extract<Message, { session: number }>): void {
    if (message.session !== this.#session || this.hasEnded) return;
    switch (message.type) {
      case 'joined':
        return this.#joined(message);
      case 'feed':
        this.#checkOrder(message.piece);
        this.#pieces.push(message);
        return this.advance();
      case 'values':
        if (message.values.length !== this.#wanted.length)
          throw new MalformedError('values that were not requested');
        for (const [i, version] of this.#wanted.splice(0).entries())
          version.source = { ...message.values[i]!, isLocal: false };
        return this.advance();
      case 'told':
        this.#asked.get(message.id)?.resolve(this.rounds.wait(message.round));
        return void this.#asked.delete(message.id);
      case 'dismissed':
        return this.end();
    }
  }

  tick(): void {
    const { links, mesh } = this.#parts;
    this.advance();
    // The primary pushes no sync batch that it has taken.
    const [first] = this.#pieces;
    if (first !== undefined && first === this.#waitedAtTick) links.pull(mesh.via(this.primary));
    this.#waitedAtTick = first;
  }

  end(): void {
    this.#state = 'ended';
    this.rounds.end();
    for (const { reject } of this.#asked.values()) reject(new PrimaryChanged());
    this.#asked.clear();
    this.#question?.answer.reject(new PrimaryChanged());
    this.#question = null;
  }

  /** Applies the pieces whose records are here. */
  advance(): void {
    if (
      this.#state !== 'following' ||
      this.#pieces.length === 0 ||
      this.#wanted.length > 0 ||
      this.#isWaitingForTurn
    )
      return;
    const { replica, keyspace, history } = this.#parts.store;
    if (replica.writeQueue.closed !== null) return this.#advanceLater(replica.writeQueue.whenOpen);
    const held = replica.durable.capture().vector;
    const hasTime = keyspace.slices.now();
    const before = this.#applied;
    let reached = 0;
    while (this.#pieces.length > 0 && !this.#isWaitingForTurn) {
      const { piece, vector, round, term } = this.#pieces[0]!;
      if (!replica.logs.covers(vector, held) || !this.#findValues(piece)) break;
      if (piece.compacted > keyspace.visibleRevision && history.state!.rewoundTo === null) {
        // A compaction takes effect at once. Readers and watchers must have got to its revision before.
        history.add({ ...piece, compacted: -1 });
        this.#pieces[0] = { ...this.#pieces[0]!, piece: { ...piece, versions: [] } };
        this.#advanceLater((work) => void replica.flushed().then(work, ignore));
        break;
      }
      this.#pieces.shift();
      this.#applied++;
      if (
        piece.versions.length > 0 ||
        piece.revision > history.end ||
        piece.compacted > keyspace.compactedRevision
      )
        history.add(piece);
      if (round > 0 && term !== history.state!.historyTerm) history.update({ historyTerm: term });
      reached = Math.max(reached, round);
      if (!hasTime()) this.#advanceLater((work) => keyspace.slices.next(work));
    }
    const pieces = this.#applied;
    if (pieces > before) replica.flushed().then(() => this.#confirm(pieces, reached), ignore);
  }

  #advanceLater(schedule: (work: () => void) => void): void {
    this.#isWaitingForTurn = true;
    schedule(() => {
      this.#isWaitingForTurn = false;
      this.advance();
    });
  }

  #confirm(pieces: number, round: number): void {
    if (this.hasEnded) return;
    const wasOpen = this.isOpen;
    this.#progressMs = this.#parts.clock.monotonicMs();
    this.rounds.reach(round);
    this.#parts.mesh.send(this.primary, { type: 'confirm', session: this.#session, pieces });
    if (this.isOpen === wasOpen) return;
    this.#parts.watchGate.openUpTo(Infinity);
    this.#parts.changed();
  }

  /**
   * Gives a content to each version whose record is not its key's head.
   * @returns false if some must be fetched
   */
  #findValues({ versions }: Piece): boolean {
    const { store, mesh } = this.#parts;
    for (const version of versions) {
      const { key, source } = version;
      if (!('log' in source)) continue;
      const head = store.keyspace.state.keys.get(key)?.record;
      if (head?.log === source.log && head.lamport === source.lamport) continue;
      const content = version.version === 0 ? DELETION : this.overwritten.take(key, source);
      if (content === undefined) this.#wanted.push(version);
      else version.source = content;
    }
    if (this.#wanted.length === 0) return true;
    mesh.send(this.primary, { type: 'wantValues', session: this.#session, versions: this.#wanted });
    return false;
  }

  /** What is in the journal cannot be taken back, so a faulty primary must be noticed before. */
  #checkOrder({ versions, revision, isBase }: Piece): void {
    const received = this.#received;
    let isInOrder = this.#state !== 'joining' && (revision === 0 || revision >= received.complete);
    if (isBase) isInOrder &&= received.complete + received.last + revision === 0;
    else
      for (const { modRevision } of versions) {
        isInOrder &&= modRevision > received.complete && modRevision >= received.last;
        received.last = modRevision;
      }
    received.complete = Math.max(received.complete, revision);
    if (!isInOrder) throw new MalformedError('versions out of order');
  }

  #joined(message: Body<'joined'>): void {
    const { history, keyspace } = this.#parts.store;
    const { shared, isCopy } = message;
    if (this.#state !== 'joining' || shared > history.end || (!isCopy && shared < keyspace.compactedRevision))
      throw new MalformedError('answer to a join');
    this.#state = 'rewinding';
    this.#received.complete = isCopy ? 0 : shared;
    this.#dropOwnHistory(message).then(() => {
      if (!this.hasEnded) this.#state = 'following';
      this.advance();
      this.#parts.changed();
    }, ignore);
  }

  async #dropOwnHistory(joined: Body<'joined'>): Promise<void> {
    const { replica, history, keyspace, conflicts } = this.#parts.store;
    const apply = (steps: Generator<void, void>): Promise<void> =>
      replica.writeQueue.enqueue(() => (this.hasEnded ? undefined : replica.writeQueue.apply(steps)));
    if (joined.shared < history.end && keyspace.state.localPrefixes.length > 0) {
      await apply(this.#listLocalWrites(joined.shared));
      // After the rewind, the list has the only trace of them.
      await conflicts.file?.flush();
    }
    await apply(this.#rewind(joined));
  }

  *#rewind({ shared, isCopy, ancestry }: Body<'joined'>): Generator<void, void> {
    const { log, store } = this.#parts;
    const { history, watch } = store;
    if (isCopy || shared < history.end) {
      log.info('taking the history of the primary; watches at this replica start again', {
        lastSharedRevision: shared,
        copiesAll: isCopy,
      });
      watch.endStreams();
    }
    yield* history.rewind(isCopy ? 0 : shared);
    history.update({ ancestry });
  }

  /** Group rule 12: they are in no log, so nothing brings them back. */
  #listLocalWrites(after: number): Generator<void, void> {
    const { keyspace, conflicts, replica } = this.#parts.store;
    return eachEntry(keyspace.state, ({ latest }) => {
      if (latest === null || latest.modRevision <= after || !latest.isLocal || latest.key === COMPACT_KEY)
        return;
      const stamp = { log: replica.log, lamport: Math.floor(latest.modRevision / (2 * limits.slots)) };
      conflicts.addUnsalvaged(
        latest.key,
        latest.deleted ? null : unlessDamaged(() => latest.value, null),
        stamp,
      );
    });
  }
}
