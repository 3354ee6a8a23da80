/**
 * Hosts in network namespaces, joined by a router in this process. It forwards IP packets, so the hosts use
 * the kernel's TCP, with its buffers, retransmissions and timeouts. Each host has a TUN device, whose packets
 * socat exchanges with the router as UDP datagrams. (`tc tbf` adds no delay, and not all kernels have netem.)
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { sh } from '../../../hack/cluster/shell.ts';
import { output } from '../../support/output.ts';
import { LOOPBACK } from '../../support/ports.ts';
import { Program, run } from '../../support/process.ts';
import type { TempDir } from '../../support/temp.ts';
import { Line, type Shape } from './line.ts';

const ISOLATED = 'EDGESTORE_E2E_ISOLATED';
/** The offsets of the last bytes of the addresses in an IPv4 header. */
const SOURCE = 15;
const DESTINATION = 19;

/** Starts this program again in namespaces of its own, so that no device or name is left when it ends. */
export function isolate(): void {
  if (process.env[ISOLATED] === undefined) {
    const args = [
      'unshare',
      '--net',
      '--mount',
      process.execPath,
      ...process.execArgv,
      ...process.argv.slice(1),
    ];
    process.execve!('/usr/bin/env', ['env', ...args], { ...process.env, [ISOLATED]: '1' });
  }
  sh('ip', 'link', 'set', 'lo', 'up');
  mkdirSync('/run/netns', { recursive: true });
  sh('mount', '-t', 'tmpfs', 'none', '/run/netns');
}

let networks = 0;

export class Network implements AsyncDisposable {
  readonly #number = ++networks;
  readonly #sites: readonly number[];
  /** By the sending and the receiving site. */
  readonly #lines: Line[][];
  /** For each host, and last for this process, whose packets take no line. */
  readonly #sockets;
  /** The UDP ports of the socat processes, in the same order. */
  readonly #ports: number[] = [];
  readonly #tunnels: Program[] = [];
  readonly #missing = new Set<Line>();
  #isClosed = false;

  /** @param sites the site of each host; sites are numbered from 0 */
  constructor(sites: readonly number[]) {
    this.#sites = sites;
    this.#lines = sites.map(() => sites.map(() => new Line()));
    this.#sockets = [...sites, null].map(() => createSocket({ type: 'udp4', recvBufferSize: 4 << 20 }));
  }

  async start(dir: TempDir): Promise<void> {
    for (const [host, socket] of this.#sockets.entries()) {
      await once(socket.bind(0, LOOPBACK), 'listening');
      socket.on('message', (packet) => this.#route(packet));
      await this.#addHost(host, socket.address().port, dir);
    }
  }

  address(host: number): string {
    return `10.9.${this.#number}.${host + 1}`;
  }

  /** The arguments of `ip` that start a program on a host. */
  exec(host: number): string[] {
    return ['netns', 'exec', this.#device(host)];
  }

  /** Gives all lines between sites this shape. At first they have no limit. */
  shape(shape: Shape): void {
    for (const line of this.#lines.flat()) line.shape = shape;
  }

  /** Drops all packets between two sites from now on. */
  cut(a: number, b: number): void {
    this.#missing.add(this.#lines[a]![b]!).add(this.#lines[b]![a]!);
  }

  /** @returns a function that tells how many bytes the busiest line has carried since this call */
  meter(): () => number {
    const lines = this.#lines.flat();
    const before = lines.map(({ carriedBytes }) => carriedBytes);
    return () => Math.max(...lines.map(({ carriedBytes }, index) => carriedBytes - before[index]!));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#tunnels.map((tunnel) => tunnel.stop()));
    for (const socket of this.#sockets) socket.close();
  }

  #device(host: number): string {
    return `slow-${this.#number}-${host}`;
  }

  async #addHost(host: number, port: number, dir: TempDir): Promise<void> {
    const device = this.#device(host);
    const tunnel = new Program({
      name: `socat ${device}`,
      command: 'socat',
      // socat wants an address. The device loses it when it moves to its namespace.
      args: [
        '-d',
        '-d',
        `TUN:${this.address(host)}/24,tun-name=${device},iff-no-pi`,
        `UDP4:${LOOPBACK}:${port}`,
      ],
      logFile: dir.join(`${device}.log`),
    });
    this.#tunnels.push(tunnel);
    tunnel.start();
    const connected = await tunnel.waitForLine('successfully connected from local address');
    this.#ports[host] = Number(/:(\d+)$/.exec(connected)![1]);
    if (host === this.#sites.length) return void (await output('ip', ['link', 'set', device, 'up']));
    await output('ip', ['netns', 'add', device]);
    await output('ip', ['link', 'set', device, 'netns', device]);
    const input = [
      'link set lo up',
      `address add ${this.address(host)}/32 dev ${device}`,
      `link set ${device} up`,
      // The default of most distributions, whatever this machine has.
      `route add 10.9.${this.#number}.0/24 dev ${device} congctl cubic`,
    ].join('\n');
    const { code, stderr } = await run('ip', ['-netns', device, '-batch', '-'], { input });
    if (code !== 0) throw new Error(`cannot configure ${device}: ${stderr}`);
  }

  #route(packet: Buffer): void {
    const to = packet[DESTINATION]! - 1;
    const port = this.#ports[to];
    if (packet[0]! >> 4 !== 4 || port === undefined) return;
    const deliver = (): void => {
      if (!this.#isClosed) this.#sockets[to]!.send(packet, port, LOOPBACK);
    };
    const fromSite = this.#sites[packet[SOURCE]! - 1];
    const toSite = this.#sites[to];
    if (fromSite === undefined || toSite === undefined || fromSite === toSite) return deliver();
    const line = this.#lines[fromSite]![toSite]!;
    if (this.#missing.has(line)) return;
    const nowMs = performance.now();
    const arrivalMs = line.carry(packet.length, nowMs);
    if (arrivalMs !== null) setTimeout(deliver, arrivalMs - nowMs);
  }
}
