/**
 * Gossip: the links between this replica and its peers, and what they carry. This replica's frames are pushed
 * to every peer. What a broken link lost is fetched by anti-entropy, from any peer. Reports tell every peer
 * what is durable here.
 */
import type { AlarmName } from '../../base/alarm-table.ts';
import type { Network } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { limits } from '../../base/limits.ts';
import { bandwidthOf } from '../../config/peer-bandwidth.ts';
import type { LogId } from '../types.ts';
import { Acknowledgements } from './acknowledgements.ts';
import { AntiEntropy } from './anti-entropy.ts';
import { Bootstrap, type ReadyReason } from './bootstrap.ts';
import { CatchUps } from './catch-ups.ts';
import { closeReasons, isNotListed, type CloseReason } from './close-codes.ts';
import { behindMs, measureDelay, peerClocks } from './delays.ts';
import { GroupLinks } from './group-links.ts';
import { Handshakes } from './handshakes.ts';
import type { Hello } from './hello.ts';
import { Inbox } from './inbox.ts';
import { Intake } from './intake.ts';
import { linkAlarms, logClosedLink, warnAboutLink } from './link-alarms.ts';
import { LinkFactory } from './link-factory.ts';
import { Liveness } from './liveness.ts';
import type { MemberState } from './member-state.ts';
import { answerJoin, receiveConfiguration, receiveOrClose } from './membership-messages.ts';
import type { GossipOptions } from './options.ts';
import { OwnHello } from './own-hello.ts';
import { sendOwnWrites } from './own-writes.ts';
import { Peer } from './peer.ts';
import { Peers } from './peers.ts';
import { Pulses } from './pulses.ts';
import { PushBatcher } from './push-batcher.ts';
import { ReadBarrier } from './read-barrier.ts';
import { Reporter } from './reporter.ts';
import type { Session } from './session.ts';
import type { PeerAddress, PeerStats } from './types.ts';
import type { Message } from './message.ts';

export class Gossip {
  /** Which members are alive. */
  readonly liveness: Liveness;
  readonly catchUps: CatchUps;
  readonly groupLinks: GroupLinks;
  readonly #options: GossipOptions;
  readonly #log: Logger;
  readonly #peers = new Peers();
  readonly #handshakes: Handshakes;
  readonly #acks: Acknowledgements;
  readonly #batcher: PushBatcher;
  readonly #reporter: Reporter;
  readonly #intake: Intake;
  readonly #antiEntropy: AntiEntropy;
  readonly #bootstrap: Bootstrap;
  readonly #links: LinkFactory;
  readonly #pulses: Pulses;
  readonly #inbox: Inbox;
  readonly #readBarrier: ReadBarrier;
  readonly #listeners: Awaited<ReturnType<Network['listen']>>[] = [];
  #unsubscribe: (() => void) | null = null;
  #state: 'made' | 'running' | 'stopped' = 'made';

