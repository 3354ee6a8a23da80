/** `edgestore status`: the state of replicas, side by side. Each replica reports only about itself. */
import { parseArgs } from 'node:util';
import type { StatusResponse } from '../api/generated/etcdserverpb/rpc.ts';
import { printable } from '../base/printable.ts';
import { ConfigError } from '../config/errors.ts';
import type { GroupStatus, SplitStatus } from '../group/status.ts';
import { alarmParagraphs } from './alarm-text.ts';
import { fetchPage, fetchStatus, type ClientCredentials, type Endpoint } from './client.ts';
import { maxLagSeconds, parseFigures, type ReplicaFigures } from './figures.ts';
import { helpFlag, helpOf, outputFlag, usage } from './flags.ts';
import { groupLines, isLearner } from './group-text.ts';
import { lagHeading, lagTable } from './lag.ts';
import { splitTable } from './splits.ts';
import { bytesText, textTable } from './table.ts';
import { credentialsFrom, endpointsFlags, endpointsFrom, parseSeconds } from './target.ts';

const flags = {
  ...endpointsFlags,
  ...outputFlag,
  timeout: { type: 'string', value: 'SECONDS', default: '5', help: 'Time that each replica has to respond.' },
  ...helpFlag,
} as const;

export const statusUsage = usage(
  'edgestore status [flags]',
  [
    'Shows the state of each replica, the kind and the voters of each group, and the lag of each pair.',
    `  REVISION  only the members of a group count their revisions alike
  PEERS     connected peers / all peers
  LAG S     age in seconds of the oldest write made there that some peer does not hold on disk yet`,
    'In the table of pairs, "x" marks replicas that are not connected.',
    `
      Below the tables follow the alarms with their remedies, the details of each problem, the periods in which
      a member of a merging group was its primary without a majority, and data directories that the cluster no longer
      accepts.`,
    'The exit code is 1 if a replica cannot be reached or is not ready.',
  ],
  flags,
);

/** As printed by -o json. */
interface EndpointStatus extends Partial<ReplicaFigures> {
  readonly endpoint: string;
  /** Why the replica could not be reached; all other fields are then missing. */
  readonly error?: string;
  /** Why the replica is not ready; missing if it is. */
  readonly notReady?: string;
  readonly peersConnected?: number;
  readonly peers?: number;
  readonly lagSeconds?: number;
  /** Age of the oldest write of a peer that the replica does not have on disk. */
  readonly behindSeconds?: number;
  /** What it waits for after a partition; missing if nothing. */
  readonly reconnecting?: readonly string[];
  readonly group?: GroupStatus | null;
  readonly splits?: readonly SplitStatus[];
  readonly problems?: readonly string[];
  readonly quarantined?: readonly QuarantinedStatus[];
}

/** A data directory that the cluster no longer accepts. */
interface QuarantinedStatus {
  readonly path: string;
  readonly bytes: number;
  readonly since: string;
  readonly salvaged: boolean;
}

/** A replica that is further behind than this is marked. */
const BEHIND_S = 5;

const figuresOf = ({ header, version, dbSize }: StatusResponse): Partial<ReplicaFigures> => ({
  memberId: (header?.member_id ?? 0n).toString(16),
  clusterId: (header?.cluster_id ?? 0n).toString(16),
  etcdVersion: version,
  revision: Number(header?.revision ?? 0n),
  dbSizeBytes: Number(dbSize),
});

async function fetchEndpointStatus(
  endpoint: Endpoint,
  credentials: ClientCredentials,
  timeoutMs: number,
): Promise<EndpointStatus> {
  try {
    const [status, ready, metrics, admin] = await Promise.all([
      fetchStatus(endpoint, credentials, timeoutMs).catch((error: Error) => error),
      fetchPage(endpoint, credentials, '/readyz?verbose', timeoutMs),
      fetchPage(endpoint, credentials, '/metrics', timeoutMs),
      fetchPage(endpoint, credentials, '/admin/status', timeoutMs),
    ]);
    const notReady = /^\[-\](.*)$/m.exec(ready.body)?.[1];
    // A replica that is catching up or drained refuses gRPC calls, but serves its pages.
    if (status instanceof Error && (ready.status !== 503 || notReady === undefined)) throw status;
    const {
      behindSeconds,
      reconnecting = [],
      group,
      splits = [],
      problems,
      quarantined,
    } = (admin.status === 200 ? JSON.parse(admin.body) : {}) as Pick<
      EndpointStatus,
      'behindSeconds' | 'reconnecting' | 'group' | 'splits' | 'problems' | 'quarantined'
    >;
    const figures = parseFigures(metrics.status === 200 ? metrics.body : '');
    return {
      endpoint: endpoint.address,
      ...figures,
      ...(status instanceof Error ? {} : figuresOf(status)),
      ...(ready.status === 200 ? {} : { notReady: notReady ?? `HTTP ${ready.status}` }),
      peersConnected: figures.links.filter(({ connected }) => connected).length,
      peers: figures.links.length,
      lagSeconds: maxLagSeconds(figures),
      ...(behindSeconds === undefined ? {} : { behindSeconds }),
      ...(reconnecting.length === 0 ? {} : { reconnecting }),
      ...(group ? { group } : {}),
      ...(splits.length === 0 ? {} : { splits }),
      ...(problems === undefined ? {} : { problems }),
      ...(quarantined === undefined ? {} : { quarantined }),
    };
  } catch (error) {
    return { endpoint: endpoint.address, error: error instanceof Error ? error.message : String(error) };
  }
}

