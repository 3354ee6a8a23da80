/**
 * The members of a cluster: a numbered configuration (protocol rule 10). A change is a function from one
 * configuration to the next, so that it can be worked out again if another change is decided first. The
 * standing of a member:
 *
 *     voting    a full member: it votes, and nothing is stable without its report
 *     added     listed, but no replica has joined as this member yet: nothing is stable without it, but it
 *               has no vote
 *     evicted   was away for too long: its log was removed, but its entry and slot stay; it may join again as
 *               a new incarnation
 */
import {
  errMemberExist,
  errMemberNotEnoughStarted,
  errMemberNotFound,
  errPeerUrlExist,
  errUnavailable,
} from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import { logName, type LogId } from '../types.ts';

export type MemberStanding = 'voting' | 'added' | 'evicted';

export interface ConfiguredMember {
  readonly id: bigint;
  /** Empty until the member's replica has joined: etcd's MemberAdd names only URLs. */
  readonly name: string;
  readonly slot: number;
  /** The log that the member writes; null: not known yet. */
  readonly log: LogId | null;
  readonly peerURLs: readonly string[];
  readonly standing: MemberStanding;
}

/** A log that no member writes any more. It is listed until it has been adopted and retired. */
export interface RemovedLog {
  readonly log: LogId;
  /** The number of the configuration that removed it. */
  readonly number: number;
}

export interface Configuration {
  readonly number: number;
  /** Sorted by slot. */
  readonly members: readonly ConfiguredMember[];
  readonly removed: readonly RemovedLog[];
}

/**
 * Works out the next configuration; null: there is nothing to change.
 * @throws EtcdError if the change is impossible
 */
export type ConfigurationChange = (from: Configuration) => Configuration | null;

export const voters = (configuration: Configuration): readonly ConfiguredMember[] =>
  configuration.members.filter((m) => m.standing === 'voting');
export const memberOf = (configuration: Configuration, log: LogId): ConfiguredMember | undefined =>
  configuration.members.find((m) => m.log === log);
export const isRemoved = (configuration: Configuration, log: LogId): boolean =>
  configuration.removed.some((r) => r.log === log);
/** Whether the store has always had a single member. Configuration 1 only records that member's log. */
export const hasNeverGrown = ({ number, members }: Configuration): boolean =>
  number <= 1 && members.length === 1;

const bySlot = (a: ConfiguredMember, b: ConfiguredMember): number => a.slot - b.slot;

/** The next configuration with these members. Logs that no member writes any more become removed logs. */
function next(from: Configuration, members: readonly ConfiguredMember[]): Configuration {
  const number = from.number + 1;
  const kept = new Set(members.map((m) => m.log));
  const removed = [...from.removed];
  for (const { log } of from.members)
    if (log !== null && !kept.has(log) && !isRemoved(from, log)) removed.push({ log, number });
  return { number, members: [...members].sort(bySlot), removed };
}

const replaceMember = (from: Configuration, member: ConfiguredMember): Configuration =>
  next(
    from,
    from.members.map((m) => (m.slot === member.slot ? member : m)),
  );

/**
 * The configuration of a new cluster: the members that every replica was started with. Their logs are
 * unknown.
 */
export function firstConfiguration(
  members: readonly Omit<ConfiguredMember, 'log' | 'standing'>[],
): Configuration {
  return {
    number: 0,
    members: members
      .map(({ id, name, slot, peerURLs }) => ({
        id,
        name,
        slot,
        peerURLs,
        log: null,
        standing: 'voting' as const,
      }))
      .sort(bySlot),
    removed: [],
  };
}

/**
 * Binds a slot to the first log that was seen with it. Each replica does so for itself until a configuration
 * is decided; the number does not change.
 * @returns null if there is nothing to bind
 */
export function bindLog(from: Configuration, slot: number, log: LogId): Configuration | null {
  const member = from.members.find((m) => m.slot === slot);
  if (from.number > 0 || member === undefined || member.log !== null) return null;
  return { ...from, members: from.members.map((m) => (m === member ? { ...m, log } : m)) };
}

/**
 * Merges what two replicas know of a cluster in which nothing has been decided yet. If they have different
 * logs for one slot, the second log becomes a removed one.
 */
