/**
 * Finds the initial cluster with etcd's discovery protocol (version 3). The service is any store with etcd's
 * API. Below `/_etcd/registry/TOKEN/`, the administrator puts the number of members in `_config/size`, and
 * each replica puts `NAME=URL,…` in `members/ID`. Those that have registered first are the cluster.
 *
 * A replica never changes or deletes an entry, because others may have computed the cluster's ID from it.
 */
import { limits } from '../../base/limits.ts';
import { parseInitialCluster, type InitialMember } from '../../config/cluster.ts';
import { ConfigError } from '../../config/errors.ts';
import { exposesPeers, withInitialCluster, type Settings } from '../../config/settings.ts';
import type { Clock } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';

export interface DiscoveryEntry {
  readonly key: string;
  readonly value: string;
  readonly createRevision: bigint;
}

/** A request that has failed may be repeated. */
export interface DiscoveryService {
  range(start: string, end: string): Promise<readonly DiscoveryEntry[]>;
  put(key: string, value: string): Promise<void>;
  /** Ends the connection. A later request opens a new one. */
  close(): void;
}

/** What is to be done next. */
type Decision =
  | { readonly type: 'start'; readonly members: readonly InitialMember[] }
  | { readonly type: 'register' }
  | { readonly type: 'wait' | 'failed'; readonly reason: string };

const prefixOf = ({ discoveryToken }: Settings): string => `/_etcd/registry/${discoveryToken}`;
const keyOf = (settings: Settings, id: bigint): string => `${prefixOf(settings)}/members/${id.toString(16)}`;
const textOf = (members: readonly InitialMember[]): string =>
  members.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`)).join(',');
const collide = (a: InitialMember, b: InitialMember): boolean =>
  a.name === b.name || a.peerUrls.some((url) => b.peerUrls.includes(url));

/**
 * Registers this replica, and waits for the others and for the service, for however long. A replica that
 * joins only looks up whom to ask.
 * @param settings their initial cluster is this replica alone
 * @returns the settings with the whole initial cluster
 * @throws ConfigError if this replica cannot be one of its members
 */
export async function withRegisteredCluster(
  settings: Settings,
  service: DiscoveryService,
  clock: Clock,
  log: Logger,
): Promise<Settings> {
  const own = settings.initialCluster[0]!;
  const prefix = prefixOf(settings);
  const failed = (error: unknown): Decision => ({ type: 'failed', reason: (error as Error).message });
  // Endpoints that fail take turns, so the last reason alone would not keep them from being logged for ever.
  const logged = new Set<string>();
  let lastType: Decision['type'] = 'wait';
  try {
    for (;;) {
      // One request, so that size and members are of the same moment. "0" follows "/".
      const read = service.range(`${prefix}/`, `${prefix}0`);
      let next = await read.then((entries) => decide(settings, own, entries), failed);
      if (next.type === 'register') {
        const written = service.put(keyOf(settings, own.id), textOf([own]));
        next = await written.then((): Decision => ({ type: 'register' }), failed);
      }
      if (next.type === 'start') {
        const initialCluster = textOf(next.members);
        log.info('the discovery service has named the members', { initialCluster });
        // The service must not be able to send a replica to other hosts without a proof of membership.
        exposesPeers(
          next.members.flatMap(({ peerUrls }) => peerUrls),
          settings.peerTls,
          settings,
        );
        return withInitialCluster(settings, initialCluster);
      }
      if (next.type !== lastType) logged.clear();
      lastType = next.type;
      if (next.type !== 'register' && !logged.has(next.reason)) {
        log.warn('initial cluster not found at the discovery service yet; retrying', { reason: next.reason });
        logged.add(next.reason);
      }
      await new Promise<void>((resolve) => clock.after(limits.join_retry_ms, resolve));
    }
  } finally {
    service.close();
  }
}

/** @throws ConfigError */
function decide(settings: Settings, own: InitialMember, entries: readonly DiscoveryEntry[]): Decision {
  const registered = registeredMembers(settings, entries);
  if (settings.joining) {
    const others = registered.filter((member) => !collide(member, own));
    if (others.length === 0) return { type: 'wait', reason: 'no other member has registered' };
    return { type: 'start', members: [...others, own] };
  }
  const sizeKey = `${prefixOf(settings)}/_config/size`;
  const sizeText = entries.find(({ key }) => key === sizeKey)?.value.trim();
  if (sizeText === undefined) return { type: 'wait', reason: `${sizeKey} is not set` };
  const size = /^\d+$/.test(sizeText) ? Number(sizeText) : 0;
  if (size < 1 || size > limits.slots)
    throw new ConfigError(`${sizeKey} at the discovery service must be a number from 1 to ${limits.slots}`);

  const members = registered.slice(0, size);
  const same = members.find((member) => collide(member, own));
  const ownKey = keyOf(settings, own.id);
  const ownEntry = entries.find(({ key }) => key === ownKey);
  if (same !== undefined && textOf([same]) !== textOf([own]))
    throw new ConfigError(
      `${textOf([same])} has registered at the discovery service before ${textOf([own])}. ` +
        'Each replica needs its own --name and --initial-advertise-peer-urls',
    );
  if (same === undefined && members.length === size)
    throw new ConfigError(
      `the cluster at the discovery service is full: ${members.map(({ name }) => name).join(', ')}. To add ` +
        'this replica to it, use --initial-cluster-state=existing',
    );
  if (same === undefined && ownEntry !== undefined)
    throw new ConfigError(
      `${ownKey} at the discovery service is left from an earlier attempt with another name. Delete that key`,
    );
  if (same === undefined) return { type: 'register' };
  if (members.length === size) return { type: 'start', members };
  return { type: 'wait', reason: `${members.length} of ${size} members have registered` };
}

/**
 * In the order of their registration. Entries that are malformed, or repeat a name or a URL, do not count:
 * two replicas may register with the same name at once, and the later one then gives up.
 */
function registeredMembers(settings: Settings, entries: readonly DiscoveryEntry[]): InitialMember[] {
  const members: InitialMember[] = [];
  for (const { key, value } of entries.toSorted((a, b) => Number(a.createRevision - b.createRevision))) {
    if (!key.startsWith(`${prefixOf(settings)}/members/`)) continue;
    const member = parseMember(value, settings.discoveryToken);
    if (member !== null && !members.some((earlier) => collide(earlier, member))) members.push(member);
  }
  return members;
}

function parseMember(value: string, token: string): InitialMember | null {
  try {
    const members = parseInitialCluster(value, token);
    return members.length === 1 ? members[0]! : null;
  } catch (error) {
    if (error instanceof ConfigError) return null;
    throw error;
  }
}
