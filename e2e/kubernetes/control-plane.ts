/** An unmodified Kubernetes control plane: apiserver, controller manager, scheduler and KWOK. */
import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../support/ports.ts';
import { Program } from '../support/process.ts';
import type { TempDir } from '../support/temp.ts';
import { tool } from '../tools/tools.ts';
import { KubeApi } from './kube-api.ts';
import { kwokConfig } from './kwok.ts';

export const TOKEN = 'e2e-admin-token';

export interface ControlPlaneOptions {
  readonly dir: TempDir;
  /** The directory for logs and keys, below `dir`. */
  readonly name: string;
  /** The client URL of the store. An apiserver must use only one replica. */
  readonly etcd: string;
  /** Of the apiserver, if not 1.36. The other programs stay at 1.36, as during an upgrade. */
  readonly version?: '1.37';
  /** Additional flags for kube-apiserver. */
  readonly apiserverFlags?: readonly string[];
  /** Additional flags for kube-controller-manager. */
  readonly controllerFlags?: readonly string[];
  /** Additional flags for kube-scheduler. */
  readonly schedulerFlags?: readonly string[];
  /** The configuration of KWOK, if not that of kwok.ts; false if the test has kubelets of its own. */
  readonly kwok?: string | false;
  /**
   * Whether to restart controller manager and scheduler when they end, as a kubelet does. They end when they
   * lose an election.
   */
  readonly restart?: boolean;
  /** Whether to start only the apiserver. */
  readonly apiserverOnly?: boolean;
  /** Whether `start` starts only the apiserver. `startControllers` then starts the controller manager. */
  readonly controllersLater?: boolean;
}

export class ControlPlane implements AsyncDisposable {
  readonly api: KubeApi;
  /** All programs that were ever started, including earlier apiservers. */
  readonly programs: Program[];
  private readonly clients: readonly Program[];
  private readonly newApiserver: (etcd: string) => Program;
  private apiserver: Program;

  /** How often each program was restarted. */
  readonly restarts = new Map<string, number>();
  private readonly restart: boolean;
  private readonly later: boolean;
  private stopping = false;

  private constructor(
    api: KubeApi,
    etcd: string,
    newApiserver: (etcd: string) => Program,
    clients: readonly Program[],
    restart: boolean,
    later: boolean,
  ) {
    this.api = api;
    this.restart = restart;
    this.later = later;
    this.newApiserver = newApiserver;
    this.apiserver = newApiserver(etcd);
    this.clients = clients;
    this.programs = [this.apiserver, ...clients];
  }

  static async create(options: ControlPlaneOptions): Promise<ControlPlane> {
    const at = (file: string): string => options.dir.join(`${options.name}/${file}`);
    mkdirSync(at(''), { recursive: true });
    const [apiPort, kcmPort, schedulerPort] = await freePorts(3);
    const url = `https://127.0.0.1:${apiPort}`;
    writeKeys(options.dir);
    writeFileSync(at('tokens.csv'), `${TOKEN},admin,admin,system:masters\n`);
    writeFileSync(at('kubeconfig'), kubeconfig(url));
    writeFileSync(at('kwok.yaml'), options.kwok || kwokConfig());
    const rates = ['--kube-api-qps=1000', '--kube-api-burst=2000'];
    const command = (name: string): string =>
      tool(options.version !== undefined && name === 'kube-apiserver' ? `${name}-${options.version}` : name);
    const program = (name: string, args: readonly string[], env: Record<string, string> = {}): Program =>
      new Program({ name, command: command(name), args, env, logFile: at(`${name}.log`) });

    const newApiserver = (etcd: string): Program =>
      program(
        'kube-apiserver',
        [
          `--etcd-servers=${etcd}`,
          '--bind-address=127.0.0.1',
          `--secure-port=${apiPort}`,
          // An apiserver refuses to advertise a loopback address. No program connects to this one.
          '--advertise-address=192.0.2.1',
          `--service-account-key-file=${options.dir.join('sa.pub')}`,
          `--service-account-signing-key-file=${options.dir.join('sa.key')}`,
          '--service-account-issuer=https://kubernetes.default.svc',
          `--token-auth-file=${at('tokens.csv')}`,
          // A second value would be added to the first.
          ...(options.apiserverFlags?.some((flag) => flag.startsWith('--authorization-mode='))
            ? []
            : ['--authorization-mode=Node,RBAC']),
          `--cert-dir=${at('certs')}`,
          '--service-cluster-ip-range=10.96.0.0/16',
          '--max-requests-inflight=2000',
          '--max-mutating-requests-inflight=1000',
          // Otherwise open watches keep an apiserver from ending until it is killed.
          '--shutdown-watch-termination-grace-period=1s',
          ...(options.apiserverFlags ?? []),
        ],
        { KUBE_WATCHCACHE_CONSISTENCY_CHECKER: 'true' },
      );
    const clients = options.apiserverOnly
      ? []
      : [
          program('kube-controller-manager', [
            `--kubeconfig=${at('kubeconfig')}`,
            '--bind-address=127.0.0.1',
            `--secure-port=${kcmPort}`,
            `--cert-dir=${at('certs-kcm')}`,
            `--service-account-private-key-file=${options.dir.join('sa.key')}`,
            `--root-ca-file=${at('certs/apiserver.crt')}`,
            '--use-service-account-credentials=false',
            '--controllers=*',
            ...rates,
            ...(options.controllerFlags ?? []),
          ]),
          program('kube-scheduler', [
            `--kubeconfig=${at('kubeconfig')}`,
            '--bind-address=127.0.0.1',
            `--secure-port=${schedulerPort}`,
            `--cert-dir=${at('certs-scheduler')}`,
            ...rates,
            ...(options.schedulerFlags ?? []),
          ]),
          ...(options.kwok === false
            ? []
            : [program('kwok', [`--kubeconfig=${at('kubeconfig')}`, `--config=${at('kwok.yaml')}`])]),
        ];
    return new ControlPlane(
      new KubeApi(url, TOKEN),
      options.etcd,
      newApiserver,
      clients,
      options.restart ?? false,
      options.controllersLater ?? false,
    );
  }

