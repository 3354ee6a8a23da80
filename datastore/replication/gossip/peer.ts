/**
 * A configured member other than this replica. It is dialled until there is a link; at most one link is in
 * use.
 *
 *     waiting ──timer──► dialling ──► greeting (a session in its handshake) ──► linked
 *        ▲                  │failed              │rejected, closed                │closed
 *        └──── backoff ─────┴────────────────────┴────────────────────────────────┘
 *
 * A link that the peer has dialled leads to `linked` from any state; the timer then does nothing.
 */
import type { Clock, Link, Network, Random, Timer } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { limits } from '../../base/limits.ts';
import type { LogId } from '../types.ts';
import { Backoff } from '../../base/backoff.ts';
import { ReplicationDelay } from './replication-delay.ts';
import { closeReasons, type CloseReason } from './close-codes.ts';
import type { Donor } from './donor.ts';
import type { Pull } from './pull.ts';
import type { ReportStream } from './report-stream.ts';
import type { Session } from './session.ts';
import type { DeferredFrames } from './deferred-frames.ts';
import { emptyStats, type PeerAddress, type PeerStats } from './types.ts';

/** The link in use, and what runs on it. */
export interface ActiveLink {
  readonly session: Session;
  readonly donor: Donor;
  readonly pull: Pull;
  readonly reports: ReportStream;
  readonly deferred: DeferredFrames;
}

/** When several addresses of a name have failed, the first error is reported. */
function reasonOf(error: unknown): string {
  const first =
    error instanceof AggregateError && error.errors.length > 0 ? (error.errors[0] as unknown) : error;
  return first instanceof Error ? first.message : String(first);
}

export class Peer {
  readonly name: string;
  readonly stats: PeerStats;
  link: ActiveLink | null = null;
  readonly delay = new ReplicationDelay();
  /** A new session that waits while the link in use is probed; it may replace that link. */
  candidate: Session | null = null;
  /** The log that the peer writes; null before its first link. */
  log: LogId | null = null;
  /** Since when that log is known here; monotonic. */
  logSinceMs = Infinity;
  /** When its latest link came up; monotonic. null once a response on that link has been applied. */
  catchUpSinceMs: number | null = null;
  /** When its latest link ended; monotonic. */
  linkEndedMs = -Infinity;
  /** Up to which clock the peer has acknowledged this replica's log. */
  ackedClock = 0;
  /**
   * The same, but only by reports on its latest link. Only these count for `--write-acks`, because only they
   * cannot overtake the announcement of a drain.
   */
  directClock = 0;
  /** Whether the peer is being drained. */
  draining = false;
  /** When the peer first asked for data while this replica was unverified; monotonic. */
  askedMs: number | null = null;
  #urls: readonly string[];
  #attempt = 0;
  /** The session of a link that was dialled here, during its handshake. */
  #greeting: Session | null = null;
  /** The attempt to connect that is under way. */
  #dialling: { isAnswered: boolean } | null = null;
  #timer: Timer | null = null;
  #stopped = false;
  /** The last error logged for each URL. Only a different one is logged as a warning again. */
  readonly #errors = new Map<string, string>();
  readonly #backoff: Backoff;
  readonly #clock: Clock;
  readonly #net: Network;
  readonly #log: Logger;
  readonly #greet: (link: Link) => void;

