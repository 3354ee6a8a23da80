/**
 * Keeps one member from overruling a majority that is connected (protocol rule 25).
 *
 * A configuration has been decided only if a majority has accepted it, and any two majorities share a member.
 * So if this replica and those of its peers that have not sent the configuration are a majority, one of them
 * must have accepted it. A ballot finds that out, and decides it once more. Until then, a configuration that
 * would harm this majority is not adopted.
 */
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import type { LogId } from '../types.ts';
import { decodeConfiguration } from './codec.ts';
import { isRemoved, voters, type Configuration, type ConfiguredMember } from './configuration.ts';
import { FORCE_REMOVE } from './join-requests.ts';
import type { Membership } from './membership.ts';

export const SECOND_STORE_ADVICE =
  'To join the other store, save a backup of this one, and start each replica of this store with an empty ' +
  'data directory, the members of both stores in --initial-cluster, and --initial-cluster-state=existing. ' +
  'To keep this store instead, stop the replicas of the other one';

/** There is no member to remove by force. */
const FROM_STRANGER =
  'a replica that is not a member here has sent a list of members that the majority has not agreed to. If ' +
  `the members here have lost their disks, they have founded a second store. ${SECOND_STORE_ADVICE}`;

export interface UnconfirmedPorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly membership: Pick<Membership, 'configuration' | 'agreement' | 'self'>;
  /** False while this replica's own configuration may be outdated for good, as on an old copy of a disk. */
  mayObject(): boolean;
  /** The log that a member writes, if it is this replica or has a link; otherwise null. */
  runningLog(id: bigint): LogId | null;
  adopt(configuration: Uint8Array): void;
}

/** Who has sent a configuration. Before a peer is admitted, its id is only a claim. */
export interface ConfigurationSender {
  readonly id: bigint;
  readonly admitted: boolean;
}

interface Received {
  readonly sender: bigint;
  readonly bytes: Uint8Array;
  readonly configuration: Configuration;
  readonly atMs: number;
}

export class UnconfirmedConfigurations {
  readonly #ports: UnconfirmedPorts;
  /** The newest one of each admitted peer; under null, the newest one of all other peers. */
  readonly #received = new Map<bigint | null, Received>();
  /** Since when configurations have been waiting; monotonic. */
  #sinceMs = 0;
  #rejected: Received | null = null;
  #asking = false;
  /** When the last ballot that has ended was requested; monotonic. */
  #askedMs = -Infinity;

  constructor(ports: UnconfirmedPorts) {
    this.#ports = ports;
  }

