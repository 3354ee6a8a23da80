/**
 * `edgestore dev`: a cluster on this machine, for trying EdgeStore. Each replica is a process of its own, as
 * in production, so that one can be killed while the others keep running.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join, relative, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { printable } from '../base/printable.ts';
import { ConfigError } from '../config/errors.ts';
import type { PlugMessage } from '../host/plug.ts';
import { helpFlag, helpOf, usage } from './flags.ts';
import { interruption } from './interruption.ts';
import { localTarget, MergeDemo } from './ui/demo.ts';
import { servePage, type PageServer } from './ui/server.ts';
import { storeOverview } from './ui/store.ts';

const LOOPBACK = '127.0.0.1';
/** The client port and the peer port of each replica. */
type Ports = readonly (readonly [client: number, peer: number])[];
const DEFAULT_PORTS: Ports = [
  [2379, 2380],
  [22379, 22380],
  [32379, 32380],
  [42379, 42380],
  [52379, 52380],
];
/** A replica logs this line when it serves clients. */
const READY_LINE = 'ready to serve client requests';
/** Generous, for slow and busy machines. A replica that cannot start exits, which is noticed at once. */
const START_TIMEOUT_MS = 120_000;
/** Longer than a replica needs to shut down in order. */
const STOP_TIMEOUT_MS = 15_000;

const flags = {
  replicas: { type: 'string', value: 'N', default: '3', help: 'Number of replicas, 1 to 5.' },
  'data-dir': {
    type: 'string',
    value: 'DIRECTORY',
    default: '.data/dev',
    help: 'Directory for data and logs. The next start uses the data again.',
  },
  group: {
    type: 'string',
    value: 'NAME',
    help: 'Make the replicas a group, which clients can use as one etcd.',
  },
  'without-quorum': {
    type: 'string',
    value: 'stop|continue',
    help: 'With --group: stop makes it a quorum group, and continue a merging group. Default: stop.',
  },
  ...helpFlag,
} as const;

export const devUsage = usage(
  'edgestore dev [flags]',
  [
    `
      Runs a cluster on this machine until Ctrl-C. Clients connect to ${LOOPBACK}, ports 2379, 22379, 32379
      and so on; other ports are chosen if these are in use. It also serves the page of "edgestore ui".
      Except for a quorum group, that page has buttons that disconnect a replica and provoke a merge.`,
  ],
  flags,
);

