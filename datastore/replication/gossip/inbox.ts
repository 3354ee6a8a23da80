/** Passes on the messages of admitted peers, each to the part that deals with it. */
import type { Bootstrap } from './bootstrap.ts';
import { closeReasons } from './close-codes.ts';
import type { Intake } from './intake.ts';
import { receiveAgreementMessage, receiveOrClose } from './membership-messages.ts';
import type { GossipOptions } from './options.ts';
import type { ActiveLink, Peer } from './peer.ts';
import type { Pulses } from './pulses.ts';
import type { ReadBarrier } from './read-barrier.ts';
import type { Message } from './message.ts';

export interface InboxParts {
  readonly intake: Intake;
  readonly bootstrap: Bootstrap;
  readonly pulses: Pulses;
  readonly readBarrier: ReadBarrier;
}

export class Inbox {
  readonly #options: Pick<GossipOptions, 'replica' | 'membership' | 'onPeerReport' | 'onAck'>;
  readonly #parts: InboxParts;

  constructor(options: GossipOptions, parts: InboxParts) {
    this.#options = options;
    this.#parts = parts;
  }

  /** @param link the link in use with the peer */
  receive(peer: Peer, link: ActiveLink, message: Message): void {
    const { replica, membership } = this.#options;
    const { intake, bootstrap, pulses, readBarrier } = this.#parts;
    const { session, reports } = link;
    const { log } = session.hello!;
    switch (message.type) {
      case 'frames':
        return intake.receivePushed(peer, session, message.frames, message.ackWanted);
      case 'vector':
        return link.donor.receiveVector(message);
      case 'chunk':
        return link.pull.receiveChunk(message);
      case 'nudge':
        return link.pull.request();
      case 'made':
        return peer.delay.expect(log, message, replica.clockOf(log));
      case 'report':
        return this.#receiveReport(peer, link, reports.receive(message.report));
      case 'reportChange':
        return void receiveOrClose(session, () =>
          this.#receiveReport(peer, link, reports.receiveChanges(message.changes)),
        );
      case 'pulse':
        return void receiveOrClose(session, () => pulses.receive(link, message.bytes));
      case 'clockRequest':
        return readBarrier.respond(session);
      case 'clock':
        return readBarrier.receive(session, message.clock);
      case 'bandwidth':
        return session.meter(message.bytesPerS);
      case 'drain':
        peer.draining = message.draining;
        // What it has acknowledged counts again, perhaps for writes that wait.
        if (!message.draining) this.#options.onAck?.(peer.name, peer.directClock);
        return;
      case 'agree':
        return receiveAgreementMessage(membership, session, message.bytes);
      case 'status':
        peer.stats.state = message.state;
        bootstrap.learnState(peer.name, message.state);
        if (message.state === 'ready') this.#options.onAck?.(peer.name, peer.directClock);
        // What the peer has sent before it was ready may have been incomplete.
        if (message.state === 'ready' && bootstrap.state === 'existing') link.pull.request();
        return;
      default:
        session.close(closeReasons.unexpected);
    }
  }

  #receiveReport(peer: Peer, { session }: ActiveLink, report: Uint8Array): void {
    if (this.#parts.intake.receiveFrame(peer, session, report) === null) return;
    // The peer may have become ready since its hello.
    this.#options.onPeerReport?.({ ...session.hello!, state: peer.stats.state ?? 'new' });
  }
}
