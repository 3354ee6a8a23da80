/**
 * Decides about a peer after its hello: admit it, reject it, or find out more first. Most hellos are decided
 * at once by the rules in `admission-rules.ts`.
 *
 * A hello may come from another process than the one that a link to the same member is up with. Either the
 * member has restarted and the old link is dead without having been noticed, or two processes run: a cloned
 * data directory, or two replicas with one name. So the old link is pinged. If it answers, both processes are
 * rejected, and the log of a clone is rejected from then on: vectors cannot tell apart what the two have
 * written.
 */
import type { Clock, Timer } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { limits } from '../../base/limits.ts';
import { logName, type LogId } from '../types.ts';
import { commonVersion, isWrongCertificate, keepsNewerLink, rejectionOf } from './admission-rules.ts';
import { closeReasons, type CloseReason } from './close-codes.ts';
import type { Hello } from './hello.ts';
import type { Peer } from './peer.ts';
import type { Session } from './session.ts';
import type { GossipAlarm } from './types.ts';
import { MEMBERSHIP_VERSION } from './versions.ts';

export interface AdmissionEnvironment {
  readonly clock: Clock;
  readonly log: Logger;
  readonly acceptsUnnamedCertificates: boolean;
  /** The hello that this replica would send now. */
  ownHello(): Hello;
  peer(name: string): Peer | null;
  peers(): Iterable<Peer>;
  /** Hellos of the peers that have a link. */
  connected(): readonly Hello[];
  admit(session: Session, peer: Peer): void;
  rejected(reason: CloseReason): void;
  alarm(alarm: GossipAlarm): void;
  /** Compares a hello with the configuration. @returns why the peer is rejected, or null */
  checkMember(theirs: Hello): CloseReason | null;
  /** A replica of this cluster that is not a member has connected. */
  stranger(theirs: Hello): void;
  /** Sends this replica's configuration. */
  sendConfiguration(session: Session): void;
}

export class Admission {
  readonly #env: AdmissionEnvironment;
  /** Sessions that wait for the answer to a ping on an older link. */
  readonly #probes = new Map<Session, Timer>();
  /** Logs that two running processes have written. */
  readonly #clones = new Set<LogId>();
  /** Sessions whose peer is about to send a newer configuration, which decides whether it is a member. */
  readonly #awaitingConfiguration = new Set<Session>();

  constructor(env: AdmissionEnvironment) {
    this.#env = env;
  }

  /**
   * @param expected the name of the peer whose URL was dialled; null: the other side dialled, or the address
   *   is a seed
   */
  receiveHello(session: Session, theirs: Hello, expected: string | null): void {
    const mine = this.#env.ownHello();
    const redundant = this.#redundant(session, theirs, mine, expected);
    if (redundant !== null) return session.close(redundant);
    session.introduce();
    this.#decide(session, theirs, mine);
  }

  /** The peer has this replica's hello and may use the link already, so both must apply the same rules. */
  #decide(session: Session, theirs: Hello, mine: Hello): void {
    const exchangesConfigurations =
      theirs.clusterId === mine.clusterId && (commonVersion(mine, theirs) ?? 0) >= MEMBERSHIP_VERSION;
    if (exchangesConfigurations && theirs.configNumber < mine.configNumber)
      this.#env.sendConfiguration(session);
    if (exchangesConfigurations && theirs.configNumber > mine.configNumber)
      return void this.#awaitingConfiguration.add(session);
    const reason =
      rejectionOf(mine, theirs, this.#env.connected(), (name) => this.#env.peer(name) !== null) ??
      this.#env.checkMember(theirs);
    if (reason === closeReasons.notMember) this.#env.stranger(theirs);
    if (reason !== null) return this.#reject(session, reason);
    if (this.#clones.has(theirs.log)) return this.#reject(session, closeReasons.duplicateIdentity);
    const peer = this.#env.peer(theirs.name) as Peer;
    if (
      isWrongCertificate(session.certificate, peer, this.#env.peers(), this.#env.acceptsUnnamedCertificates)
    )
      return this.#reject(session, closeReasons.wrongCertificate);
    const old = peer.link?.session ?? null;
    const oldHello = old?.hello ?? null;
    if (old === null || oldHello === null) return this.#env.admit(session, peer);
    if (oldHello.run !== theirs.run) return this.#probe(session, peer, old);
    if (keepsNewerLink(mine, theirs, old.dialled, session.dialled)) this.#env.admit(session, peer);
    else session.close(closeReasons.duplicateLink);
  }

  /**
   * A member that has a link already must not get this replica's hello: it may prefer the new link and close
   * the old one, whose data fill a slow line while the new one's handshake times out. Either both have
   * dialled, or a name or an address leads to another member than before.
   */
  #redundant(session: Session, theirs: Hello, mine: Hello, expected: string | null): CloseReason | null {
    if (!session.dialled || theirs.clusterId !== mine.clusterId) return null;
    const linked = this.#env.peer(theirs.name)?.link?.session.hello?.run === theirs.run;
    if (expected === null || expected === theirs.name)
      return linked || theirs.run === mine.run ? closeReasons.duplicateLink : null;
    return linked ? closeReasons.notTheOneDialled : null;
  }

  /** The peer's configuration has arrived: decide now, if that was postponed. */
  configurationReceived(session: Session): void {
    if (!this.#awaitingConfiguration.delete(session) || session.state !== 'hello') return;
    this.#decide(session, session.hello!, this.#env.ownHello());
  }

  closed(session: Session): void {
    this.#awaitingConfiguration.delete(session);
    this.#probes.get(session)?.cancel();
    this.#probes.delete(session);
  }

  stop(): void {
    for (const timer of this.#probes.values()) timer.cancel();
    this.#probes.clear();
  }

  #probe(session: Session, peer: Peer, old: Session): void {
    const startedMs = this.#env.clock.monotonicMs();
    const { configNumber } = this.#env.ownHello();
    peer.candidate?.close(closeReasons.duplicateLink);
    peer.candidate = session;
    old.ping();
    this.#probes.set(
      session,
      this.#env.clock.after(limits.clone_probe_ms, () => {
        this.#probes.delete(session);
        if (session.state === 'closed') return;
        peer.candidate = null;
        // A new configuration is sent to, and checked against, only the links that are admitted.
        if (this.#env.ownHello().configNumber !== configNumber) this.#env.sendConfiguration(session);
        const rejection = this.#env.checkMember(session.hello as Hello);
        if (rejection !== null) return this.#reject(session, rejection);
        const alive = peer.link?.session === old && old.answeredMs >= startedMs;
        if (!alive) return this.#env.admit(session, peer);
        const clone = (old.hello as Hello).log === (session.hello as Hello).log;
        const reason = clone ? closeReasons.duplicateIdentity : closeReasons.slotClash;
        if (clone) this.#clones.add((old.hello as Hello).log);
        this.#reject(session, reason);
        old.close(reason);
      }),
    );
  }

  #reject(session: Session, reason: CloseReason): void {
    const theirs = session.hello as Hello;
    this.#env.log[reason.level]('rejected a peer', {
      peer: theirs.name,
      remote: session.remote,
      reason: reason.text,
      cluster: theirs.clusterId,
      log: logName(theirs.log),
    });
    this.#env.rejected(reason);
    if (reason === closeReasons.slotClash)
      this.#env.alarm({ type: 'slotClash', slot: theirs.slot, peer: theirs.name });
    if (reason === closeReasons.duplicateIdentity)
      this.#env.alarm({ type: 'duplicateIdentity', log: theirs.log, peer: theirs.name });
    session.close(reason);
  }
}
