/**
 * Takes a replica out of service, so that it can be removed without losing data.
 *
 *     serving ──drain──► draining ──every other member durably holds all data──► drained
 *        ▲                  │                                                       │
 *        └─────undrain──────┴───────────────────────────────────────────────────────┘
 *
 * A draining replica refuses calls with Unavailable and closes its client connections, so that clients move
 * to another replica as a whole; there they list again and resume their watches. Another replica becomes the
 * keeper of its leases. A restart cancels the drain. A drained replica is draining again when a member joins
 * or gets a new disk, which lacks the data.
 *
 * An administrator starts and cancels a drain. A removal (departure.ts) holds and releases one.
 */
import { errUnavailable, EtcdError } from '../../base/errors.ts';
import type { Clock } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { removing, voters } from '../../replication/membership/configuration.ts';
import type { Membership } from '../../replication/membership/membership.ts';
import type { LogId } from '../../replication/types.ts';
import type { ServingState } from './serving.ts';

export type DrainState = 'serving' | 'draining' | 'drained';

export interface DrainPorts {
  readonly serving: ServingState;
  readonly clock: Clock;
  readonly log: Logger;
  readonly membership: Pick<Membership, 'self' | 'configuration' | 'onChange' | 'propose'>;
  /** Whether the replica has caught up with its cluster. Otherwise it must not serve after a drain either. */
  ready(): boolean;
  /** Tells the peers. From then on they do not count this replica for `--write-acks`. */
  announce(draining: boolean): void;
  /** Ends every call and closes every client connection. */
  closeClients(error: EtcdError): Promise<void>;
  /** Makes another replica the keeper of the leases. @returns how many were handed over */
  handOverLeases(): Promise<number>;
  /** Resolves with true once every other member durably holds all data of this replica. */
  waitForReplication(withinMs: number, cancelled: () => boolean): Promise<boolean>;
  /** Names of the members that do not hold all data yet. */
  laggingMembers(): readonly string[];
  /** Why data would be lost with this replica even if no member were lagging; null: none would. */
  obstacle(): string | null;
}

/** After this time a wait for the other members is logged and begins again. */
const WAIT_MS = 60_000;
const RETRY_MS = 1_000;

const stateCodes: Readonly<Record<DrainState, number>> = { serving: 0, draining: 1, drained: 2 };

export class DrainController {
  readonly #ports: DrainPorts;
  #state: DrainState = 'serving';
  /** The number of the current drain. Earlier ones have been cancelled. */
  #number = 0;
  #finished: Promise<void> = Promise.resolve();
  #leaving = false;
  /** Whether an administrator has started the drain, so that it outlasts a removal that fails. */
  #isOrdered = false;
  #isHeld = false;
  #isQuiet = false;
  #stopped = false;
  #obstacle: string | null = null;
  /** The logs of the members that the drain has waited for. */
  #holders: readonly (LogId | null)[] = [];