  /** @param greet begins the handshake on a link that was dialled, and calls `greeting` */
  constructor(
    address: PeerAddress,
    clock: Clock,
    random: Random,
    net: Network,
    log: Logger,
    greet: (link: Link) => void,
  ) {
    this.name = address.name;
    this.stats = emptyStats(address.name);
    this.#urls = address.urls;
    this.#backoff = new Backoff(random, {
      firstMs: limits.dial_backoff_min_ms,
      maxMs: limits.dial_backoff_max_ms,
    });
    this.#clock = clock;
    this.#net = net;
    this.#log = log;
    this.#greet = greet;
  }

  start(): void {
    this.#dialLater(false);
  }

  get urls(): readonly string[] {
    return this.#urls;
  }

  set urls(urls: readonly string[]) {
    this.#urls = urls;
    for (const url of this.#errors.keys()) if (!urls.includes(url)) this.#errors.delete(url);
  }

  /** Whether the peer is ready and has a link, or its host has answered and the handshakes are under way. */
  get isInReach(): boolean {
    if (this.link !== null) return this.stats.state === 'ready';
    return this.#greeting !== null || this.#dialling?.isAnswered === true;
  }

  /** Makes this the link in use, and closes the previous one. */
  useLink(link: ActiveLink): void {
    const old = this.link;
    this.link = link;
    this.catchUpSinceMs = this.#clock.monotonicMs();
    this.stats.connected = true;
    this.stats.connects++;
    this.#errors.clear();
    if (old === null) return;
    this.#release(old);
    old.session.close(closeReasons.duplicateLink);
  }

  /** A session with this peer has ended, in its handshake or later. */
  ended(session: Session, reason: CloseReason | null): void {
    const wasLinked = this.link?.session === session;
    if (wasLinked) {
      this.#release(this.link as ActiveLink);
      this.link = null;
      this.linkEndedMs = this.#clock.monotonicMs();
      this.stats.connected = false;
      this.stats.bufferedBytes = 0;
      const wasSteady = this.#clock.monotonicMs() - session.openedMs >= limits.link_steady_ms;
      // A new incarnation replaces its links several times. Growing pauses between them would split its group.
      const isInGroup = (session.mine.group ?? '') !== '' && session.mine.group === session.hello?.group;
      if (wasSteady || (isInGroup && (reason === null || reason.code === closeReasons.duplicateLink.code)))
        this.#backoff.reset();
    }
    const wasGreeting = this.#greeting === session;
    if (wasGreeting) this.#greeting = null;
    if (this.candidate === session) this.candidate = null;
    // Not after other sessions: a replica that only claims to be this peer must not delay the next attempt.
    if (this.link === null && (wasLinked || wasGreeting)) this.#dialLater(reason?.retry === 'slowly');
  }

  /** The handshake has begun on a link that was dialled here. */
  greeting(session: Session): void {
    this.#greeting = session;
  }

  /**
   * The handshake has succeeded. `as`: the member that the URL has led to. If it is another one, this peer
   * must still be dialled.
   */
  greeted(session: Session, as: Peer): void {
    if (this.#greeting !== session) return;
    this.#greeting = null;
    if (as !== this && this.link === null) this.#dialLater(false);
  }

  stop(reason: CloseReason): void {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#greeting?.close(reason);
    this.candidate?.close(reason);
    const linked = this.link;
    if (linked === null) return;
    this.link = null;
    this.#release(linked);
    linked.session.close(reason);
  }

  #logUnreachable(url: string, reason: string): void {
    const level = this.#errors.get(url) === reason ? 'debug' : 'warn';
    this.#errors.set(url, reason);
    this.#log[level]('peer cannot be reached', { url, reason });
  }

  #release(link: ActiveLink): void {
    link.donor.stop();
    link.pull.stop();
    link.deferred.clear();
  }

  #dialLater(slowly: boolean): void {
    if (this.#stopped) return;
    this.#timer?.cancel();
    this.#timer = this.#clock.after(this.#backoff.next(slowly), () => this.#dial());
  }

  #dial(): void {
    if (this.#stopped || this.link !== null || this.#greeting !== null || this.#dialling !== null) return;
    const url = this.#urls[this.#attempt++ % Math.max(1, this.#urls.length)];
    if (url === undefined) return;
    const attempt = (this.#dialling = { isAnswered: false as boolean });
    const onAnswer = (): void => void (attempt.isAnswered = true);
    this.#net.dial(url, undefined, onAnswer).then(
      (link) => {
        this.#dialling = null;
        if (this.#stopped) return link.close(closeReasons.stopping.code, closeReasons.stopping.text);
        this.#greet(link);
      },
      (error: unknown) => {
        this.#dialling = null;
        if (this.#stopped) return;
        this.stats.dialFailures++;
        this.#logUnreachable(url, reasonOf(error));
        this.#dialLater(false);
      },
    );
  }
}
