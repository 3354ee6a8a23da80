/**
 * Asks the members of a cluster to admit this replica.
 *
 * The incarnation in the request is on disk before the request is sent, as an empty file
 * `asked-<incarnation>`. If the replica dies between the response and its first journal entry, it asks again
 * with the same incarnation and finds itself admitted. With a new incarnation for each attempt, the cluster
 * would bind its slot to a log that no disk writes, and still count it in every majority.
 */
import { join } from 'node:path';
import { limits } from '../../base/limits.ts';
import { slotByName } from '../../config/cluster.ts';
import { ConfigError } from '../../config/errors.ts';
import type { Settings } from '../../config/settings.ts';
import type { SeedAddress } from '../../replication/gossip/discovery.ts';
import type { Hello } from '../../replication/gossip/hello.ts';
import { askToJoin } from '../../replication/gossip/join.ts';
import type { Host } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import {
  decodeJoinResponse,
  encodeJoinRequest,
  type JoinResponse,
} from '../../replication/membership/codec.ts';
import {
  freeSlot,
  memberFor,
  sameUrls,
  type Configuration,
  type ConfiguredMember,
} from '../../replication/membership/configuration.ts';
import { TOKEN_DIFFERS } from '../../replication/membership/join-requests.ts';
import { incarnationOf, slotOf } from '../../replication/types.ts';
import type { Store } from '../../store/store.ts';
import { createMarker } from './marker-file.ts';

type Net = Pick<Host, 'net' | 'clock'>;

/** How many members are asked at the same time. */
const REQUESTS_MAX = 64;

const ONLY_FOUNDERS =
  'the store exists, but only founders of a new one answer now. If all of its disks are lost, ' +
  'restart this replica';

const MARKER = /^asked-([0-9a-f]{8})$/;

export const isJoinMarker = (name: string): boolean => MARKER.test(name);

const markers = async ({ disk }: Host, dataDir: string): Promise<string[]> =>
  (await disk.list(dataDir)).filter(isJoinMarker).sort();

export const hasAskedToJoin = async (host: Host, dataDir: string): Promise<boolean> =>
  (await markers(host, dataDir)).length > 0;

/** The incarnation to ask with. It is durable when the promise resolves. */
async function requestedIncarnation(host: Host, dataDir: string): Promise<number> {
  const [marker] = await markers(host, dataDir);
  if (marker !== undefined) return Number.parseInt(MARKER.exec(marker)![1]!, 16);
  const incarnation = host.random.uint32();
  await createMarker(host.disk, dataDir, `asked-${incarnation.toString(16).padStart(8, '0')}`);
  return incarnation;
}

/** Removes the markers: the journal has the incarnation now, or the cluster has removed it. */
export async function forgetRequestedIncarnation(host: Host, dataDir: string): Promise<void> {
  const names = await markers(host, dataDir);
  for (const name of names) await host.disk.remove(join(dataDir, name));
  if (names.length > 0) await host.disk.syncDir(dataDir);
}

/**
 * Asks until a member admits this replica, or confirms that the cluster is still being bootstrapped.
 * `response` is null if no member can be reached and the settings allow the replica to begin a new cluster.
 * @param addresses where members may be found, looked up again for each attempt
 * @throws ConfigError if the cluster rejects the replica
 */
