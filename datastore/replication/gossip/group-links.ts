/** What a group (group/) needs of the links to its members, which it names by their slots. */
import type { Clock } from '../../host/host.ts';
import type { AntiEntropy } from './anti-entropy.ts';
import type { ActiveLink } from './peer.ts';
import { PushBatcher } from './push-batcher.ts';
import type { Session } from './session.ts';
import { encodeMessage } from './wire.ts';

export interface GroupListener {
  /**
   * A link has come up.
   * @param group that of the peer; '' if it has none
   * @param knowledge quorums came with 0.8.0, and witnesses with 0.9.0
   */
  linked(slot: number, group: string, knowledge: { knowsQuorums: boolean; knowsWitnesses: boolean }): void;
  unlinked(slot: number): void;
  /** @throws MalformedError */
  receive(slot: number, bytes: Uint8Array): void;
}

export class GroupLinks {
  listener: GroupListener | null = null;
  /** Set at the primary of a quorum group, whose members get its records with the entries. */
  isFeeding = false;
  /** The group gets its frames at once. Other peers are better off with fewer and larger messages. */
  readonly #batcher: PushBatcher;
  readonly #antiEntropy: AntiEntropy;
  /** Only those within the group: earlier releases would close a link on which they get its messages. */
  readonly #links = new Map<number, ActiveLink>();

  constructor(clock: Clock, antiEntropy: AntiEntropy, ackWanted: boolean) {
    this.#batcher = new PushBatcher(
      clock,
      () => this.size + 1,
      (batch) => {
        for (const { donor } of this.#links.values()) donor.push(batch);
      },
    );
    this.#batcher.ackWanted = ackWanted;
    this.#antiEntropy = antiEntropy;
  }

  admitted(link: ActiveLink): void {
    const { slot, group = '', revisions, knowsWitnesses = false } = link.session.hello!;
    if (group !== '' && group === link.session.mine.group) this.#links.set(slot, link);
    this.listener?.linked(slot, group, { knowsQuorums: revisions !== undefined, knowsWitnesses });
  }

  closed(session: Session): void {
    if (!this.#isInUse(session)) return;
    this.#links.delete(session.hello!.slot);
    this.listener?.unlinked(session.hello!.slot);
  }

  receive(session: Session, bytes: Uint8Array): void {
    if (this.#isInUse(session)) this.listener?.receive(session.hello!.slot, bytes);
  }

  get size(): number {
    return this.#links.size;
  }

  has(slot: number): boolean {
    return this.#links.has(slot);
  }

  /** Whether a member of the group counted revisions by 1 when its link came up. */
  countsByOne(slot: number): boolean {
    return this.#links.get(slot)?.session.hello!.revisions === 'by one';
  }

  /** Without a link, the message is lost. */
  send(slot: number, bytes: Uint8Array): void {
    const session = this.#links.get(slot)?.session;
    // The frames follow in the same turn, and the follower should read both at once.
    if (this.#batcher.isHeld) session?.cork();
    session?.send({ type: 'group', bytes });
  }

  /** @param clock that of this replica's log after the frame */
  push(frame: Uint8Array, clock: number): void {
    if (this.size > 0 && !this.isFeeding) this.#batcher.add(frame, clock);
  }

  /** While this is set, a frame of this replica waits a moment for `flushFrames`. */
  set holdsFrames(holds: boolean) {
    this.#batcher.isHeld = holds;
  }

  flushFrames(): void {
    this.#batcher.flush();
  }

  /**
   * Pushes a frame with updates of other replicas' logs, after this replica's own, on which it may
   * depend.
   */
  relay(slots: readonly number[], frame: Uint8Array): void {
    this.#batcher.flush();
    const contents = { ackWanted: false, frames: [frame] };
    const message = encodeMessage({ type: 'frames', ...contents });
    const batch = { ...contents, message, clock: 0, made: null, meteredDelayMs: () => 0 };
    for (const slot of slots) this.#links.get(slot)?.donor.push(batch);
  }

  /** Fetches what a member holds, without waiting for a catch-up over a slower link. */
  pull(slot: number): void {
    const pull = this.#links.get(slot)?.pull;
    if (pull === undefined) return;
    pull.request();
    this.#antiEntropy.startNow(pull);
  }

  #isInUse(session: Session): boolean {
    return session.hello !== null && this.#links.get(session.hello.slot)?.session === session;
  }
}
