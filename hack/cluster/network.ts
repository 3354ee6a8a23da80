/** The link between the host and the network namespace of a cluster. */
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { identify, isAlive, type ProcessId } from './pids.ts';
import { readSettings, type Networks, type Settings } from './settings.ts';
import { sh, succeeds } from './shell.ts';

/** The name of the link inside the namespace. */
const INSIDE = 'eth0';
const LINK_TIMEOUT_MS = 30_000;

/**
 * One directory for each number in use, also by clusters of other checkouts. Only one process can create a
 * directory.
 */
const RESERVATIONS = join(tmpdir(), 'edgestore-clusters');

/**
 * The cluster that uses a number, and the process that creates it. Until the settings are written, only that
 * process knows the cluster.
 */
interface Holder {
  readonly folder: string;
  readonly creator: ProcessId | undefined;
}

/**
 * Reserves the lowest N from 100 on that is free, for the cluster in `folder`. No address or route of this
 * host may be in 10.N.0.0/16. `release` returns the number.
 */
export function reserveNetwork(folder: string): number {
  mkdirSync(RESERVATIONS, { recursive: true });
  const used = `${sh('ip', '-4', '-o', 'addr')}\n${sh('ip', '-4', 'route', 'show', 'table', 'all')}`;
  for (let n = 100; n < 251; n++) {
    if (new RegExp(`\\b10\\.${n}\\.`).test(used)) continue;
    try {
      mkdirSync(join(RESERVATIONS, String(n)));
      const holder: Holder = { folder, creator: identify(process.pid) };
      writeFileSync(join(RESERVATIONS, String(n), 'holder.json'), JSON.stringify(holder));
      return n;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
  }
  throw new Error(
    `no free network from 10.100.0.0/16 to 10.250.0.0/16. Reservations of clusters that do not exist ` +
      `any more can be removed from ${RESERVATIONS}`,
  );
}

export function release(net: Networks): void {
  rmSync(join(RESERVATIONS, String(net.number)), { recursive: true, force: true });
}

/**
 * The numbers of clusters that cannot be removed with `down` any more, because their directory does not
 * exist. None of their processes may be running.
 */
export function abandoned(reservations = RESERVATIONS): number[] {
  const numbers = existsSync(reservations) ? readdirSync(reservations).map(Number) : [];
  return numbers.filter((n) => {
    const file = join(reservations, String(n), 'holder.json');
    // The link disappears with the first process of the cluster.
    if (!existsSync(file) || existsSync(`/sys/class/net/es-${n}`)) return false;
    const text = readFileSync(file, 'utf8');
    if (text === '') return false; // another process is writing it
    const { folder, creator } = JSON.parse(text) as Holder;
    return readSettings(folder)?.net?.number !== n && (creator === undefined || !isAlive(creator));
  });
}

/**
 * On the host: creates the link with its other end in the network namespace of `pid`, and the route to pods
 * and Services.
 */
export function linkTo(net: Networks, pid: number, address: string): void {
  sh('ip', 'link', 'add', net.hostDevice, 'type', 'veth', 'peer', 'name', INSIDE, 'netns', String(pid));
  sh('ip', 'addr', 'add', `${net.hostAddress}/30`, 'dev', net.hostDevice);
  sh('ip', 'link', 'set', net.hostDevice, 'up');
  sh('ip', 'route', 'add', net.all, 'via', address, 'dev', net.hostDevice);
}

/** Removes the host's end of the link. Otherwise it disappears a moment after the namespace. */
export function unlink(net: Networks): void {
  if (existsSync(`/sys/class/net/${net.hostDevice}`)) succeeds('ip', 'link', 'del', net.hostDevice);
}

/**
 * Inside the namespace: waits for the link, configures the address and routes of the node, and enables
 * forwarding for pods.
 */
export async function joinNetwork({ address, net }: Settings): Promise<void> {
  const deadline = Date.now() + LINK_TIMEOUT_MS;
  // /sys shows the devices of the host, because it was mounted there.
  while (!succeeds('ip', 'link', 'show', INSIDE)) {
    if (Date.now() > deadline) throw new Error('the host has not created the link');
    await sleep(50);
  }
  sh('ip', 'link', 'set', 'lo', 'up');
  sh('ip', 'addr', 'add', `${address}/30`, 'dev', INSIDE);
  sh('ip', 'link', 'set', INSIDE, 'up');
  sh('ip', 'route', 'add', 'default', 'via', net?.hostAddress ?? '');
  // Packets to addresses without a pod are refused at once. Otherwise they would circulate between node and
  // host.
  if (net !== undefined) sh('ip', 'route', 'add', 'unreachable', net.pods);
  writeFileSync('/proc/sys/net/ipv4/ip_forward', '1');
}