export async function joinCluster(
  settings: Settings,
  host: Host,
  log: Logger,
  addresses: () => Promise<readonly SeedAddress[]>,
): Promise<{ response: JoinResponse | null; incarnation: number }> {
  let loggedReason = '';
  let incarnation = await requestedIncarnation(host, settings.dataDir);
  // Once a member has shown a decided configuration, this replica must not become a founder, even if the
  // answer never comes: together with other empty replicas it would found a second store.
  let isFounded = false;
  let slot = firstSlot(settings);
  const onHello = ({ clusterId, configNumber }: Hello): void => {
    isFounded ||= configNumber > 0 && clusterId === settings.clusterId.toString(16);
  };
  for (;;) {
    const request = encodeJoinRequest({
      token: settings.initialClusterToken,
      clusterId: settings.joining ? '' : settings.clusterId.toString(16),
      id: settings.memberId,
      name: settings.name,
      slot,
      incarnation,
      peerURLs: settings.advertisePeerUrls,
      earlier: [],
    });
    const responses = await Promise.all(
      (await addresses()).slice(0, REQUESTS_MAX).map((address) => send(host, address, request, onHello)),
    );
    const answers = responses.filter((r): r is JoinResponse => !(r instanceof Error));
    // A member that has joined without the cluster token does not know it, so the other members decide.
    const informed = answers.filter(({ reason }) => reason !== TOKEN_DIFFERS);
    const withResult = (result: JoinResponse['result']): JoinResponse | undefined =>
      (informed.length > 0 ? informed : answers).find((answer) => answer.result === result);
    const possible = withResult('joined') === undefined ? possibleSlot(settings, slot, informed) : slot;
    if (possible !== slot) {
      slot = possible;
      // Not at once: members whose configurations differ could send it back and forth.
      await new Promise<void>((resolve) => host.clock.after(limits.join_retry_ms, resolve));
      continue;
    }
    const refused = withResult('refused');
    if (refused !== undefined) throw new ConfigError(`the cluster rejected this replica: ${refused.reason}`);
    const accepted = withResult('joined') ?? (isFounded ? undefined : withResult('bootstrap'));
    if (accepted !== undefined) return { response: accepted, incarnation };
    // The replica was admitted, but the response was lost, and the member has been evicted since.
    if (withResult('outdated') !== undefined) {
      await forgetRequestedIncarnation(host, settings.dataDir);
      incarnation = await requestedIncarnation(host, settings.dataDir);
    }
    const retry = withResult('retry') ?? withResult('outdated');
    if (retry === undefined && !settings.joining && !isFounded) return { response: null, incarnation };
    const errors = responses.flatMap((r) => (r instanceof Error ? r.message : [])).join('; ');
    const noMember = answers.length > 0 ? ONLY_FOUNDERS : 'no addresses of members are known';
    const reason = retry?.reason ?? (errors || noMember);
    if (reason !== loggedReason) log.warn('not admitted to the cluster yet; retrying', { reason });
    loggedReason = reason;
    await new Promise<void>((resolve) => host.clock.after(limits.join_retry_ms, resolve));
  }
}

/** The slot to ask for at first; null: any. Unless the slot is given, the number in a name is only a wish. */
function firstSlot({ slotGiven, slot, joining, name, slotBase }: Settings): number | null {
  if (slotGiven) return slot;
  if (!joining) return null;
  return slot === slotByName(name, slotBase) ? slot : slotBase > 0 ? slotBase : null;
}

/** The slot to ask for next: that of this member, or a free one if another member has the one wished for. */
function possibleSlot(
  { slotGiven, name, advertisePeerUrls: peerURLs, slotBase }: Settings,
  wished: number | null,
  answers: readonly JoinResponse[],
): number | null {
  const [newest] = answers
    .flatMap(({ configuration }) => configuration ?? [])
    .sort((a, b) => b.number - a.number);
  if (slotGiven || wished === null || newest === undefined) return wished;
  const own = memberFor(newest, { name, peerURLs });
  // With other URLs and another slot, it is a namesake at another site, and the cluster refuses this replica.
  if (own !== undefined && own.name !== '') return sameUrls(own.peerURLs, peerURLs) ? own.slot : wished;
  return newest.members.some((m) => m !== own && m.slot === wished)
    ? slotAfter(newest, own, slotBase)
    : wished;
}

/** `member add` has reserved a slot, but did not know the range of the member's site. */
const slotAfter = (from: Configuration, added: ConfiguredMember | undefined, slotBase: number): number =>
  added !== undefined && slotBase === 0 ? added.slot : freeSlot(from, slotBase);

/** Asks a member to admit the log that this running replica writes now. */
export function requestAdmission(
  host: Net,
  address: SeedAddress,
  token: string,
  { membership, self, replica }: Store,
): Promise<JoinResponse | Error> {
  const earlier = [...replica.logs.docs.keys()].filter(
    (log) => slotOf(log) === self.slot && log !== replica.log && !replica.logs.retired.has(log),
  );
  const request = encodeJoinRequest({
    token,
    clusterId: membership.clusterId,
    id: self.id,
    name: self.name,
    slot: self.slot,
    incarnation: incarnationOf(replica.log),
    peerURLs: self.peerURLs,
    earlier,
  });
  return send(host, address, request);
}

async function send(
  { net, clock }: Net,
  { url, address }: SeedAddress,
  request: Uint8Array,
  onHello?: (hello: Hello) => void,
): Promise<JoinResponse | Error> {
  try {
    return decodeJoinResponse(await askToJoin(net, clock, url, request, address ?? undefined, onHello));
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}
