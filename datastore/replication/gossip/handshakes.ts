/**
 * Links whose handshake is not over, whichever way they came about: a peer dialled this replica, this replica
 * dialled a peer's URL (`peer.ts`), or it found an address where a member may be (`seeds.ts`).
 */
import type { Link } from '../../host/host.ts';
import { slicesOf, type TimeSlices } from '../../host/time-slices.ts';
import { limits } from '../../base/limits.ts';
import { Admission } from './admission.ts';
import { closeReasons, type CloseReason } from './close-codes.ts';
import type { Hello } from './hello.ts';
import { namesPresentLog } from './link-factory.ts';
import type { GossipOptions } from './options.ts';
import { IncompleteMessages } from './parts.ts';
import type { Peer } from './peer.ts';
import { Seeds } from './seeds.ts';
import { Session, type SessionEvents } from './session.ts';

export interface HandshakeEvents extends Omit<SessionEvents, 'hello'> {
  /** The hello that this replica would send now. */
  ownHello(): Hello;
  /** The handshake has succeeded: the session is the peer's link from now on. */
  admitted(session: Session, peer: Peer): void;
}

export class Handshakes {
  readonly #options: GossipOptions;
  readonly #peers: ReadonlyMap<string, Peer>;
  readonly #events: HandshakeEvents;
  /** The sessions, each with the peer whose URL was dialled, if there was one. */
  readonly #sessions = new Map<Session, Peer | null>();
  readonly #incomplete = new IncompleteMessages();
  readonly #slices: TimeSlices;
  readonly #admission: Admission;
  readonly #seeds: Seeds | null;
  #running = false;
  /** How many peers were rejected, by the text of the reason. */
  readonly rejections = new Map<string, number>();

  constructor(options: GossipOptions, peers: ReadonlyMap<string, Peer>, events: HandshakeEvents) {
    this.#options = options;
    this.#slices = slicesOf(options.clock);
    this.#peers = peers;
    this.#events = events;
    const { clock, random, net, log, seeds: find, membership } = options;
    this.#admission = new Admission({
      clock,
      log,
      acceptsUnnamedCertificates: options.acceptsUnnamedCertificates ?? false,
      ownHello: () => events.ownHello(),
      peer: (name) => peers.get(name) ?? null,
      peers: () => peers.values(),
      connected: () => this.#linked().map((peer) => peer.link!.session.hello!),
      admit: (session, peer) => this.#admit(session, peer),
      rejected: (reason) => this.rejections.set(reason.text, (this.rejections.get(reason.text) ?? 0) + 1),
      alarm: (alarm) => options.alarm?.(alarm),
      checkMember: (theirs) => membership?.checkMember(theirs) ?? null,
      stranger: (theirs) => membership?.onStranger?.(theirs),
      sendConfiguration: (session) => {
        if (membership !== undefined)
          session.send({ type: 'config', bytes: membership.encodedConfiguration });
      },
    });
    this.#seeds =
      find === undefined
        ? null
        : new Seeds({
            clock,
            random,
            net,
            log,
            find,
            wanted: () => this.#linked().length < peers.size,
            greet: (link) => this.#open(link, true, null),
          });
  }

  run(): void {
    this.#running = true;
    this.#seeds?.run();
  }

  /** Closes everything. @returns the sessions that may still have to send their last messages */
  stop(): Session[] {
    this.#running = false;
    this.#seeds?.stop();
    this.#admission.stop();
    const sessions = [...this.#sessions.keys()];
    for (const session of sessions) session.close(closeReasons.stopping);
    return sessions;
  }

  /** A peer has dialled this replica. */
  accept(link: Link): void {
    if (!this.#running) return link.close(closeReasons.stopping.code, closeReasons.stopping.text);
    const unknown = [...this.#sessions.keys()].filter((session) => !session.dialled);
    // If new links were rejected, silent ones could keep members out.
    if (unknown.length >= limits.unknown_links) unknown[0]!.close(closeReasons.overloaded);
    this.#open(link, false, null).start();
  }

  /** This replica has dialled a URL of `peer`. */
  greet(link: Link, peer: Peer): void {
    const session = this.#open(link, true, peer);
    peer.greeting(session);
    session.start();
  }

  /** This replica has dialled an address where a replica that is not a member may run. */
  greetStranger(link: Link): void {
    this.#open(link, true, null).start();
  }

  /** A newer configuration, which an admission may have waited for, has arrived on this session. */
  configurationReceived(session: Session): void {
    this.#admission.configurationReceived(session);
  }

  /**
   * A session has ended, in its handshake or later. @returns the peer whose URL was dialled, if there was one
   */
  closed(session: Session, reason: CloseReason | null): Peer | null {
    const dialled = this.#sessions.get(session) ?? null;
    this.#sessions.delete(session);
    this.#admission.closed(session);
    this.#seeds?.ended(session, reason);
    return dialled;
  }

  /**
   * @param expected the peer whose URL was dialled; null: the other side dialled, or the address is a seed
   */
  #open(link: Link, dialled: boolean, expected: Peer | null): Session {
    const events = this.#events;
    const handlers: SessionEvents = {
      hello: (s, hello) => this.#admission.receiveHello(s, hello, expected?.name ?? null),
      message: (s, message) => events.message(s, message),
      config: (s, bytes) => events.config(s, bytes),
      join: (s, bytes) => events.join(s, bytes),
      failed: (s, error) => events.failed(s, error),
      closed: (s, reason, here) => events.closed(s, reason, here),
    };
    const { clock } = this.#options;
    const session = new Session(
      link,
      dialled,
      events.ownHello(),
      clock,
      this.#incomplete,
      handlers,
      this.#slices,
    );
    this.#sessions.set(session, expected);
    return session;
  }

  #admit(session: Session, peer: Peer): void {
    // This replica has begun a new log since its hello, and a link carries only the log that the hello names.
    if (!namesPresentLog(session, this.#options.replica)) return session.close(closeReasons.duplicateLink);
    this.#sessions.get(session)?.greeted(session, peer);
    this.#seeds?.admitted(session);
    this.#sessions.delete(session);
    this.#events.admitted(session, peer);
  }

  #linked(): Peer[] {
    return [...this.#peers.values()].filter((peer) => peer.link !== null);
  }
}