export interface DevReplica {
  readonly name: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

/** Resolves with the port, or undefined if it is in use. 0 stands for any free port. */
function findPort(port: number): Promise<number | undefined> {
  return new Promise((done) => {
    const server = createServer();
    server.once('error', () => done(undefined));
    server.listen(port, LOOPBACK, () => {
      const { port: found } = server.address() as AddressInfo;
      server.close(() => done(found));
    });
  });
}

/** The preferred port if it is free, otherwise another one. */
export async function choosePort(preferred: number, taken: ReadonlySet<number>): Promise<number> {
  for (const port of [preferred, 0, 0, 0, 0]) {
    const free = await findPort(port);
    if (free !== undefined && !taken.has(free)) return free;
  }
  throw new ConfigError('no free port');
}

/**
 * The replicas of the last start, whose peer addresses are part of the cluster's configuration, or new ones
 * on the preferred ports.
 */
export async function planReplicas(directory: string, preferred: Ports): Promise<DevReplica[]> {
  const file = join(directory, 'cluster.json');
  let known: DevReplica[] = [];
  try {
    known = JSON.parse(readFileSync(file, 'utf8')) as DevReplica[];
  } catch {
    // The first start.
  }
  if (known.length > 0 && known.length !== preferred.length) {
    throw new ConfigError(
      `${directory} has the data of ${known.length} replicas: use --replicas ${known.length}, choose ` +
        'another --data-dir, or delete the directory',
    );
  }
  const taken = new Set<number>();
  const replicas: DevReplica[] = [];
  for (const [i, [client, peer]] of preferred.entries()) {
    const clientPort = await choosePort(known[i]?.clientPort ?? client, taken);
    taken.add(clientPort);
    const knownPeerPort = known[i]?.peerPort;
    const peerPort = await choosePort(knownPeerPort ?? peer, taken);
    if (knownPeerPort !== undefined && knownPeerPort !== peerPort)
      throw new ConfigError(
        `port ${knownPeerPort} is in use, and the cluster in ${directory} needs it as a peer port. Is that ` +
          'cluster running already? For a second one, choose another --data-dir',
      );
    taken.add(peerPort);
    replicas.push({ name: `n${i + 1}`, clientPort, peerPort });
  }
  mkdirSync(directory, { recursive: true });
  writeFileSync(file, `${JSON.stringify(replicas, null, 2)}\n`);
  return replicas;
}

interface RunningProcess {
  readonly child: ChildProcess;
  /** Path of its log. */
  readonly log: string;
}

/** @param program path of main.ts */
function startProcess(
  program: string,
  replica: DevReplica,
  all: readonly DevReplica[],
  directory: string,
  groupFlags: readonly string[],
): RunningProcess {
  const clientUrl = `http://${LOOPBACK}:${replica.clientPort}`;
  const peerUrl = ({ peerPort }: DevReplica): string => `http://${LOOPBACK}:${peerPort}`;
  const log = join(directory, `${replica.name}.log`);
  const file = openSync(log, 'w');
  const child = spawn(
    process.execPath,
    [
      // The replicas need the flags of bin/edgestore, too, but not others such as --inspect.
      ...process.execArgv.filter((arg) => /^--(max-semi-space-size=|require=|disable-sigusr1$)/.test(arg)),
      program,
      'serve',
      `--name=${replica.name}`,
      `--data-dir=${join(directory, replica.name)}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-peer-urls=${peerUrl(replica)}`,
      `--initial-advertise-peer-urls=${peerUrl(replica)}`,
      `--initial-cluster=${all.map((other) => `${other.name}=${peerUrl(other)}`).join(',')}`,
      '--initial-cluster-token=dev',
      ...groupFlags,
    ],
    // Detached, so that Ctrl-C reaches only this process, which then stops the replicas in order. They also
    // stop when the IPC channel closes, because this process was killed.
    { stdio: ['ignore', file, file, 'ipc'], detached: true },
  );
  closeSync(file);
  return { child, log };
}

export const hasExited = ({ exitCode, signalCode }: ChildProcess): boolean =>
  exitCode !== null || signalCode !== null;

export const lastLine = (log: string): string => readFileSync(log, 'utf8').trimEnd().split('\n').at(-1) ?? '';

async function waitUntilReady({ name }: DevReplica, { child, log }: RunningProcess): Promise<void> {
  const deadline = Date.now() + START_TIMEOUT_MS;
  while (!readFileSync(log, 'utf8').includes(READY_LINE)) {
    if (hasExited(child)) throw new ConfigError(`${name} did not start; ${log} ends with: ${lastLine(log)}`);
    if (Date.now() > deadline)
      throw new ConfigError(`${name} is not ready after ${START_TIMEOUT_MS / 1000} s; see ${log}`);
    await sleep(50);
  }
}

export function stop(child: ChildProcess): Promise<void> {
  return new Promise((done) => {
    if (hasExited(child)) return done();
    const timeout = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
    child.once('exit', () => {
      clearTimeout(timeout);
      done();
    });
    child.kill('SIGTERM');
  });
}

/** How the user has started this program. */
export const ownCommand = (): string =>
  process.execArgv.some((arg) => arg.startsWith('--require='))
    ? 'edgestore'
    : 'npm run --silent edgestore --';

/** The page of `edgestore ui`. @param canMerge whether it gets the buttons that provoke a merge */
function serveDemo(
  replicas: readonly DevReplica[],
  children: readonly ChildProcess[],
  canMerge: boolean,
): Promise<PageServer> {
  const places = replicas.map(({ name, clientPort }, i) => ({
    name,
    target: localTarget(clientPort),
    namespace: 'default',
    async setConnected(isPlugged: boolean): Promise<void> {
      const child = children[i]!;
      if (!child.connected) throw new Error(`${name} has stopped`);
      child.send({ isPlugged } satisfies PlugMessage);
      await once(child, 'message');
    },
  }));
  const overview = storeOverview(places.map(({ target }) => target));
  return servePage({ port: 0, overview, demo: canMerge ? new MergeDemo(places) : undefined });
}

function welcome(
  replicas: readonly DevReplica[],
  processes: readonly RunningProcess[],
  directory: string,
  pageUrl: string,
  hasQuorum: boolean,
): string {
  const endpoints = replicas.map(({ clientPort }) => `${LOOPBACK}:${clientPort}`);
  const shown = printable(relative('', directory).startsWith('..') ? directory : relative('', directory));
  const rows = replicas.map(
    ({ name }, i) =>
      `  ${name}  http://${endpoints[i]}  pid ${processes[i]?.child.pid}  ${join(shown, `${name}.log`)}`,
  );
  const [first = '', second = first] = endpoints;
  const count = replicas.length === 1 ? '1 replica' : `${replicas.length} replicas`;
  const kind = hasQuorum
    ? 'It is a quorum group: as with etcd, it serves while most of its members run.'
    : 'Each replica accepts reads and writes on its own, even while it cannot reach the others.';
  return `
EdgeStore is running with ${count}. It is a datastore with the etcd v3 API.
${kind}

${rows.join('\n')}

${replicas.length > 1 && !hasQuorum ? 'Disconnect a replica and watch a merge' : 'See it'} in your browser:

  ${pageUrl}

Write to one replica and read from another:

  etcdctl --endpoints ${first} put hello world
  etcdctl --endpoints ${second} get hello

The same without etcdctl, through the JSON gateway (keys and values are in base64):

  curl -s http://${first}/v3/kv/put -d '{"key":"aGVsbG8=","value":"d29ybGQ="}'
  curl -s http://${second}/v3/kv/range -d '{"key":"aGVsbG8="}'

Show the state of the replicas:

  ${ownCommand()} status --endpoints ${endpoints.join(',')}

To see a failure, kill a replica by its pid${hasQuorum ? '' : ': the others keep working'}. Ctrl-C stops all replicas.
The data stays in ${shown}, and the next start continues with it.
`;
}

/**
 * Runs the cluster until a signal, or until a replica fails to start.
 * @param program path of main.ts @returns the exit code @throws ConfigError
 */
export async function dev(
  args: readonly string[],
  program: string,
  print: (text: string) => void,
): Promise<number> {
  const { values } = parseArgs({ args: [...args], options: flags });
  if (values.help) {
    print(helpOf(devUsage));
    return 0;
  }
  const count = Number(values.replicas);
  if (!Number.isInteger(count) || count < 1 || count > 5)
    throw new ConfigError(`--replicas must be 1 to 5, not ${values.replicas}`);
  const { group, 'without-quorum': withoutQuorum = 'stop' } = values;
  if (withoutQuorum !== 'stop' && withoutQuorum !== 'continue')
    throw new ConfigError(`--without-quorum must be stop or continue, not ${withoutQuorum}`);
  if (!group && values['without-quorum'] !== undefined)
    throw new ConfigError('--without-quorum needs --group');
  const groupFlags = group ? [`--group=${group}`, `--without-quorum=${withoutQuorum}`] : [];
  const hasQuorum = Boolean(group) && withoutQuorum === 'stop';
  const directory = resolve(values['data-dir']);
  const replicas = await planReplicas(directory, DEFAULT_PORTS.slice(0, count));
  const processes = replicas.map((replica) =>
    startProcess(program, replica, replicas, directory, groupFlags),
  );
  const children = processes.map(({ child }) => child);
  process.on('exit', () => children.forEach((child) => child.kill('SIGKILL')));

  const interrupted = interruption();
  const ready = Promise.all(processes.map((started, i) => waitUntilReady(replicas[i]!, started)));
  let event: 'interrupted' | 'ready';
  try {
    event = await Promise.race([ready.then(() => 'ready' as const), interrupted]);
  } catch (error) {
    await Promise.all(children.map(stop));
    throw error;
  }
  if (event === 'ready') {
    const page = await serveDemo(replicas, children, count > 1 && !hasQuorum);
    print(welcome(replicas, processes, directory, page.url, hasQuorum));
    children.forEach((child, i) =>
      child.once('exit', (code, signal) =>
        print(
          `${replicas[i]?.name} stopped (${signal ?? `exit code ${code}`}); the other replicas keep running`,
        ),
      ),
    );
    await interrupted;
    page.close();
  }
  print('\nStopping ...');
  children.forEach((child) => child.removeAllListeners('exit'));
  await Promise.all(children.map(stop));
  return 0;
}
