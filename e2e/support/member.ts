/**
 * Servers with the etcd v3 API and etcd's flags. The same code starts etcd and EdgeStore, so a test can run
 * against either.
 */
import type { Hosts } from './hosts.ts';
import { Program, type Exit } from './process.ts';
import { LOOPBACK, freePorts } from './ports.ts';
import { TcpProxy } from './proxy.ts';
import type { TempDir } from './temp.ts';

/** One server process. */
export interface EtcdLike {
  readonly name: string;
  /** The client URL, http://127.0.0.1:PORT. It stays the same after a restart. */
  readonly endpoint: string;
  readonly dataDir: string;
  readonly logFile: string;
  readonly pid: number | undefined;
  /** Starts the process and waits until it is ready. */
  start(): Promise<void>;
  /** SIGTERM, then SIGKILL. */
  stop(): Promise<Exit | undefined>;
  /** Sends SIGKILL and waits for the end of the process. */
  kill(): Promise<Exit | undefined>;
  /** Stops the process and starts it again. */
  restart(): Promise<void>;
}

/** The command that starts a server: `command ...args FLAGS`. */
export interface Launcher {
  readonly kind: 'etcd' | 'edgestore';
  readonly command: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export interface ClusterOptions {
  /** The directory for data directories and logs. */
  readonly dir: TempDir;
  /** The number of members, 1 by default. */
  readonly members?: number;
  /**
   * The one-way delay between two members. If it is given, there is a proxy in front of each peer address.
   */
  readonly peerDelayMs?: number;
  /** Whether the links between members use TLS, with self-signed certificates. */
  readonly peerTls?: boolean;
  /** Paths of PEM files. With them, clients and peers need TLS and a certificate, as kubeadm sets it up. */
  readonly mutualTls?: { readonly ca: string; readonly cert: string; readonly key: string };
  /** A network namespace for each member, by its number. By default, all are on the loopback interface. */
  readonly hosts?: Hosts;
  /** Additional flags for every member. */
  readonly flags?: readonly string[];
  /** Additional flags for one member, by its number. */
  readonly memberFlags?: (member: number) => readonly string[];
  readonly readyTimeoutMs?: number;
}

/** Both etcd and EdgeStore log this when they are ready. */
export const READY_LINE = 'ready to serve client requests';

const tlsFlags = ({ ca, cert, key }: NonNullable<ClusterOptions['mutualTls']>): string[] =>
  [`trusted-ca-file=${ca}`, `cert-file=${cert}`, `key-file=${key}`, 'client-cert-auth=true'].flatMap(
    (flag) => [`--${flag}`, `--peer-${flag}`],
  );

class Member implements EtcdLike {
  readonly name: string;
  readonly endpoint: string;
  readonly dataDir: string;
  private readonly program: Program;
  private readonly readyTimeoutMs: number;

  constructor(name: string, endpoint: string, dataDir: string, program: Program, readyTimeoutMs: number) {
    this.name = name;
    this.endpoint = endpoint;
    this.dataDir = dataDir;
    this.program = program;
    this.readyTimeoutMs = readyTimeoutMs;
  }

  get logFile(): string {
    return this.program.logFile;
  }

  get pid(): number | undefined {
    return this.program.pid;
  }

  async start(): Promise<void> {
    this.program.start();
    await this.program.waitForLine(READY_LINE, this.readyTimeoutMs);
  }

  stop(): Promise<Exit | undefined> {
    return this.program.stop();
  }

  async kill(): Promise<Exit | undefined> {
    this.program.kill();
    return this.program.running ? this.program.wait() : undefined;
  }

  async restart(): Promise<void> {
    await this.stop();
    await this.start();
  }
}

/** A cluster with one or more members. */
export class Cluster implements AsyncDisposable {
  readonly kind: Launcher['kind'];
  readonly members: readonly EtcdLike[];
  /** The proxies in front of the peer addresses, in the order of the members. Empty without `peerDelayMs`. */
  readonly peerProxies: readonly TcpProxy[];
  /** Where the members listen for each other. */
  readonly peerPorts: readonly number[];

  private constructor(
    kind: Launcher['kind'],
    members: readonly EtcdLike[],
    peerProxies: readonly TcpProxy[],
    peerPorts: readonly number[],
  ) {
    this.kind = kind;
    this.members = members;
    this.peerProxies = peerProxies;
    this.peerPorts = peerPorts;
  }

  /** Chooses ports and directories. `start` starts the processes. */
  static async create(launcher: Launcher, options: ClusterOptions): Promise<Cluster> {
    const count = options.members ?? 1;
    const clientPorts = await freePorts(count * 2);
    const peerPorts = clientPorts.splice(count);
    const proxies =
      options.peerDelayMs === undefined
        ? []
        : await Promise.all(
            peerPorts.map((port) => TcpProxy.start(port, { delayMs: options.peerDelayMs ?? 0 })),
          );
    const { hosts } = options;
    const addressOf = (member: number): string => hosts?.address(member) ?? LOOPBACK;
    const url = (member: number, port: number | undefined): string =>
      `${options.mutualTls ? 'https' : 'http'}://${addressOf(member)}:${port}`;
    const peerUrl = (member: number, port: number | undefined): string =>
      options.peerTls ? `https://${addressOf(member)}:${port}` : url(member, port);
    const advertised = peerPorts.map((port, i) => peerUrl(i, proxies[i]?.port ?? port));
    const initialCluster = advertised.map((address, i) => `n${i}=${address}`).join(',');
    const members = clientPorts.map((port, i) => {
      const name = `n${i}`;
      const dataDir = options.dir.join(`${launcher.kind}-${name}.data`);
      const program = new Program({
        name: `${launcher.kind} ${name}`,
        command: hosts === undefined ? launcher.command : 'ip',
        args: [
          ...(hosts === undefined ? [] : [...hosts.exec(i), launcher.command]),
          ...launcher.args,
          '--name',
          name,
          '--data-dir',
          dataDir,
          '--listen-client-urls',
          url(i, port),
          '--advertise-client-urls',
          url(i, port),
          '--listen-peer-urls',
          peerUrl(i, peerPorts[i]),
          '--initial-advertise-peer-urls',
          advertised[i] ?? '',
          '--initial-cluster',
          initialCluster,
          '--initial-cluster-token',
          `e2e-${clientPorts[0]}`,
          '--initial-cluster-state',
          'new',
          ...(options.peerTls ? ['--peer-auto-tls'] : []),
          ...(options.mutualTls ? tlsFlags(options.mutualTls) : []),
          ...(options.flags ?? []),
          ...(options.memberFlags?.(i) ?? []),
        ],
        logFile: options.dir.join(`${launcher.kind}-${name}.log`),
        ...(launcher.env === undefined ? {} : { env: launcher.env }),
      });
      return new Member(name, url(i, port), dataDir, program, options.readyTimeoutMs ?? 60_000);
    });
    return new Cluster(launcher.kind, members, proxies, peerPorts);
  }

  /** The client URLs of all members. */
  get endpoints(): string[] {
    return this.members.map((member) => member.endpoint);
  }

  /** Starts all members at once, because several etcd members only become ready together. */
  async start(): Promise<void> {
    await Promise.all(this.members.map((member) => member.start()));
  }

  /** Stops all members and proxies. The data directories remain. */
  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop()));
    await Promise.all(this.peerProxies.map((proxy) => proxy.stop()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}
