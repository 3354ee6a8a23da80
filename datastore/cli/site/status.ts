/** `edgestore site status`: whether the cluster would go on, with all data, if one machine died now. */
import { join } from 'node:path';
import { printable } from '../../base/printable.ts';
import type { GroupRole, GroupStatus } from '../../group/status.ts';
import { alarmParagraphs } from '../alarm-text.ts';
import { fetchPage } from '../client.ts';
import { textTable } from '../table.ts';
import { requestAdmin, type AdminTarget } from '../target.ts';
import { probeControlPlane, TIMEOUT_MS, type ControlPlane } from './control-plane.ts';
import { DAY_MS, RENEW_DAYS_LEFT, STORE_PKI, certificatesOf, readCertificate } from './keys.ts';
import { PORTS, type SiteMember, type SiteSettings } from './settings.ts';

/** Some writes are always on their way. */
const MAX_LAG_S = 2;
/** The daily renewal has failed if it is this late. */
const RENEWAL_LATE_DAYS = 7;
/** A replica with one of these refuses writes, but its apiserver may still report that it is ready. */
const READ_ONLY_ALARMS = ['NOSPACE', 'CORRUPT'];
const SERVING_ROLES: readonly (GroupRole | null)[] = ['primary', 'follower', 'relaying'];
const UNSAFE = 'It is not safe to lose a machine now.';

/** The part of GET /admin/status that is used here. */
export interface LocalReplica {
  readonly serving: boolean;
  readonly why: string | null;
  readonly behindSeconds: number;
  /** Absent in release 0.3.0. */
  readonly writeAcks?: number;
  /** Absent up to release 0.5.0. */
  readonly reconnecting?: readonly string[];
  readonly group?: GroupStatus | null;
  readonly alarms: readonly string[];
  readonly problems: readonly string[];
  readonly peers: readonly { name: string; lagSeconds: number }[];
  readonly configuration: {
    readonly members: readonly { name: string; slot: number; connected: boolean; peerURLs: string[] }[];
  };
}

export function localTarget(root: string): AdminTarget {
  const pem = join(root, STORE_PKI, 'client.pem');
  const credentials = { caFile: join(root, STORE_PKI, 'ca.crt'), certFile: pem, keyFile: pem };
  const endpoint = { address: `127.0.0.1:${PORTS.client}`, tls: true };
  return { endpoint, credentials, tokenFile: '', timeoutMs: TIMEOUT_MS };
}

export const fetchLocalReplica = (root: string): Promise<LocalReplica> =>
  requestAdmin(localTarget(root), 'GET', '/admin/status');

/** Tests replace these. */
const network = { fetchLocalReplica, fetchPage };

export const membersOf = ({ configuration }: LocalReplica): (SiteMember & { connected: boolean })[] =>
  configuration.members.map(({ name, slot, connected, peerURLs: [url = ''] }) => ({
    name,
    slot,
    connected,
    address: URL.parse(url)?.hostname ?? '',
  }));

/** Why a quorum group would stop without the machine `name`; null if it would go on. */
function reasonOfQuorum(
  name: string,
  { primary, members, voters = [], witness }: GroupStatus,
): string | null {
  if (primary === null) return 'the group has no primary';
  const present = members.filter(({ inReach }) => inReach);
  // The group is doing without it already.
  if (name !== primary && !present.some((member) => member.name === name)) return null;
  const remaining = present.filter(
    (member) => member.name !== name && voters.includes(member.name) && SERVING_ROLES.includes(member.role),
  );
  if (2 * remaining.length > voters.length) return null;
  if (witness === undefined || remaining.length === 0) return 'the others would have no quorum';
  return witness.problem === null ? null : 'the witness cannot take its place';
}

/**
 * Why the machine `name` must not die, as seen from `self`; null if it may.
 * @param failing the programs that are not ready, by machine
 */