  constructor(options: GossipOptions) {
    const { clock, random, log, replica, membership } = options;
    this.#options = options;
    this.#log = log;
    const ownHello = new OwnHello(options);
    this.#acks = new Acknowledgements(clock, replica, this.#peers, (peer, upTo) =>
      options.onAck?.(peer, upTo),
    );
    const members = () => this.#peers.size + 1;
    this.#batcher = new PushBatcher(clock, members, (batch) => {
      for (const { link } of this.#peers.values())
        if (link !== null && !this.groupLinks.has(link.session.hello!.slot)) link.donor.push(batch);
    });
    this.#batcher.ackWanted = options.ackWanted ?? false;
    const links = () => this.#peers.links;
    this.#reporter = new Reporter({ clock, replica, members, links });
    const liveness = (this.liveness = new Liveness(clock, options.self.slot));
    this.catchUps = new CatchUps(clock, replica, this.#peers, liveness);
    this.#pulses = new Pulses({ clock, random, replica, membership, liveness, members, links });
    this.#intake = new Intake({
      clock,
      replica,
      log,
      peers: () => this.#peers.values(),
      durable: (urgent) => this.#holdsMore(urgent),
      reportRequested: (link) => this.#reporter.requested(link),
      acked: (of, upTo, via) => this.#acks.acknowledge(of, upTo, via),
      alarm: (alarm) => options.alarm?.(alarm),
    });
    this.#antiEntropy = new AntiEntropy(clock, random, links);
    this.groupLinks = new GroupLinks(clock, this.#antiEntropy, this.#batcher.ackWanted);
    this.#bootstrap = new Bootstrap(
      options.state,
      members,
      log,
      (state) => {
        this.#peers.broadcast({ type: 'status', state });
        // The reports of a ready replica count: others may be waiting for one to verify their data
        // directories.
        if (state === 'ready') this.#reporter.send();
      },
      options.persistReadiness ?? null,
    );
    this.#readBarrier = new ReadBarrier({
      clock,
      replica,
      waitFor: options.linearizableReads ?? 'local',
      flush: () => this.#batcher.flush(),
    });
    this.#inbox = new Inbox(options, {
      intake: this.#intake,
      bootstrap: this.#bootstrap,
      readBarrier: this.#readBarrier,
      pulses: this.#pulses,
    });
    this.#links = new LinkFactory(options, this.#acks, this.#intake, this.#antiEntropy, this.#bootstrap);
    this.#handshakes = new Handshakes(options, this.#peers, {
      ownHello: () => ownHello.current(this.#bootstrap.state),
      admitted: (session, peer) => this.#admitted(session, peer),
      message: (session, message) => this.#receive(session, message),
      config: (session, bytes) => {
        if (receiveConfiguration(options, this.#peers, session, bytes))
          this.#handshakes.configurationReceived(session);
      },
      join: (session, request) => answerJoin(options.membership, this.#peers, session, request),
      failed: ({ hello, remote }, error) =>
        log.error('failed to handle a message from a peer', {
          peer: hello?.name,
          remote,
          error,
          stack: error instanceof Error ? error.stack : undefined,
        }),
      closed: (session, reason, here) => this.#closed(session, reason, here),
    });
    this.setPeers(options.peers);
  }

  /** Starts to listen and to dial. Resolves once it listens. @throws if an address cannot be listened on */
  async run(): Promise<void> {
    if (this.#state !== 'made') throw new Error('gossip has been started already');
    this.#state = 'running';
    this.#acks.start();
    const { replica, net, listen } = this.#options;
    const writes = sendOwnWrites({
      replica,
      peers: this.#peers,
      acks: this.#acks,
      batcher: this.#batcher,
      groupLinks: this.groupLinks,
      reporter: this.#reporter,
      reconnect: () => this.reconnect(),
    });
    const reports = replica.onReportChange(() => this.#reporter.changedForAll());
    const settled = replica.onSettled?.(() => this.#holdsMore(this.#batcher.ackWanted));
    this.#unsubscribe = () => {
      writes();
      reports();
      settled?.();
    };
    this.#options.onCutOff?.(true);
    this.#handshakes.run();
    for (const url of listen)
      this.#listeners.push(await net.listen(url, (link) => this.#handshakes.accept(link)));
    for (const peer of this.#peers.values()) peer.start();
    this.#antiEntropy.run();
    this.#pulses.run();
    this.#bootstrap.start();
  }

  /** Sends what is queued and closes all links. Waits until the peers have taken it, at most `stop_ms`. */
  async stop(): Promise<void> {
    if (this.#state === 'stopped') return;
    this.#batcher.flush();
    this.groupLinks.flushFrames();
    for (const { donor } of this.#peers.links) donor.flush();
    this.#state = 'stopped';
    this.#unsubscribe?.();
    this.#batcher.stop();
    this.#reporter.stop();
    this.#antiEntropy.stop();
    this.#pulses.stop();
    const linked = this.#peers.linked.map((peer) => peer.link!.session);
    const sessions = [...this.#handshakes.stop(), ...linked];
    for (const peer of this.#peers.values()) peer.stop(closeReasons.stopping);
    this.#links.stop();
    // Closing a listener breaks its links at once, whether everything has been sent or not.
    const { clock } = this.#options;
    const deadline = clock.monotonicMs() + limits.stop_ms;
    while (sessions.some((session) => !session.gone) && clock.monotonicMs() < deadline)
      await new Promise<void>((resolve) => clock.after(limits.drain_poll_ms, resolve));
    await Promise.all(this.#listeners.map((listener) => listener.close()));
  }

  /** Resolves when this replica may serve clients, with the reason why. */
  get ready(): Promise<ReadyReason> {
    return this.#bootstrap.ready;
  }

  get state(): MemberState {
    return this.#bootstrap.state;
  }

  /** How many peers this replica has rejected, by the text of the close reason. */
  get rejections(): ReadonlyMap<string, number> {
    return this.#handshakes.rejections;
  }

  /** Replaces the list of members. Links to members that are no longer listed are closed. */
  setPeers(addresses: readonly PeerAddress[]): void {
    const { self, clock, random, net } = this.#options;
    const wanted = new Map(addresses.filter((a) => a.name !== self.name).map((a) => [a.name, a]));
    for (const [name, peer] of this.#peers) {
      if (wanted.has(name)) continue;
      this.#peers.delete(name);
      peer.stop(closeReasons.removed);
      this.#bootstrap.forget(name);
    }
    for (const address of wanted.values()) {
      const known = this.#peers.get(address.name);
      if (known !== undefined) {
        known.urls = address.urls;
        continue;
      }
      const log = this.#log.with({ peer: address.name });
      const peer: Peer = new Peer(address, clock, random, net, log, (link) =>
        this.#handshakes.greet(link, peer),
      );
      this.#peers.set(address.name, peer);
      if (this.#state === 'running') peer.start();
    }
  }

  /** The current figures of every peer. */
  stats(): readonly PeerStats[] {
    return [...this.#peers.values()].map((peer) => {
      this.#acks.updateStats(peer);
      peer.stats.bufferedBytes = peer.link?.session.bufferedBytes ?? 0;
      return { ...peer.stats };
    });
  }

  /** Wall clocks of the connected peers that have answered a ping. */
  peerClocks(): number[] {
    return peerClocks(this.#peers.linked, this.#options.clock);
  }

  /** Transactions here that no peer has acknowledged, and the age of the oldest; null: there are no peers. */
  singleCopy(): { readonly records: number; readonly ageMs: number } | null {
    return this.#acks.singleCopy();
  }

  /** Asks the peers to report at once what they durably hold. */
  requestReports(): void {
    this.#batcher.hurry();
    this.#peers.broadcast({ type: 'frames', ackWanted: true, frames: [] });
  }

  /** Alarms about links that an operator should act on. */
  linkAlarms(): AlarmName[] {
    return linkAlarms(this.#peers.linked, this.#options.expectProof);
  }

  /** Age of the oldest write of a connected peer that is not durable here. */
  behindMs(): number {
    return behindMs(this.#peers.linked, this.#options.clock, this.#options.replica);
  }

  /** How many peers durably hold this replica's log up to `clock`. */
  countHolders(clock: number): number {
    return this.#acks.countHolders(clock);
  }

  /** A drained replica may leave at any time, so the peers must not count its acknowledgements. */
  announceDrain(draining: boolean): void {
    this.#acks.announceDrain(draining);
  }

  /**
   * Resolves when this replica holds what the peers in reach had acknowledged when this was called. Never
   * rejects. @returns null: there is nothing to wait for
   */
  readBarrier(): Promise<void> | null {
    return this.#readBarrier.wait();
  }

  /** Sends a message about the next configuration to a member, if it has a link. */
  sendAgreement(memberId: bigint, bytes: Uint8Array): void {
    this.#peers.linkedMember(memberId)?.link?.session.send({ type: 'agree', bytes });
  }

  /** Sends the configuration to one member, or to all. */
  sendConfiguration(bytes: Uint8Array, memberId?: bigint): void {
    if (memberId === undefined) this.#peers.broadcast({ type: 'config', bytes });
    else this.#peers.linkedMember(memberId)?.link?.session.send({ type: 'config', bytes });
  }

  /** Dials a URL where a replica that is not a member may be running. Does nothing if there is no answer. */
  dialStranger(url: string): void {
    this.#options.net.dial(url).then(
      (link) => this.#handshakes.greetStranger(link),
      () => {},
    );
  }

  /** See `Peer.isInReach`. */
  isInReach(name: string): boolean {
    return this.#peers.get(name)?.isInReach === true;
  }

  /** The log that a member writes; null: it has no link. */
  connectedLog(memberId: bigint): LogId | null {
    return this.#peers.linkedMember(memberId)?.link?.session.hello?.log ?? null;
  }

  /** For how long the link to a member has existed; null: it has no link. */
  connectedMs(memberId: bigint): number | null {
    const openedMs = this.#peers.linkedMember(memberId)?.link?.session.openedMs;
    return openedMs === undefined ? null : this.#options.clock.monotonicMs() - openedMs;
  }

  /** Names of the connected members that support no protocol version as high as this one. */
  membersBelow(version: number): string[] {
    return this.#peers.below(version);
  }

  /**
   * Replaces all links, so that the peers get a new hello: this replica's log or configuration has changed.
   */
  reconnect(): void {
    for (const peer of this.#peers.linked) peer.link!.session.close(closeReasons.duplicateLink);
  }

  /** @param urgent a client of a peer waits for the report */
  #holdsMore(urgent: boolean): void {
    const { clock, replica, onConverged } = this.#options;
    this.#reporter.changed(urgent);
    this.#readBarrier.advanced();
    for (const peer of this.#peers.values()) measureDelay(peer, clock, replica, onConverged);
  }

  #admitted(session: Session, peer: Peer): void {
    const { log, replica, onMemberLog, peerBandwidths } = this.#options;
    const hello = session.hello as Hello;
    this.#options.onCutOff?.(false);
    const link = this.#links.create(session, peer, () => this.#peers.links.length === this.#peers.size);
    this.#acks.linked(peer, session);
    peer.stats.state = hello.state;
    // While a member writes to a temporary log, its slot stays with the old one until the members agree to
    // replace it.
    onMemberLog?.(hello.slot, hello.continuedLog ?? hello.log);
    peer.useLink(link);
    log.info('peer connected', {
      peer: peer.name,
      remote: session.remote,
      dialled: session.dialled,
      log: hello.log,
    });
    warnAboutLink(this.#options, peer);
    this.#bootstrap.learnState(peer.name, hello.state);
    this.#readBarrier.add(session, peer.stats);
    link.reports.send(replica.report());
    // The state may have changed after the hello was sent, when this link did not yet get broadcasts.
    session.send({ type: 'status', state: this.#bootstrap.state });
    // Where the revisions of a catch-up begin depends on the peer's clock, so its answer must come first.
    if (this.#bootstrap.state === 'existing') session.ping();
    link.pull.request();
    this.groupLinks.admitted(link);
    session.accept(peer.stats, () => this.#peers.size, bandwidthOf(peerBandwidths, peer.name));
  }

  #closed(session: Session, reason: CloseReason | null, here: boolean): void {
    this.#readBarrier.remove(session);
    this.groupLinks.closed(session);
    const dialled = this.#handshakes.closed(session, reason);
    const peer = dialled ?? this.#peers.get(session.hello?.name ?? '') ?? null;
    const admitted = session.stats !== null;
    const rejected = !admitted && reason !== null && reason !== closeReasons.duplicateLink;
    logClosedLink(this.#log, { session, peer, reason, here, rejected });
    if (peer !== null) {
      if (rejected) peer.stats.refusals++;
      if (!here && isNotListed(reason)) this.#options.membership?.onRejected(reason!, peer.name);
      if (this.#state === 'running') peer.ended(session, reason);
    }
    if (!this.#peers.hasLink) this.#options.onCutOff?.(true);
  }

  #receive(session: Session, message: Message): void {
    if (message.type === 'group')
      return void receiveOrClose(session, () => this.groupLinks.receive(session, message.bytes));
    const peer = this.#peers.get(session.hello!.name);
    // The response must not contain writes that the other peers get much later: frames would wait for them.
    if (message.type === 'vector') this.#batcher.hurry();
    // Not the last messages of a link that has been replaced.
    if (peer?.link?.session === session) this.#inbox.receive(peer, peer.link, message);
  }
}