  constructor(ports: DrainPorts) {
    this.#ports = ports;
    ports.membership.onChange(() => this.#onMembersChanged());
  }

  get state(): DrainState {
    return this.#state;
  }

  /** Whether the replica has asked to be removed from the membership. That cannot be undone. */
  get leaving(): boolean {
    return this.#leaving;
  }

  /** Whether a member is about to remove this replica. */
  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** Whether no client gets an answer any more, and all that remains is to wait for other members. */
  get isQuiet(): boolean {
    return this.#isQuiet;
  }

  /** The state as a number, for metrics. */
  get stateCode(): number {
    return stateCodes[this.#state];
  }

  /** Names of the members that the drain waits for. */
  laggingMembers(): readonly string[] {
    return this.#state === 'serving' ? [] : this.#ports.laggingMembers();
  }

  /** What the drain waits for, other than lagging members; null: nothing. */
  get obstacle(): string | null {
    return this.#obstacle;
  }

  /** Starts a drain, or joins the one under way. Resolves when it has finished or was cancelled. */
  drain(): Promise<void> {
    this.#isOrdered = true;
    return this.#begin();
  }

  /** Drains for a removal. Until `release`, the drain cannot be cancelled. */
  hold(): void {
    if (this.#isHeld) return;
    this.#isHeld = true;
    this.#begin().catch((error: unknown) => this.#ports.log.error('drain failed', { error }));
  }

  /** The removal will not happen: serves again, unless an administrator has started a drain, too. */
  release(): void {
    if (!this.#isHeld) return;
    this.#isHeld = false;
    if (!this.#isOrdered && !this.#leaving) this.undrain();
  }

  #begin(): Promise<void> {
    if (this.#state !== 'serving') return this.#finished;
    this.#state = 'draining';
    this.#ports.announce(true);
    this.#finished = this.#drain(++this.#number);
    return this.#finished;
  }

  /**
   * Removes the drained replica from the membership. Only this process can do it safely: it knows that no
   * client has written here since the drain.
   * @throws EtcdError unless the replica is drained
   */
  async leave(): Promise<void> {
    const { membership } = this.#ports;
    this.#checkDrained();
    // It stays set if the removal fails: the proposal may still be accepted later.
    this.#leaving = true;
    await membership.propose((from) => {
      // Another change may have been decided first.
      this.#checkDrained();
      return removing(membership.self)(from);
    });
  }

  /**
   * Cancels the drain and serves clients again.
   * @throws EtcdError while the replica is being removed, and once it has asked to leave
   */
  undrain(): void {
    if (this.#state === 'serving') return;
    if (this.#leaving)
      throw errUnavailable('the drain cannot be cancelled: the replica is already leaving the cluster');
    if (this.#isHeld)
      throw errUnavailable(
        'the drain cannot be cancelled now: the replica is being removed. If that fails, it ends by itself',
      );
    this.#isOrdered = this.#isQuiet = false;
    this.#number++;
    this.#obstacle = null;
    this.#state = 'serving';
    this.#ports.announce(false);
    if (this.#ports.ready()) this.#ports.serving.serve();
    else this.#ports.serving.refuse('catching up with the cluster');
    this.#ports.log.warn('drain cancelled');
  }

  /** Ends the waiting, which would keep the store in memory if the process starts the replica again. */
  stop(): void {
    this.#stopped = true;
  }

  #checkDrained(): void {
    if (this.#state !== 'drained')
      throw errUnavailable(
        `the replica must be drained before it can leave the cluster; it is ${this.#state}`,
      );
  }

  #onMembersChanged(): void {
    if (this.#stopped || this.#state !== 'drained' || this.#isStillReplicated()) return;
    this.#state = 'draining';
    this.#finished = this.#drain(++this.#number);
    this.#finished.catch((error: unknown) => this.#ports.log.error('drain failed', { error }));
  }

  #isStillReplicated(): boolean {
    return this.#findObstacle() === null && this.#otherLogs().every((log) => this.#holders.includes(log));
  }

  #findObstacle(): string | null {
    return this.#otherLogs().length === 0
      ? 'no other voting member could take the data: add one, or bring back an evicted one'
      : this.#ports.obstacle();
  }

  #otherLogs(): (LogId | null)[] {
    const { configuration, self } = this.#ports.membership;
    return voters(configuration).flatMap(({ id, log }) => (id === self ? [] : [log]));
  }

  async #drain(number: number): Promise<void> {
    const { serving, clock, log } = this.#ports;
    const cancelled = (): boolean => this.#stopped || number !== this.#number;
    log.warn('draining; closing client connections');
    serving.refuse('draining');
    await this.#ports.closeClients(errUnavailable('draining'));
    while (!cancelled()) {
      const obstacle = this.#findObstacle() ?? (await this.#handOverLeases());
      if (cancelled()) return;
      if (obstacle !== null && obstacle !== this.#obstacle)
        log.warn('the drain cannot finish yet', { obstacle });
      this.#obstacle = obstacle;
      this.#isQuiet = obstacle === null;
      if (obstacle !== null) {
        await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
        continue;
      }
      this.#holders = this.#otherLogs();
      const isReplicated = await this.#ports.waitForReplication(WAIT_MS, cancelled);
      // The wait also ends if the members that it waits for are evicted.
      if (!isReplicated || cancelled() || !this.#isStillReplicated()) continue;
      this.#state = 'drained';
      log.warn('drained; every other member durably holds all data of this replica');
      return;
    }
  }

  /** @returns why that is not possible yet, or null */
  async #handOverLeases(): Promise<string | null> {
    try {
      this.#ports.log.info('handed over leases', { leases: await this.#ports.handOverLeases() });
      return null;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      return `leases cannot be handed over: ${error.message}`;
    }
  }
}
