import { errTimeout, EtcdError } from '../../base/errors.ts';
import { DEFAULT_CLUSTER_TOKEN } from '../../config/cluster.ts';
import { logId, logName, type LogId } from '../types.ts';
import type { JoinRequest, JoinResponse, JoinResult } from './codec.ts';
import {
  isLeftBehind,
  isRemoved,
  joining,
  memberFor,
  sameUrls,
  voters,
  type Configuration,
  type ConfigurationChange,
  type ConfiguredMember,
} from './configuration.ts';

export interface JoinEnvironment {
  readonly clusterId: string;
  /** This replica's member id. */
  readonly self: bigint;
  /** This replica's --initial-cluster-token. */
  readonly token: string;
  /** Whether this replica has the cluster's data, so that it may speak for the cluster. */
  readonly ready: boolean;
  readonly configuration: Configuration;
  isRetired(log: LogId): boolean;
  /** The log that a member writes; null: it has no link. */
  connectedLog(id: bigint): LogId | null;
  /**
   * Makes a change with the consent of a majority.
   * @param lostDisk the member that asks for the change because its disk is lost; null: none
   */
  propose(change: ConfigurationChange, lostDisk: bigint | null): Promise<Configuration>;
}

/** The command that removes members whose disks are lost, if no majority is left. */
export const FORCE_REMOVE = 'edgestore member force-remove';

export const TOKEN_DIFFERS = 'cluster token differs: check --initial-cluster-token';

/** Decides about a replica that asks to join the cluster. */
export async function decideJoin(env: JoinEnvironment, request: JoinRequest): Promise<JoinResponse> {
  try {
    return await decide(env, request);
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    if (error.message === errTimeout().message) return respond(env, 'retry', noMajority(env, request));
    return respond(env, 'retry', error.message.replace(/^etcdserver: /, ''));
  }
}

/** Says why no majority has agreed, and what to do. */
function noMajority({ configuration, connectedLog, self }: JoinEnvironment, request: JoinRequest): string {
  const name = memberFor(configuration, request)?.name || request.name;
  const absent = voters(configuration).filter(
    (member) => member.id !== self && member.name !== name && connectedLog(member.id) === null,
  );
  const lost = [...absent, ...voters(configuration).filter((member) => member.name === name)];
  return (
    `no majority of the members has agreed to admit ${name}` +
    (absent.length === 0 ? '' : `; not connected: ${absent.map((member) => member.name).join(', ')}`) +
    '. If the disks of these members are lost for good, run: ' +
    `${FORCE_REMOVE} ${lost.map((member) => member.id.toString(16)).join(' ')}`
  );
}

function respond(
  { clusterId, configuration }: JoinEnvironment,
  result: JoinResult,
  reason: string,
  member?: ConfiguredMember,
): JoinResponse {
  return { result, reason, clusterId, id: member?.id ?? 0n, slot: member?.slot ?? 0, configuration };
}

/**
 * Whether the joiner means this cluster. `etcdctl member add` does not print the token, because etcd needs it
 * only for a new cluster. So a listed member may come without it, but only with its listed URLs: a refusal
 * tells the cluster id and the names, so knowing them must not be enough to get a place with other URLs.
 */
function belongsHere({ token, clusterId, configuration }: JoinEnvironment, request: JoinRequest): boolean {
  if (request.token === token) return true;
  const member = memberFor(configuration, request);
  if (member === undefined || !sameUrls(member.peerURLs, request.peerURLs)) return false;
  return member.name === '' || request.token === DEFAULT_CLUSTER_TOKEN || request.clusterId === clusterId;
}

async function decide(env: JoinEnvironment, request: JoinRequest): Promise<JoinResponse> {
  const { configuration, clusterId } = env;
  if (!belongsHere(env, request)) return respond(env, 'refused', TOKEN_DIFFERS);
  if (request.clusterId !== '' && request.clusterId !== clusterId)
    return respond(
      env,
      'refused',
      `cluster id differs: this is cluster ${clusterId}. To join it, use --initial-cluster-state=existing`,
    );

  const member = memberFor(configuration, request);
  if (member !== undefined) {
    const log = logId(member.slot, request.incarnation);
    const sameSlot = request.slot === null || request.slot === member.slot;
    if (sameSlot && configuration.number === 0 && (member.log === null || member.log === log))
      return respond(env, 'bootstrap', '', member);
    if (member.log === log && member.standing === 'voting') return respond(env, 'joined', '', member);
    if (!sameSlot && member.name === request.name)
      return respond(
        env,
        'refused',
        `member ${member.name} has slot ${member.slot}, not ${request.slot}: ` +
          'names must be unique across all sites',
      );
  }

  if (!env.ready) return respond(env, 'retry', 'this replica does not serve yet');
  if (member !== undefined) {
    const running = env.connectedLog(member.id);
    const another =
      running !== null &&
      running !== logId(member.slot, request.incarnation) &&
      !request.earlier.includes(running);
    if (member.id === env.self || another)
      return respond(
        env,
        'retry',
        `a replica named ${member.name || request.name} is running: ` +
          'stop it first, or give this replica another name, peer URL and slot',
      );
  } else {
    const other = configuration.members.find((m) => m.slot === request.slot);
    if (other !== undefined)
      return respond(
        env,
        'refused',
        `slot ${request.slot} belongs to member ${other.name}: choose another one with --slot or --slot-base`,
      );
  }

  const slot = request.slot ?? member?.slot ?? null;
  const log = slot === null ? null : logId(slot, request.incarnation);
  if (log !== null && (isRemoved(configuration, log) || env.isRetired(log)))
    return respond(env, 'outdated', `log ${logName(log)} was removed from the cluster`, member);
  if (isLeftBehind(configuration, member, request.earlier))
    return respond(env, 'outdated', 'the member was evicted or replaced while this replica was away', member);
  const hasLostDisk = member?.standing === 'voting' && request.earlier.length === 0;
  const made = await env.propose(joining(request), hasLostDisk ? member.id : null);
  return { ...respond(env, 'joined', '', memberFor(made, request)), configuration: made };
}