export function mergeViews(a: Configuration, b: Configuration): Configuration {
  if (a.number !== b.number) return a.number > b.number ? a : b;
  let joined = a;
  for (const { slot, log } of b.members) if (log !== null) joined = bindLog(joined, slot, log) ?? joined;
  const kept = new Set(joined.members.map((m) => m.log));
  const removed = [...joined.removed];
  for (const log of b.members.map((m) => m.log))
    if (a.number === 0 && log !== null && !kept.has(log)) removed.push({ log, number: 1 });
  return { ...joined, removed: removed.filter((r, i) => removed.findIndex((q) => q.log === r.log) === i) };
}

/** Makes the known logs part of a decided configuration. From then on no slot can be bound to another log. */
export const settleLogs: ConfigurationChange = (from) => (from.number > 0 ? null : { ...from, number: 1 });

export const sameUrls = (a: readonly string[], b: readonly string[]): boolean =>
  JSON.stringify(a.toSorted()) === JSON.stringify(b.toSorted());

/** The lowest slot from `base` on that neither a member nor a removed log has. */
export function freeSlot(from: Configuration, base: number): number {
  const taken = new Set(from.members.map((m) => m.slot));
  for (const { log } of from.removed) taken.add(Math.floor(log / 4_294_967_296));
  for (let slot = base; slot < limits.slots; slot++) if (!taken.has(slot)) return slot;
  throw errUnavailable('no free slot');
}

/** As etcd's MemberAdd. @throws errPeerUrlExist, errMemberExist */
export function adding(member: {
  readonly id: bigint;
  readonly name: string;
  readonly slot: number | null;
  readonly peerURLs: readonly string[];
}): ConfigurationChange {
  return (from) => {
    if (from.members.some((m) => m.peerURLs.some((url) => member.peerURLs.includes(url))))
      throw errPeerUrlExist();
    if (from.members.some((m) => m.id === member.id)) throw errMemberExist();
    const slot = member.slot ?? freeSlot(from, Math.min(...from.members.map((m) => m.slot)));
    if (from.members.some((m) => m.slot === slot)) throw errUnavailable(`slot ${slot} is in use`);
    return next(from, [...from.members, { ...member, slot, log: null, standing: 'added' }]);
  };
}

/** As etcd's MemberRemove. @throws errMemberNotFound, errMemberNotEnoughStarted */
export function removing(id: bigint): ConfigurationChange {
  return (from) => {
    if (!from.members.some((m) => m.id === id)) throw errMemberNotFound();
    const left = from.members.filter((m) => m.id !== id);
    // Members that are evicted or have never started lack the data, and cannot admit themselves.
    if (!left.some((m) => m.standing === 'voting')) throw errMemberNotEnoughStarted();
    return next(from, left);
  };
}

/** Removes the member's log; the member stays listed. @throws errMemberNotFound, errMemberNotEnoughStarted */
export function evicting(id: bigint): ConfigurationChange {
  return (from) => {
    const member = from.members.find((m) => m.id === id);
    if (member === undefined) throw errMemberNotFound();
    if (member.standing === 'evicted') return null;
    // Nobody would be left to admit it again.
    if (voters(from).every((m) => m === member)) throw errMemberNotEnoughStarted();
    return replaceMember(from, { ...member, log: null, standing: 'evicted' });
  };
}

/**
 * As etcd's MemberUpdate.
 * @param hasMoved whether a member has given up its URLs. Two that swap theirs cannot wait for each other
 * @throws errMemberNotFound, errPeerUrlExist
 */
export function updating(
  id: bigint,
  peerURLs: readonly string[],
  hasMoved = (_member: ConfiguredMember): boolean => false,
): ConfigurationChange {
  return (from) => {
    const member = from.members.find((m) => m.id === id);
    if (member === undefined) throw errMemberNotFound();
    if (
      from.members.some(
        (m) => m.id !== id && !hasMoved(m) && m.peerURLs.some((url) => peerURLs.includes(url)),
      )
    )
      throw errPeerUrlExist();
    return sameUrls(member.peerURLs, peerURLs)
      ? null
      : replaceMember(from, { ...member, peerURLs: [...peerURLs].sort() });
  };
}

/** A replica that joins the cluster, or replaces the log of a member. */
export interface Joiner {
  readonly id: bigint;
  readonly name: string;
  /** Null: any free slot. */
  readonly slot: number | null;
  readonly incarnation: number;
  readonly peerURLs: readonly string[];
  /** Logs that the joiner's data directory, or an earlier one of the same replica, has written. */
  readonly earlier: readonly LogId[];
}

