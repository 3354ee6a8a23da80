/**
 * Looks for members at addresses that may lead to any member: those of a host name with several addresses (a
 * headless Service, a load balancer in front of another site), or of a member that has moved. It looks only
 * while a member has no link. The handshake tells which member was found; existing links are not disturbed.
 */
import type { Clock, Link, Network, Random, Timer } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { limits } from '../../base/limits.ts';
import type { SeedAddress } from './discovery.ts';
import { Backoff } from '../../base/backoff.ts';
import { afterAbout } from '../../host/timer-grid.ts';
import { closeReasons, type CloseReason } from './close-codes.ts';
import type { Session } from './session.ts';

export interface SeedsOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly net: Network;
  readonly log: Logger;
  /** The addresses to try now. Never rejects. */
  find(): Promise<readonly SeedAddress[]>;
  /** Whether a member has no link. */
  wanted(): boolean;
  /** Makes a session for a link that was dialled. */
  greet(link: Link): Session;
}

interface Attempt {
  readonly backoff: Backoff;
  /** The next attempt, monotonic. */
  nextMs: number;
  /** A dial or a handshake is under way. */
  busy: boolean;
}

const keyOf = ({ url, address }: SeedAddress): string => `${url} ${address ?? ''}`;

export class Seeds {
  readonly #options: SeedsOptions;
  readonly #attempts = new Map<string, Attempt>();
  readonly #sessions = new Map<Session, Attempt>();
  #timer: Timer | null = null;
  #stopped = false;

  constructor(options: SeedsOptions) {
    this.#options = options;
  }

  run(): void {
    const { clock, random } = this.#options;
    this.#timer = afterAbout(clock, limits.seed_ms * (0.5 + random.float()), () => {
      void this.#look().finally(() => {
        if (!this.#stopped) this.run();
      });
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
    for (const session of [...this.#sessions.keys()]) session.close(closeReasons.stopping);
  }

  /** The handshake has succeeded. */
  admitted(session: Session): void {
    const attempt = this.#sessions.get(session);
    if (attempt === undefined) return;
    this.#sessions.delete(session);
    attempt.busy = false;
    attempt.backoff.reset();
  }

  /** A session has ended before its handshake succeeded. */
  ended(session: Session, reason: CloseReason | null): void {
    const attempt = this.#sessions.get(session);
    if (attempt === undefined) return;
    this.#sessions.delete(session);
    // An address that led to a member with a link is tried again: there may be others behind it, and it may
    // be given to another member.
    this.#later(attempt, reason?.retry === 'slowly');
  }

  async #look(): Promise<void> {
    const { clock, random, log, net, find, wanted } = this.#options;
    if (!wanted()) return;
    const candidates = await find();
    if (this.#stopped) return;
    const keys = new Set(candidates.map(keyOf));
    for (const [key, attempt] of this.#attempts)
      if (!keys.has(key) && !attempt.busy) this.#attempts.delete(key);
    for (const candidate of candidates) {
      if ([...this.#attempts.values()].filter(({ busy }) => busy).length >= limits.seed_dials) return;
      const key = keyOf(candidate);
      let attempt = this.#attempts.get(key);
      if (attempt === undefined)
        this.#attempts.set(
          key,
          (attempt = {
            backoff: new Backoff(random, {
              firstMs: limits.dial_backoff_min_ms,
              maxMs: limits.dial_backoff_max_ms,
            }),
            nextMs: 0,
            busy: false,
          }),
        );
      if (attempt.busy || attempt.nextMs > clock.monotonicMs()) continue;
      this.#dial(net, log, candidate, attempt);
    }
  }

  #dial(net: Network, log: Logger, { url, address }: SeedAddress, attempt: Attempt): void {
    attempt.busy = true;
    net.dial(url, address ?? undefined).then(
      (link) => {
        if (this.#stopped) return link.close(closeReasons.stopping.code, closeReasons.stopping.text);
        const session = this.#options.greet(link);
        this.#sessions.set(session, attempt);
        session.start();
      },
      (error: unknown) => {
        log.debug('seed address cannot be reached', { url, address, error });
        this.#later(attempt, false);
      },
    );
  }

  #later(attempt: Attempt, slowly: boolean): void {
    attempt.busy = false;
    attempt.nextMs = this.#options.clock.monotonicMs() + attempt.backoff.next(slowly);
  }
}
