/**
 * Removes a member without losing a write that it has acknowledged (protocol rule 12). If the member runs, it
 * is asked to drain, and the vote begins only when a member that stays holds all of its data. The member may
 * be this replica.
 */
import { errTimeout, errUnavailable, type EtcdError } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { Service } from '../../base/service.ts';
import type { Clock, Random } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import {
  removing,
  voters,
  type Configuration,
  type ConfiguredMember,
} from '../../replication/membership/configuration.ts';
import type { Vector } from '../../replication/log/vector.ts';
import type { SafeRemoval } from '../../store/members.ts';
import type { Store } from '../../store/store.ts';
import { Departure } from './departure.ts';
import type { DrainController } from './drain.ts';
import { RemovalRequest } from './removal-requests.ts';
import type { Replication } from './replication.ts';

export interface RemovalParts {
  readonly store: Store;
  readonly replication: Replication;
  readonly drain: DrainController;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Ends a vote whose preparation is out of date: the configuration has changed, or the member is back. */
class OutdatedError extends Error {}

const NOT_REMOVED = 'the member was not removed';

export class Removal implements SafeRemoval, Service {
  readonly #parts: RemovalParts;
  readonly #departure: Departure;
  /** A client that repeats its command joins the removal that is under way. */
  readonly #underWay = new Map<bigint, Promise<Configuration>>();
  #stopped = false;

  constructor(parts: RemovalParts) {
    this.#parts = parts;
    this.#departure = new Departure(parts);
  }

  /** Must be called before clients are served. */
  run(): void {
    this.#parts.store.cluster.safeRemoval = this;
    this.#departure.run();
  }

  /** A replica that shuts down must not begin to serve again because a request is withdrawn. */
  async drain(): Promise<void> {
    this.stop();
  }

  stop(): void {
    this.#stopped = true;
    this.#departure.stop();
  }

  remove(id: bigint): Promise<Configuration> {
    const removal = this.#underWay.get(id) ?? this.#remove(id).finally(() => this.#underWay.delete(id));
    this.#underWay.set(id, removal);
    return removal;
  }

  async takeOverData(id: bigint): Promise<void> {
    await this.#drainMember(id, this.#parts.clock.monotonicMs());
  }

  async #remove(id: bigint): Promise<Configuration> {
    const { store, clock } = this.#parts;
    const startMs = clock.monotonicMs();
    for (;;) {
      // A removal that cannot succeed must not disturb the member's clients.
      removing(id)(store.membership.configuration);
      await this.#waitForMajority();
      const drainedIn = await this.#drainMember(id, startMs);
      try {
        return await this.#vote(id, drainedIn);
      } catch (error) {
        if (!(error instanceof OutdatedError)) throw error;
        if (clock.monotonicMs() - startMs >= limits.removal_drain_ms) throw errTimeout();
      }
    }
  }

