/**
 * The link of one replica to the hub. While another replica that it can reach says that it carries the link,
 * this one stays silent, so that a site of three costs no more traffic than a site of one.
 */
import { Link, type LinkState } from '../carrier/link.ts';
import type { Site } from '../carrier/site.ts';
import { read } from '../kv.ts';
import type { Channel } from '../protocol/messages.ts';
import { dial, RejectedError } from '../transport/dial.ts';
import { isEnrolmentToken, parseToken, tokenFor } from '../transport/token.ts';
import type { ApiserverAccess } from './apiserver-access.ts';
import { approvalCommand, join, readCredentials, type Credentials } from './join.ts';
import { CARRIER_KEY } from './keys.ts';

/** How often a replica looks whether it is needed. That costs no traffic. */
const LOOK_MS = 1_000;
/** A replica that cannot use the apiserver lets the others go first, and offers them the link again later. */
const WITHOUT_APISERVER = { waitMs: 10_000, carryMs: 60_000 };
/** How long a replica that stops waits for its last round, and then for telling the others. */
const CLOSING_MS = 2_000;
const NO_KUBECONFIG =
  "without --fleet-kubeconfig, the site's validation, admission and encryption do not apply to what the hub sends";

export interface ReplicaLinkOptions extends Site {
  readonly slot: number;
  readonly isReachable: (slot: number) => boolean;
  readonly reachesOthers: () => boolean;
  /** null without `--fleet-kubeconfig`. */
  readonly apiserver: ApiserverAccess | null;
  /** Both are '' unless they were given as flags. */
  readonly url: string;
  readonly siteName: string;
  readonly pingMs: number;
  /** null unless a token was given as a flag. */
  readonly readToken: (() => Promise<string>) | null;
}

export interface ReplicaLinkStatus extends Pick<LinkState, 'state' | 'reason' | 'pending'> {
  /** Both are '' before the site has joined. */
  readonly site: string;
  readonly hub: string;
  readonly refused: number;
  /** Why objects are not written through the site's apiserver; '' if they are. */
  readonly lacks: string;
}

export class ReplicaLink {
  readonly #options: ReplicaLinkOptions;
  readonly #link: Link;
  #credentials: Credentials | null = null;
  #isStandingBy = false;
  #isStopped = false;
  /** For how long it has carried the link while another replica might have done better. */
  #unfitMs = 0;
  #announced: Promise<void> = Promise.resolve();

  constructor(options: ReplicaLinkOptions) {
    this.#options = options;
    this.#link = new Link(options, () => this.#connect());
  }

  get status(): ReplicaLinkStatus {
    const { state, reason, pending, refusedCount: refused } = this.#link.state;
    const { site = '', url: hub = '' } = this.#credentials ?? {};
    const lacks = this.#options.apiserver?.problem ?? NO_KUBECONFIG;
    return this.#isStandingBy
      ? { site, hub, state: 'standby', reason: 'another replica carries the link', pending, refused, lacks }
      : { site, hub, state, reason, pending, refused, lacks };
  }

  run(): void {
    const { apiserver, log } = this.#options;
    if (apiserver === null)
      log.warn("objects from the hub bypass the site's apiserver: set --fleet-kubeconfig");
    apiserver?.run(() => this.#link.retryRefused());
    this.#link.run();
    this.#keepAnnouncing();
  }

  /** Resolves when the other replicas have been told, or that takes too long, as it can without a quorum. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#link.stop();
    this.#options.apiserver?.stop();
    await this.#waitBriefly(this.#link.closed());
    await this.#waitBriefly(this.#announce());
  }

  async #waitBriefly(step: Promise<void>): Promise<void> {
    const { promise: timeout, resolve } = Promise.withResolvers<void>();
    const timer = this.#options.clock.after(CLOSING_MS, resolve);
    await Promise.race([step, timeout]);
    timer.cancel();
  }

  #isUnfit(): boolean {
    const { apiserver, reachesOthers } = this.#options;
    return apiserver !== null && apiserver.problem !== '' && reachesOthers();
  }

  #yieldIfUnfit(): void {
    this.#unfitMs = this.#link.state.state === 'carrying' && this.#isUnfit() ? this.#unfitMs + LOOK_MS : 0;
    if (this.#unfitMs >= WITHOUT_APISERVER.carryMs) this.#link.disconnect(this.#options.apiserver!.problem);
  }

  #keepAnnouncing(): void {
    this.#options.clock.after(LOOK_MS, () => {
      if (this.#isStopped) return;
      this.#yieldIfUnfit();
      void this.#announce().then(() => this.#keepAnnouncing());
    });
  }

  async #carrierSlot(): Promise<number | null> {
    const entry = await read(this.#options.kv, CARRIER_KEY);
    return entry && Number(Buffer.from(entry.value).toString());
  }

  /** The key only saves traffic: the gateway decides who carries. So a write that fails can wait. */
  #announce(): Promise<void> {
    const { kv, slot, isReachable } = this.#options;
    const write = async (): Promise<void> => {
      const isCarrying = !this.#isStopped && this.#link.state.state === 'carrying';
      const named = await this.#carrierSlot();
      // Two replicas can believe that they carry, until one notices that its connection is dead.
      if (isCarrying === (named === slot) || (named !== null && named !== slot && isReachable(named))) return;
      await kv.txn({ writes: [{ key: CARRIER_KEY, value: isCarrying ? Buffer.from(String(slot)) : null }] });
    };
    return (this.#announced = this.#announced.then(write).catch(() => {}));
  }

  async #standBy(): Promise<void> {
    const { slot, clock, isReachable } = this.#options;
    for (let freeMs = 0; ;) {
      if (this.#isStopped) throw new Error('the replica is stopping');
      const named = await this.#carrierSlot();
      this.#isStandingBy = named !== null && named !== slot && isReachable(named);
      freeMs = this.#isStandingBy ? 0 : freeMs + LOOK_MS;
      if (freeMs > (this.#isUnfit() ? WITHOUT_APISERVER.waitMs : 0)) return;
      await new Promise<void>((resolve) => clock.after(LOOK_MS, resolve));
    }
  }

  async #connect(): Promise<Channel> {
    const { kv, clock, url, readToken, replica, pingMs, siteName, log } = this.#options;
    const stored = await readCredentials(kv);
    let rejection: Error | null = null;
    if (stored !== null) {
      this.#credentials = { ...stored, url: url || stored.url };
      await this.#standBy();
      try {
        return await dial(this.#credentials, clock, pingMs);
      } catch (error) {
        if (!(error instanceof RejectedError)) throw error;
        rejection = error;
      }
    }
    if (readToken === null) throw rejection ?? new Error('the site has not joined: it needs a token');
    try {
      const token = parseToken(await readToken());
      this.#credentials = await join(kv, url, tokenFor(token, siteName, '--fleet-site'), replica, clock);
      if (isEnrolmentToken(token))
        log.info('the site has enrolled, and needs approval at the hub', {
          command: approvalCommand(this.#credentials),
        });
    } catch (error) {
      throw rejection === null ? error : new Error(`${rejection.message}; ${(error as Error).message}`);
    }
    await this.#standBy();
    return dial(this.#credentials, clock, pingMs);
  }
}