  /** Starts the apiserver, waits until it is ready, then starts the rest. Returns the seconds until ready. */
  async start(timeoutSeconds = 120): Promise<number> {
    const from = Date.now();
    this.stopping = false;
    this.apiserver.start();
    for (;;) {
      if (!this.apiserver.running) throw new Error(`kube-apiserver has ended:\n${this.apiserver.tail(40)}`);
      const ready = await this.api.text('/readyz').then(
        (text) => text === 'ok',
        () => false,
      );
      if (ready) break;
      if (Date.now() - from > timeoutSeconds * 1000)
        throw new Error(`kube-apiserver is not ready after ${timeoutSeconds} s:\n${this.apiserver.tail(40)}`);
      await sleep(100);
    }
    for (const program of this.later ? [] : this.clients) {
      if (program.running) continue;
      program.start();
      if (this.restart) void this.keepRunning(program);
    }
    return (Date.now() - from) / 1000;
  }

  /** Starts only the controller manager. */
  startControllers(): void {
    this.clients.find(({ name }) => name === 'kube-controller-manager')!.start();
  }

  private async keepRunning(program: Program): Promise<void> {
    for (;;) {
      await program.wait();
      if (this.stopping) return;
      this.restarts.set(program.name, (this.restarts.get(program.name) ?? 0) + 1);
      await sleep(500);
      if (this.stopping) return;
      program.start();
    }
  }

  /** Restarts the apiserver with another store. Its address stays the same, and its clients connect again. */
  async moveTo(etcd: string): Promise<number> {
    await this.apiserver.stop(20_000);
    this.apiserver = this.newApiserver(etcd);
    this.programs.push(this.apiserver);
    return this.start();
  }

  /** The programs that have ended unexpectedly, with the end of their logs. */
  ended(): string[] {
    return [this.apiserver, ...this.clients]
      .filter((program) => !program.running)
      .map((program) => `${program.name} has ended:\n${program.tail(15)}`);
  }

  /** The value of a metric, summed over the series that `select` accepts. */
  async metric(name: string, select: (labels: string) => boolean = () => true): Promise<number> {
    let sum = 0;
    for (const line of (await this.api.text('/metrics')).split('\n')) {
      const match = /^([a-z_]+)(\{[^}]*\})? ([0-9.e+]+)$/.exec(line);
      if (match?.[1] === name && select(match[2] ?? '')) sum += Number(match[3]);
    }
    return sum;
  }

  /** Ends all programs as a power failure does. `start` starts them again. */
  async kill(): Promise<void> {
    this.stopping = true;
    const running = this.programs.filter((program) => program.running);
    for (const program of running) program.kill();
    await Promise.all(running.map((program) => program.wait()));
  }

  /** Stops everything. The clients stop first, so that they do not log connection errors. */
  async stop(): Promise<void> {
    this.stopping = true;
    await Promise.all(this.clients.map((program) => program.stop()));
    await this.apiserver.stop(20_000);
    this.api.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}

/** Writes a key pair for all control planes of a test, so that tokens stay valid after a failover. */
function writeKeys(dir: TempDir): void {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  try {
    writeFileSync(dir.join('sa.key'), privateKey.export({ type: 'pkcs8', format: 'pem' }), { flag: 'wx' });
  } catch {
    return; // the keys exist already
  }
  writeFileSync(dir.join('sa.pub'), publicKey.export({ type: 'spki', format: 'pem' }));
}

const kubeconfig = (server: string): string =>
  JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'e2e',
    clusters: [{ name: 'e2e', cluster: { server, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'admin', user: { token: TOKEN } }],
    contexts: [{ name: 'e2e', context: { cluster: 'e2e', user: 'admin' } }],
  });