  /** @param drainedIn the number of the configuration in which the member has drained; null: it is away */
  async #vote(id: bigint, drainedIn: number | null): Promise<Configuration> {
    const { store, drain } = this.#parts;
    const { membership } = store;
    const made = await membership.proposeAgainst(id, (from) => {
      const next = removing(id)(from);
      const isOutdated =
        drainedIn === null ? this.#running(id, this.#silenceMs) !== undefined : from.number !== drainedIn;
      if (isOutdated) throw new OutdatedError();
      if (drainedIn !== null && id !== membership.self && drain.isHeld)
        throw errUnavailable(`${NOT_REMOVED}: this replica is being removed, too. Ask another one`);
      return next;
    });
    // After a failure the request stays, because the removal may still be decided.
    if (id !== membership.self) void new RemovalRequest(store, id, membership.self).delete();
    return made;
  }

  async #waitForMajority(): Promise<void> {
    const { store, replication, clock } = this.#parts;
    const endMs = clock.monotonicMs() + limits.membership_change_ms;
    for (;;) {
      const all = voters(store.membership.configuration);
      const inReach = all.filter(({ id, slot }) => id === store.self.id || replication.reachable(slot));
      if (inReach.length * 2 > all.length) return;
      if (clock.monotonicMs() >= endMs || this.#stopped) throw errTimeout();
      await this.#pause();
    }
  }

  /**
   * Resolves when the member acknowledges nothing more and its data is safe, or when it is away.
   * @returns the number of the configuration for which it stays drained; null: it is away
   * @throws EtcdError that says what to do
   */
  async #drainMember(id: bigint, startMs: number): Promise<number | null> {
    const { store, replication, clock, random, log } = this.#parts;
    const { replica } = store;
    const request = new RemovalRequest(store, id, store.self.id);
    let askedIn: number | null = null;
    let data: Vector | null = null;
    try {
      for (;;) {
        const { number } = store.membership;
        const waitedMs = clock.monotonicMs() - startMs;
        // A member that was still heard of after this time is alive, even if its beats are late now.
        const member = this.#running(
          id,
          waitedMs > 2 * this.#silenceMs ? limits.silence_ms : this.#silenceMs,
        );
        if (member === undefined) break;
        const canDrain = store.cluster.drainsOnRequest(id);
        if (canDrain && askedIn !== number) {
          log.info('asking a member to drain before its removal', { member: member.name });
          [askedIn, data] = [number, null];
          await replica.untilBlocked(request.make(random.uint32()));
          continue;
        }
        if (canDrain ? request.isAnswered : this.#isDraining(member)) data ??= this.#dataOf(member);
        if (data !== null && this.#isSafe(member, data)) {
          // The answer is visible before it is durable here, and with it the writes that precede it.
          await replica.untilBlocked(replica.writeQueue.enqueue(() => replica.flushed()));
          // One copy suffices for the removal, but the data should not depend on one disk.
          await replication.waitForConnected(limits.removal_copies_ms);
          return number;
        }
        if (!canDrain && data === null && replication.reachable(member.slot)) throw errEarlierRelease(member);
        if (this.#stopped) throw errUnavailable(`${NOT_REMOVED}: this replica is stopping. Ask another one`);
        if (waitedMs >= limits.removal_drain_ms)
          throw canDrain ? errNotDrained(member) : errEarlierRelease(member);
        await this.#pause();
      }
    } catch (error) {
      if (askedIn !== null) void request.delete();
      throw error;
    }
    if (askedIn !== null) void request.delete();
    return null;
  }

  /** A member that cannot be heard of for so long, and has no link, has stopped or is cut off. */
  get #silenceMs(): number {
    const peers = this.#parts.store.membership.configuration.members.length - 1;
    return peers <= limits.pulse_all_peers ? limits.removal_silence_ms : limits.silence_ms;
  }

  /** The member, if it may be serving clients. */
  #running(id: bigint, silenceMs: number): ConfiguredMember | undefined {
    const { store, replication } = this.#parts;
    const member = voters(store.membership.configuration).find((voter) => voter.id === id);
    if (member === undefined || replication.reachable(member.slot)) return member;
    const limitMs = replication.gossip.liveness.isRelayed(member.slot) ? limits.silence_ms : silenceMs;
    return replication.awayMs(member.slot) < limitMs ? member : undefined;
  }

  #isDraining({ name }: ConfiguredMember): boolean {
    return this.#parts.replication.peers().some((peer) => peer.name === name && peer.draining);
  }

  /** What a drained member holds. That includes writes of others, which may have reached only that member. */
  #dataOf({ id, log }: ConfiguredMember): Vector {
    const { store, replication } = this.#parts;
    replication.gossip.requestReports();
    if (id === store.self.id) return store.replica.durable.vector;
    return (log === null ? undefined : store.replica.stability.reportOf(log)?.held) ?? new Map();
  }

  /** Whether a member that stays has this data on its disk. */
  #isSafe({ id }: ConfiguredMember, data: Vector): boolean {
    const { store, replication } = this.#parts;
    const { replica, membership } = store;
    if (id !== membership.self) return replica.writable && replica.durable.covers(data);
    const staying = replication.peers().filter((p) => p.connected && p.state === 'ready' && !p.draining);
    return voters(membership.configuration).some(({ name, log }) => {
      const report = log === null ? undefined : replica.stability.reportOf(log);
      const stays = staying.some((peer) => peer.name === name);
      return stays && report !== undefined && replica.logs.covers(data, report.held);
    });
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#parts.clock.after(limits.drain_look_ms, resolve));
  }
}

const errNotDrained = ({ name }: ConfiguredMember): EtcdError =>
  errUnavailable(
    `${NOT_REMOVED}: ${name} is running, but has not handed over its writes within ` +
      `${limits.removal_drain_ms / 1_000} s, and serves again. Its log says why. To remove it anyway, stop ` +
      'it and repeat this command',
  );

const errEarlierRelease = ({ name }: ConfiguredMember): EtcdError =>
  errUnavailable(
    `${NOT_REMOVED}: ${name} runs an earlier release, which would go on acknowledging writes. Run ` +
      '"edgestore drain" there, stop it, and repeat this command',
  );