/**
 * Whether the cluster has gone on without the joiner's data: the joiner has data, but the configuration lists
 * none of its logs. So it may lack deletions that the others no longer keep. Some time passes between the
 * request and the decision, so each configuration is checked that the change is worked out on.
 */
export const isLeftBehind = (
  from: Configuration,
  known: ConfiguredMember | undefined,
  earlier: readonly LogId[],
): boolean =>
  from.number > 0 &&
  earlier.length > 0 &&
  (known === undefined || known.log === null || !earlier.includes(known.log));

/** The listed member that a joiner is: by name, or, if it is new or has been renamed, by URLs as in etcd. */
export const memberFor = (
  from: Configuration,
  joiner: Pick<Joiner, 'name' | 'peerURLs'>,
): ConfiguredMember | undefined =>
  from.members.find((m) => m.name === joiner.name) ??
  from.members.find((m) => m.peerURLs.length > 0 && sameUrls(m.peerURLs, joiner.peerURLs));

/**
 * Admits a joiner: as a listed member, whose log it replaces, or as a new one.
 * @throws EtcdError if the slot belongs to another member, or the joiner's data is outdated
 */
export function joining(joiner: Joiner): ConfigurationChange {
  return (from) => {
    const known = memberFor(from, joiner);
    // MemberAdd is not told the name, from which the slot may follow. So the slot that it chose is not final.
    if (known !== undefined && known.name !== '' && joiner.slot !== null && known.slot !== joiner.slot) {
      throw errUnavailable(`${joiner.name} has slot ${known.slot} in this cluster, not ${joiner.slot}`);
    }
    const slot = joiner.slot ?? known?.slot ?? freeSlot(from, Math.min(...from.members.map((m) => m.slot)));
    const other = from.members.find((m) => m.slot === slot && m !== known);
    if (other !== undefined) throw errUnavailable(`slot ${slot} belongs to ${other.name}`);
    const log = slot * 4_294_967_296 + joiner.incarnation;
    if (known?.log === log && known.standing === 'voting' && known.name === joiner.name) return null;
    if (isRemoved(from, log))
      throw errUnavailable(`log ${logName(log)} was removed and cannot be used again`);
    if (isLeftBehind(from, known, joiner.earlier))
      throw errUnavailable('the member was evicted or replaced while this replica was away');
    const member: ConfiguredMember = {
      id: known?.id ?? joiner.id,
      name: joiner.name,
      slot,
      log,
      peerURLs: [...joiner.peerURLs].sort(),
      standing: 'voting',
    };
    const joined = next(from, [...from.members.filter((m) => m !== known), member]);
    return withRemoved(joined, joiner.earlier);
  };
}

/** Adds logs that no member writes any more to the removed ones. */
export function withRemoved(configuration: Configuration, logs: readonly LogId[]): Configuration {
  const more = logs.filter(
    (log, i) =>
      memberOf(configuration, log) === undefined && !isRemoved(configuration, log) && logs.indexOf(log) === i,
  );
  return more.length === 0
    ? configuration
    : {
        ...configuration,
        removed: [...configuration.removed, ...more.map((log) => ({ log, number: configuration.number }))],
      };
}

/** Drops the removed logs that are retired. */
export function withoutRetired(
  configuration: Configuration,
  retired: (log: LogId) => boolean,
): Configuration {
  return { ...configuration, removed: configuration.removed.filter((r) => !retired(r.log)) };
}

/** Whether `to` can be the result of one change: each of them concerns one member at most. */
export function isOneStep(from: Configuration, to: Configuration): boolean {
  if (to.number !== from.number + 1) return false;
  const describe = (configuration: Configuration, id: bigint): string =>
    configuration.members
      .filter((member) => member.id === id)
      .map(({ name, slot, standing, peerURLs, log }) =>
        // Until the first decision, each replica has its own view of logs and URLs.
        JSON.stringify(
          from.number === 0
            ? [name, standing]
            : [name, standing, slot, peerURLs, log, log !== null && isRemoved(configuration, log)],
        ),
      )
      .join();
  const ids = new Set([...from.members, ...to.members].map(({ id }) => id));
  return [...ids].filter((id) => describe(from, id) !== describe(to, id)).length <= 1;
}
