/** etcd or EdgeStore with mutual TLS at the client, metrics and peer ports, and clients for these. */
import { writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { keyOptions } from '../../../datastore/host/secure-options.ts';
import { type Launcher, READY_LINE } from '../../support/member.ts';
import { LOOPBACK, freePorts } from '../../support/ports.ts';
import { Program, run } from '../../support/process.ts';
import type { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';

/** PEM texts. */
export interface Material {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export interface Paths {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

export function writeFiles(base: string, { ca, cert, key }: Material): Paths {
  const paths = { caFile: `${base}.ca`, certFile: `${base}.crt`, keyFile: `${base}.key` };
  writeFileSync(paths.caFile, ca);
  writeFileSync(paths.certFile, cert);
  writeFileSync(paths.keyFile, key);
  return paths;
}

export type Ports = Readonly<Record<'client' | 'metrics' | 'peer', number>>;

export class TlsServer implements AsyncDisposable {
  readonly kind: Launcher['kind'];
  readonly ports: Ports;
  readonly program: Program;
  readonly #base: string;

  private constructor(kind: Launcher['kind'], ports: Ports, program: Program, base: string) {
    this.kind = kind;
    this.ports = ports;
    this.program = program;
    this.#base = base;
  }

  /** Starts the process without waiting for it. */
  static async start(
    { kind, command, args }: Launcher,
    dir: TempDir,
    material: Material,
  ): Promise<TlsServer> {
    const [client = 0, metrics = 0, peer = 0] = await freePorts(3);
    const home = dir.mkdir(`${kind}-${client}`);
    const { caFile, certFile, keyFile } = writeFiles(`${home}/own`, material);
    const url = (port: number): string => `https://${LOOPBACK}:${port}`;
    const flags = [
      ...['--name=a', `--data-dir=${home}/data`, `--initial-cluster=a=${url(peer)}`],
      ...[`--listen-client-urls=${url(client)}`, `--advertise-client-urls=${url(client)}`],
      ...[`--listen-peer-urls=${url(peer)}`, `--initial-advertise-peer-urls=${url(peer)}`],
      `--listen-metrics-urls=${url(metrics)}`,
      ...['--', '--peer-'].flatMap((prefix) =>
        [`cert-file=${certFile}`, `key-file=${keyFile}`, `trusted-ca-file=${caFile}`, 'client-cert-auth'].map(
          (flag) => prefix + flag,
        ),
      ),
    ];
    const program = new Program({ name: kind, command, args: [...args, ...flags], logFile: `${home}/log` });
    program.start();
    return new TlsServer(kind, { client, metrics, peer }, program, `${home}/own`);
  }

  async ready(): Promise<void> {
    await this.program.waitForLine(READY_LINE, 60_000);
  }

  /** etcd reads certificate and key for each handshake. */
  async replace(material: Material): Promise<void> {
    writeFiles(this.#base, material);
    if (this.kind === 'etcd') return;
    const outcomes = (): string[] => this.program.log().match(/certificates (cannot be )?reloaded.*/g) ?? [];
    // Those for clients, and those for peers.
    const expected = outcomes().length + 2;
    this.program.signal('SIGHUP');
    for (const endMs = Date.now() + 30_000; outcomes().length < expected;) {
      if (Date.now() > endMs) throw new Error(`no reload:\n${this.program.tail()}`);
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    const failure = outcomes()
      .slice(-2)
      .find((line) => line.includes('cannot'));
    if (failure !== undefined) throw new Error(failure);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.program.kill();
    await this.program.wait();
  }
}

/** EdgeStore's answer at the peer port, which it gives after the handshake. */
const BAD_CERTIFICATE = 495;

/** Whether a port takes the certificate. The server's own is not verified. */
export const accepts = (port: number, { cert, key }: Material): Promise<boolean> =>
  new Promise((resolve) => {
    const options = { host: LOOPBACK, port, path: '/health', agent: false, rejectUnauthorized: false };
    get({ ...options, ...keyOptions(), cert, key, ALPNProtocols: ['http/1.1'] } as object, (response) =>
      resolve(response.resume().statusCode !== BAD_CERTIFICATE),
    ).on('error', () => resolve(false));
  });

/**
 * Whether etcdctl can write. After a failed handshake it tries again until its time is over.
 * @param isExpected it then has all the time that a loaded machine needs
 */
export async function etcdctlWrites(port: number, paths: Paths, isExpected = true): Promise<boolean> {
  const timeout = isExpected ? '20s' : '2s';
  const { code } = await run(tool('etcdctl'), [
    ...[
      `--endpoints=https://${LOOPBACK}:${port}`,
      `--dial-timeout=${timeout}`,
      `--command-timeout=${timeout}`,
    ],
    ...[`--cacert=${paths.caFile}`, `--cert=${paths.certFile}`, `--key=${paths.keyFile}`, 'put', 'k', 'v'],
  ]);
  return code === 0;
}
