/** What a group (group/) needs of the links to its members, which it names by their slots. */
import type { AntiEntropy } from './anti-entropy.ts';
import type { ActiveLink } from './peer.ts';
import type { PushBatcher } from './push-batcher.ts';
import type { Session } from './session.ts';
import { encodeMessage } from './wire.ts';

export interface GroupListener {
  /** A link has come up. @param group that of the peer; '' if it has none */
  linked(slot: number, group: string): void;
  unlinked(slot: number): void;
  /** @throws MalformedError */
  receive(slot: number, bytes: Uint8Array): void;
}

export class GroupLinks {
  listener: GroupListener | null = null;
  readonly #batcher: PushBatcher;
  readonly #antiEntropy: AntiEntropy;
  /** Only those within the group: earlier releases would close a link on which they get its messages. */
  readonly #links = new Map<number, ActiveLink>();

  constructor(batcher: PushBatcher, antiEntropy: AntiEntropy) {
    this.#batcher = batcher;
    this.#antiEntropy = antiEntropy;
  }

  admitted(link: ActiveLink): void {
    const { slot, group = '' } = link.session.hello!;
    if (group !== '' && group === link.session.mine.group) this.#links.set(slot, link);
    this.listener?.linked(slot, group);
  }

  closed(session: Session): void {
    if (!this.#isInUse(session)) return;
    this.#links.delete(session.hello!.slot);
    this.listener?.unlinked(session.hello!.slot);
  }

  receive(session: Session, bytes: Uint8Array): void {
    if (this.#isInUse(session)) this.listener?.receive(session.hello!.slot, bytes);
  }

  has(slot: number): boolean {
    return this.#links.has(slot);
  }

  /** Without a link, the message is lost. */
  send(slot: number, bytes: Uint8Array): void {
    this.#links.get(slot)?.session.send({ type: 'group', bytes });
  }

  /** While this is set, a frame of this replica waits a moment for `flushFrames`. */
  set holdsFrames(holds: boolean) {
    this.#batcher.isHeld = holds;
  }

  flushFrames(): void {
    this.#batcher.flush();
  }

  /** Pushes a frame with updates of other replicas' logs, after this replica's own, on which it may depend. */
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
