/** A follower in a quorum group. It journals the primary's entries at once, and shows them once they are committed. */
import { MalformedError } from '../../base/bytes.ts';
import {
  lastCommonIndex,
  type CopyRules,
  type EntryCopy,
  type Lineage,
  type WholeRounds,
} from '../../store/group-port.ts';
import { Follower } from '../follower.ts';
import type { Body, SessionMessage } from '../messages.ts';
import type { GroupParts } from '../parts.ts';
import { isQuorum } from './voters.ts';

export class QuorumFollower extends Follower {
  /** Set if the primary lacks entries of this replica: the index of the last one that both have. */
  divergesAfter: number | null = null;
  readonly #term: number;
  readonly #entries: EntryCopy;
  #lineage: Lineage | null = null;
  /** The last round that is complete and durable here, and the last that is known to be committed. */
  #heldRound = 0;
  #committedRound = 0;

  constructor(parts: GroupParts, primary: number, session: number, term: number) {
    super(parts, primary, session);
    this.#term = term;
    this.#entries = parts.store.quorumRules(term, {
      wantRecords: (vector) => this.send({ type: 'wantRecords', session, vector }),
      copied: (pieces, rounds) => this.#confirm(pieces, rounds),
      unblocked: () => this.advance(),
    });
  }

  join(): void {
    const { entries, history } = this.parts.store;
    const { last: entry, settledIndex, openTerm } = entries;
    const own = { term: this.#term, disk: history.state!.disk!, entry, settledIndex, openTerm };
    this.send({ type: 'joinQuorum', session: this.session, ...this.copy.position, ...own });
  }

  override receive(message: SessionMessage): void {
    if (!this.isOf(message)) return;
    switch (message.type) {
      case 'entry':
        return this.#add(message);
      case 'committed':
        this.#learn(message);
        return this.advance();
      case 'records':
        return this.#entries.addRecords(message.piece, message.log, message.round);
      case 'diverged': {
        const { termEnds, settledIndex } = this.parts.store.entries;
        this.divergesAfter = Math.max(settledIndex, lastCommonIndex(termEnds, message.ends));
        return this.parts.changed();
      }
      default:
        return super.receive(message);
    }
  }

  override tick(): void {
    this.#entries.tick();
    super.tick();
  }

  override end(): void {
    this.#entries.end();
    super.end();
  }

  protected rules(): CopyRules {
    return this.#entries;
  }

  #add(message: Body<'entry'>): void {
    const { piece, vector, round, index, frame } = message;
    const lineage = (this.#lineage = message.lineage ?? this.#lineage);
    if (lineage === null) throw new MalformedError('entry without voters');
    this.#learn(message);
    this.copy.add({ piece, vector, round, term: this.#term, entry: { index, lineage, frame } });
  }

  #learn({ committed, isShort }: Omit<Body<'committed'>, 'session'>): void {
    this.#entries.isPrimaryShort = isShort;
    this.#commit(committed.round, committed);
  }

  #confirm(pieces: number, rounds: WholeRounds | null): void {
    if (this.hasEnded) return;
    const { first = 0, last = 0 } = rounds ?? {};
    this.send({ type: 'confirmEntries', session: this.session, pieces, first, last });
    if (rounds === null) return;
    this.#heldRound = last;
    const { members, history } = this.parts.store;
    const { voters } = rounds.lineage;
    // The primary sends only what it has on its disk. So of three voters, a follower can answer at once.
    const primary = { slot: this.primary, disk: this.parts.roster.get(this.primary)?.standing?.disk ?? 0 };
    const isCommitted = isQuorum(voters, [primary, { slot: members.self.slot, disk: history.state!.disk! }]);
    if (isCommitted) this.#commit(last, rounds);
    else this.#reachHeld();
  }

  #commit(round: number, { index, revision }: { readonly index: number; readonly revision: number }): void {
    this.#committedRound = Math.max(this.#committedRound, round);
    this.#entries.commit(index, revision);
    this.#reachHeld();
  }

  #reachHeld(): void {
    const round = Math.min(this.#heldRound, this.#committedRound);
    if (round > this.rounds.reached) this.reach(round);
  }
}