export function reasonToKeep(
  name: string,
  self: string,
  replica: LocalReplica,
  failing: ReadonlyMap<string, readonly string[]>,
): string | null {
  const connected = membersOf(replica)
    .filter((member) => member.connected)
    .map((member) => member.name);
  const { group } = replica;
  // Cells that were given --group by hand may have members outside of it.
  const isOneQuorum =
    group?.kind === 'quorum' && group.members.length >= replica.configuration.members.length;
  if (!isOneQuorum && !connected.includes(name)) return 'it may have writes that are not here';
  const isWritable = replica.serving && !replica.alarms.some((alarm) => READ_ONLY_ALARMS.includes(alarm));
  const survivors = connected.filter(
    (other) => other !== name && failing.get(other)?.length === 0 && (other !== self || isWritable),
  );
  if (survivors.length === 0) return 'no other machine is ready';
  const { writeAcks = 1 } = replica;
  if (connected.filter((other) => other !== name).length < writeAcks)
    return `writes need ${writeAcks} replicas (--write-acks)`;
  // Lag does not matter there, because a quorum has every acknowledged write.
  if (isOneQuorum) return reasonOfQuorum(name, group);
  const lagsOf = (names: readonly string[]): number[] =>
    replica.peers.filter((peer) => names.includes(peer.name)).map((peer) => peer.lagSeconds);
  // A stalled link brings no news of the peer's writes. Only the missing acknowledgements show it.
  const lagSeconds =
    name === self ? Math.min(...lagsOf(survivors)) : Math.max(replica.behindSeconds, ...lagsOf([name]));
  return lagSeconds > MAX_LAG_S ? `replication is ${Math.round(lagSeconds)} s behind` : null;
}

/** Those that the replica does not name itself. */
function problemsOfGroup(site: SiteSettings, { group, problems }: LocalReplica): string[] {
  if (group?.kind !== 'quorum') return ['The machines have not formed a quorum group yet.'];
  const { witness, members } = group;
  if (witness !== undefined) {
    const { problem } = witness;
    return problem === null || problems.some((one) => one.includes(problem)) ? [] : [`Witness: ${problem}`];
  }
  if (site.witness !== undefined) return ['The replica does not use the witness yet. Restart the replica.'];
  return members.length < 3
    ? [
        'A group needs three machines ("edgestore site invite"), or two and a witness ("edgestore site apply --witness").',
      ]
    : [];
}

/** Asks the local replica, and the control planes of the machines that it is connected to. */
async function survey(
  root: string,
  site: SiteSettings,
  { fetchLocalReplica, fetchPage }: typeof network,
): Promise<{ replica: LocalReplica; planes: Map<string, ControlPlane>; problems: string[] }> {
  const connected = membersOf(await fetchLocalReplica(root)).filter((member) => member.connected);
  const planes = await Promise.all(
    connected.map(
      async (member) => [member.name, await probeControlPlane(root, site, member, fetchPage)] as const,
    ),
  );
  // Again, because the probes take seconds if a link has just failed.
  const replica = await fetchLocalReplica(root);
  const problems = [...replica.alarms.map((alarm) => `Alarm: ${alarm}`), ...replica.problems];
  if (site.group !== undefined) problems.push(...problemsOfGroup(site, replica));
  problems.push(...planes.flatMap(([, { nodeProblem }]) => nodeProblem ?? []));
  // Unlike /admin/status, this page also has etcd's alarms of the other members.
  const { endpoint, credentials } = localTarget(root);
  const { body } = await fetchPage(endpoint, credentials, '/health', TIMEOUT_MS);
  const alarm = /ALARM (\w+)/.exec(body)?.[1];
  if (alarm !== undefined && !replica.alarms.includes(alarm))
    problems.push(`Alarm at another machine: ${alarm}. "etcdctl alarm list" names the member.`);
  // K3s starts one pod, which its toleration keeps on a dead machine for minutes, or for a day in a cell.
  const dnsNodes = new Set(planes.flatMap(([, plane]) => plane.dnsNodes));
  if (dnsNodes.size === 1 && connected.length > 1)
    problems.push(
      `DNS runs only on the node ${[...dnsNodes].join()}. Run "k3s kubectl scale deployment coredns ` +
        `-n kube-system --replicas ${connected.length}".`,
    );
  return { replica, planes: new Map(planes), problems };
}

/** The names of the connected sites whose StatefulSet controller answers. */
export async function statefulSetSites(root: string, site: SiteSettings): Promise<string[]> {
  const { planes } = await survey(root, site, network);
  return [...planes].filter(([, plane]) => plane.runsStatefulSets).map(([name]) => name);
}

/** The alarm `needsPerson` and its sentence. They do not change which machine may die. */
const isAboutObjects = (problem: string): boolean =>
  problem === 'Alarm: needsPerson' || problem.startsWith('after a reconnection, ');