const HEADER = [
  'ENDPOINT',
  'NAME',
  'SLOT',
  'MEMBER ID',
  'VERSION',
  'REVISION',
  'DB SIZE',
  'PEERS',
  'LAG S',
  'STATE',
];

const groupState = (name: string, group: GroupStatus): string[] => [
  `${group.role} in group ${group.name}`,
  ...(isLearner(name, group) ? ['learner'] : []),
  ...(group.hasMajority === false ? [`without a ${group.kind === 'quorum' ? 'quorum' : 'majority'}`] : []),
];

function tableRow(replica: EndpointStatus): string[] {
  const { endpoint, name = '', slot, memberId = '', version = '', revision, alarms = [] } = replica;
  if (replica.error !== undefined)
    return [endpoint, ...HEADER.slice(2).map(() => ''), `unreachable: ${replica.error}`];
  const ready = replica.notReady === undefined ? 'ready' : `not ready: ${replica.notReady}`;
  return [
    endpoint,
    name,
    slot === undefined ? '' : String(slot),
    memberId,
    version,
    String(revision ?? ''),
    bytesText(replica.dbSizeBytes ?? 0),
    `${replica.peersConnected}/${replica.peers}`,
    (replica.lagSeconds ?? 0).toFixed(1),
    [
      ready,
      ...(replica.group ? groupState(name, replica.group) : []),
      ...((replica.behindSeconds ?? 0) > BEHIND_S
        ? [`${Math.round(replica.behindSeconds!)} s behind its peers`]
        : []),
      ...(replica.reconnecting === undefined ? [] : ['reconnecting']),
      ...alarms.map((alarm) => `alarm ${alarm}`),
    ].join(', '),
  ];
}

function statusText(replicas: readonly EndpointStatus[]): string {
  const parts = [textTable(HEADER, replicas.map(tableRow))];
  const groups = groupLines(replicas.map(({ name, endpoint, group }) => ({ name: name ?? endpoint, group })));
  if (groups.length > 0) parts.push(groups.join('\n'));
  if (replicas.some(({ links = [] }) => links.length > 0))
    parts.push(
      lagHeading,
      lagTable(replicas.map(({ name, endpoint, links }) => ({ name: name ?? endpoint, links }))),
    );
  parts.push(
    ...alarmParagraphs(
      replicas.map(({ name, endpoint, alarms = [] }) => ({ name: name ?? endpoint, alarms })),
    ),
  );
  const problems = replicas.flatMap(({ name, endpoint, problems: own = [] }) =>
    own.map((problem) => `${name ?? endpoint}: ${problem}`),
  );
  if (problems.length > 0) parts.push(problems.map(printable).join('\n'));
  const splits = splitTable(replicas.flatMap((replica) => replica.splits ?? []));
  if (splits.rows.length > 0)
    parts.push(
      'Primaries without a majority (docs/runbooks/GroupSplit.md)',
      textTable(
        splits.heads.map((head) => head.toUpperCase()),
        splits.rows,
      ),
    );
  const rows = replicas.flatMap(({ name, endpoint, quarantined = [] }) =>
    quarantined.map(({ path, bytes, since, salvaged }) => [
      name ?? endpoint,
      path,
      bytesText(bytes),
      since,
      salvaged ? 'yes' : 'no',
    ]),
  );
  if (rows.length > 0)
    parts.push(
      'Quarantined data directories',
      textTable(['NAME', 'PATH', 'SIZE', 'SINCE', 'SALVAGED'], rows),
    );
  return parts.join('\n\n');
}

/** @returns the exit code @throws ConfigError */
export async function status(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  print: (text: string) => void,
): Promise<number> {
  const { values } = parseArgs({ args: [...args], options: flags });
  if (values.help) {
    print(helpOf(statusUsage));
    return 0;
  }
  if (values.output !== 'table' && values.output !== 'json')
    throw new ConfigError(`-o must be table or json, not ${values.output}`);
  const timeoutMs = parseSeconds('timeout', values.timeout);
  const credentials = credentialsFrom(values, environment);
  const replicas = await Promise.all(
    endpointsFrom(values, environment, credentials).map((endpoint) =>
      fetchEndpointStatus(endpoint, credentials, timeoutMs),
    ),
  );
  print(values.output === 'json' ? JSON.stringify(replicas, null, 2) : statusText(replicas));
  return replicas.every(({ error, notReady }) => error === undefined && notReady === undefined) ? 0 : 1;
}