  /** What has happened, and how to mend it; null: nothing has been rejected lately. */
  get problem(): string | null {
    const { clock, membership, runningLog } = this.#ports;
    if (this.#rejected === null) return null;
    const { sender, configuration, atMs } = this.#rejected;
    if (configuration.number <= membership.configuration.number) return null;
    if (clock.monotonicMs() - atMs > limits.peer_alarm_ms) return null;
    const name = membership.configuration.members.find(({ id }) => id === sender)?.name ?? 'a peer';
    const suspect = changedMember(membership.configuration, configuration);
    // With its own vote, that member can have made a majority that it now denies.
    if (suspect !== undefined && suspect.id !== sender && suspect.id !== membership.self)
      return (
        `${name} has sent a list of members that changes ${suspect.name}, and ${suspect.name} does not ` +
        `confirm it. Either ${name} or ${suspect.name} is faulty. Find out which one, stop it, and then ` +
        'remove it'
      );
    // A member that has adopted the configuration belongs to the other part, too.
    const others = membership.configuration.members
      .map(({ id }) => id)
      .filter(
        (id) => id === sender || (runningLog(id) === null && configuration.members.some((m) => m.id === id)),
      )
      .map((id) => id.toString(16));
    if (others.length === 0) return FROM_STRANGER;
    return (
      `${name} has sent a list of members that the majority has not agreed to. It has removed members by ` +
      `force, or it is faulty. To keep the majority, run "${FORCE_REMOVE} ${others.join(' ')}" here. ` +
      'To keep the other part, stop the replicas that it has removed'
    );
  }

  /** Adopts a peer's configuration now, or when it has been confirmed. @throws MalformedError */
  receive(bytes: Uint8Array, { id, admitted }: ConfigurationSender): void {
    const configuration = decodeConfiguration(bytes);
    if (configuration.number <= this.#ports.membership.configuration.number) return;
    const atMs = this.#ports.clock.monotonicMs();
    if (this.#received.size === 0) this.#sinceMs = atMs;
    this.#received.set(admitted ? id : null, { sender: id, bytes, configuration, atMs });
    this.#adoptConfirmed();
  }

  /** Must be called regularly. */
  check(): void {
    const { clock, log, membership } = this.#ports;
    this.#adoptConfirmed();
    const [waiting] = this.#received.values();
    if (waiting === undefined) return;
    const nowMs = clock.monotonicMs();
    // Ballots can be postponed, and without one nothing is known about a configuration.
    const overdueMs = Math.min(nowMs - limits.unconfirmed_configuration_ms, this.#askedMs);
    if (this.#sinceMs <= overdueMs) {
      const isNew = this.problem === null;
      this.#rejected = waiting;
      if (isNew) log.error('rejected a configuration that no majority confirms', { problem: this.problem });
    }
    // A peer that really has the configuration sends it again: in answer to a ballot, or on a new link.
    for (const [key, { atMs }] of this.#received) if (atMs <= overdueMs) this.#received.delete(key);
    if (this.#asking) return;
    this.#asking = true;
    void membership.agreement.completeAccepted().then((hasAsked) => {
      this.#asking = false;
      if (hasAsked) this.#askedMs = nowMs;
    });
  }

  #adoptConfirmed(): void {
    const isNewer = ({ configuration }: Received): boolean =>
      configuration.number > this.#ports.membership.configuration.number;
    for (const received of this.#received.values())
      if (isNewer(received) && this.#mayAdopt(received)) this.#ports.adopt(received.bytes);
    for (const [key, received] of this.#received) if (!isNewer(received)) this.#received.delete(key);
  }

  #mayAdopt({ bytes, configuration: next }: Received): boolean {
    const { membership, mayObject, runningLog } = this.#ports;
    if (!mayObject() || membership.agreement.hasAccepted(bytes)) return true;
    const hasSent = (id: bigint): boolean => {
      const theirs = this.#received.get(id);
      return theirs !== undefined && Buffer.compare(theirs.bytes, bytes) === 0;
    };
    const all = voters(membership.configuration);
    const unaware = all.filter(({ id }) => runningLog(id) !== null && !hasSent(id));
    if (unaware.length * 2 <= all.length) return true;
    // An administrator may have removed an absent member by force, although a majority was left.
    return (
      next.number - membership.configuration.number <= limits.forced_decision_numbers * 10 &&
      unaware.length * 2 > voters(next).length &&
      unaware.every((member) => staysIn(next, member, runningLog(member.id)!))
    );
  }
}

/** The member that gets other URLs or another log, if `next` follows `current` directly. */
function changedMember(current: Configuration, next: Configuration): ConfiguredMember | undefined {
  if (next.number !== current.number + 1) return undefined;
  return current.members.find(({ id, log, peerURLs }) => {
    const listed = next.members.find((member) => member.id === id);
    return listed !== undefined && (listed.log !== log || listed.peerURLs.join() !== peerURLs.join());
  });
}

/** Whether a member that writes `log` can go on as it is. */
function staysIn(next: Configuration, member: ConfiguredMember, log: LogId): boolean {
  const listed = next.members.find(({ id }) => id === member.id);
  return (
    listed?.standing === 'voting' &&
    listed.name === member.name &&
    listed.slot === member.slot &&
    (listed.log === member.log || listed.log === log) &&
    listed.peerURLs.join() === member.peerURLs.join() &&
    !isRemoved(next, log)
  );
}