/** @returns whether exactly one machine runs the controller */
function printStatefulSets(
  site: SiteSettings,
  planes: ReadonlyMap<string, ControlPlane>,
  print: (text: string) => void,
): boolean {
  if (site.statefulSets && planes.get(site.name)?.runsStatefulSets !== true) {
    print(
      `Warning: The StatefulSet controller is on this machine, but does not answer on port ` +
        `${PORTS.statefulSets}. Run "edgestore site apply"` +
        (site.layout === 'systemd' ? ' and "systemctl restart kube-statefulset-controller".' : '.'),
    );
    return false;
  }
  const names = [...planes].filter(([, plane]) => plane.runsStatefulSets).map(([name]) => name);
  const found =
    names.length === 0
      ? `No StatefulSet controller answers on port ${PORTS.statefulSets} of a connected machine`
      : `The StatefulSet controller runs on ${printable(names.join(' and '))}`;
  print(
    names.length === 1
      ? `${found}. StatefulSets wait while that machine is down.`
      : `Warning: ${found}. It must run at exactly one site: see docs/operations/sites.md#status`,
  );
  return names.length === 1;
}

/** @returns the exit code */
export async function siteStatus(
  root: string,
  site: SiteSettings,
  print: (text: string) => void,
  requests = network,
): Promise<number> {
  const expiries = certificatesOf(site).map(
    ({ path }) => readCertificate(join(root, path))?.validToDate.getTime() ?? 0,
  );
  const days = Math.max(0, Math.floor((Math.min(...expiries) - Date.now()) / DAY_MS));
  const isLate = days < RENEW_DAYS_LEFT - RENEWAL_LATE_DAYS;
  print(`The certificates of ${site.name} are valid for ${days} days.`);
  if (isLate) print('Their renewal is overdue: run "edgestore site renew", and check edgestore-renew.timer.');

  const found = await survey(root, site, requests).catch((error: Error) => error);
  if (found instanceof Error) {
    const log =
      site.layout === 'static-pods'
        ? '/var/log/pods/kube-system_edgestore-*, and "journalctl -u kubelet"'
        : '"journalctl -u edgestore-replica"';
    print(`\nThe replica of ${site.name} does not answer (${printable(found.message)}).`);
    print(`Look at ${log}.`);
    print('It may be starting, or waiting for the data of another site.');
    print('The other machines were not checked: run this command there.');
    print(UNSAFE);
    return 1;
  }
  const { replica, planes, problems } = found;
  const failing = new Map([...planes].map(([name, plane]) => [name, plane.failing]));
  const members = membersOf(replica);
  const reasons = members.map(({ name }) => reasonToKeep(name, site.name, replica, failing));
  const rows = members.map(({ name, address, connected }, i) => {
    const programs = failing.get(name);
    return [
      name,
      address,
      name === site.name ? (replica.why ?? 'serving') : connected ? 'connected' : 'disconnected',
      programs === undefined ? 'unknown' : programs.length === 0 ? 'ready' : `no ${programs.join(', ')}`,
      reasons[i] === null ? 'yes' : `no: ${reasons[i]}`,
    ];
  });
  print(`\n${textTable(['NAME', 'ADDRESS', 'REPLICA', 'CONTROL PLANE', 'MAY DIE'], rows)}\n`);
  if (replica.group) {
    const { name, primary, witness } = replica.group;
    print(printable(`The group ${name} has ${primary === null ? 'no primary' : `the primary ${primary}`}.`));
    if (witness !== undefined) print(printable(`Its witness is ${witness.description}.`));
  }
  for (const problem of problems) print(printable(problem));
  for (const text of alarmParagraphs([{ name: site.name, alarms: replica.alarms }])) print(text);
  if (replica.reconnecting?.length)
    print(printable(`Reconnecting: this site waits for ${replica.reconnecting.join(', and for ')}.`));
  const isSafe =
    members.length > 1 && reasons.every((reason) => reason === null) && problems.every(isAboutObjects);
  print(isSafe ? 'Any one machine may die now.' : UNSAFE);
  if (isSafe)
    print('Not checked: your workloads, and warnings that other machines show only in their own status.');
  const hasOneController =
    site.group !== undefined || site.layout === 'k3s' || printStatefulSets(site, planes, print);
  return isSafe && problems.length === 0 && hasOneController && !isLate ? 0 : 1;
}
