/** One session with a primary: this replica joins it, confirms its pieces, and asks it (group rules 6, 7 and 9). */
import type { CopyRules, HistoryCopy } from '../store/group-port.ts';
import type { Message, SessionMessage } from './messages.ts';
import type { GroupParts } from './parts.ts';
import { PrimaryChanged, Rounds } from './rounds.ts';

export abstract class Follower {
  /** The slot of the primary. */
  readonly primary: number;
  /** The rounds that are durable and visible here. */
  readonly rounds = new Rounds();
  protected readonly parts: GroupParts;
  protected readonly session: number;
  #copy: HistoryCopy | null = null;
  #hasEnded = false;
  #progressMs: number;
  /** The question that is sent next. All who ask until then share it. */
  #question: { revision: number; readonly answer: PromiseWithResolvers<void> } | null = null;
  readonly #asked = new Map<number, PromiseWithResolvers<void>>();
  #questions = 0;
  /** As in etcd, the next question waits for the answer to this one, so that more reads share it. */
  #awaitedId = 0;

  constructor(parts: GroupParts, primary: number, session: number) {
    this.parts = parts;
    this.primary = primary;
    this.session = session;
    this.#progressMs = parts.clock.monotonicMs();
  }

  /** Asks the primary for its history. */
  abstract join(): void;

  protected abstract rules(): CopyRules;

  /** Whether it has caught up with the primary. */
  get isOpen(): boolean {
    return !this.#hasEnded && this.rounds.reached > 0;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** For how long no piece has become durable. The primary sends one at every tick. */
  get stalledMs(): number {
    return this.parts.clock.monotonicMs() - this.#progressMs;
  }

  /**
   * Resolves when this replica shows all that the primary shows now.
   * @param revision if it is a foreign one, the primary first moves above it
   * @throws PrimaryChanged
   */
  catchUp(revision: number): Promise<void> {
    this.#question ??= { revision: 0, answer: Promise.withResolvers() };
    // An invented revision must not keep the primary from moving above those of other clients.
    if (revision > this.#question.revision && this.copy.isPossible(revision))
      this.#question.revision = revision;
    this.parts.mesh.schedule();
    return this.#question.answer.promise;
  }

  beforeSend(): void {
    if (this.#question === null || this.#asked.has(this.#awaitedId)) return;
    const { revision, answer } = this.#question;
    const id = ++this.#questions;
    this.#question = null;
    this.#asked.set(id, answer);
    // To move above a revision, the primary must write. Other reads need not wait for that.
    if (revision === 0) this.#awaitedId = id;
    this.send({ type: 'ask', session: this.session, id, revision });
  }

  /** @throws MalformedError */
  receive(message: SessionMessage): void {
    if (!this.isOf(message)) return;
    switch (message.type) {
      case 'joined':
        return this.copy.begin(message);
      case 'values':
        return this.copy.addValues(message.values);
      case 'told':
        this.#asked.get(message.id)?.resolve(this.rounds.wait(message.round));
        if (this.#question !== null) this.parts.mesh.schedule();
        return void this.#asked.delete(message.id);
      case 'dismissed':
        return this.end();
    }
  }

  /** Applies the pieces whose records are here. */
  advance(): void {
    this.copy.advance();
  }

  tick(): void {
    this.advance();
  }

  end(): void {
    this.#hasEnded = true;
    this.copy.end();
    this.rounds.end();
    for (const { reject } of this.#asked.values()) reject(new PrimaryChanged());
    this.#asked.clear();
    this.#question?.answer.reject(new PrimaryChanged());
    this.#question = null;
  }

  protected get copy(): HistoryCopy {
    return (this.#copy ??= this.parts.store.beginCopy(this.rules(), (versions) =>
      this.send({ type: 'wantValues', session: this.session, versions }),
    ));
  }

  protected isOf({ session }: SessionMessage): boolean {
    return session === this.session && !this.#hasEnded;
  }

  protected send(message: Message): void {
    this.parts.mesh.send(this.primary, message);
  }

  /** The rounds up to this one are durable and visible here; 0: none is yet. */
  protected reach(round: number): void {
    const wasOpen = this.isOpen;
    this.#progressMs = this.parts.clock.monotonicMs();
    this.rounds.reach(round);
    if (this.isOpen === wasOpen) return;
    this.parts.watchGate.openUpTo(Infinity);
    this.parts.changed();
  }
}
