/**
 * Machines with disks of their own on one switch, whose power and cables can be cut. It needs root, and a
 * network namespace of its own (`isolate`).
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { flagsOf } from '../../hack/image/executables.ts';
import { edgestoreMain } from '../support/edgestore.ts';
import { run } from '../support/process.ts';
import type { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { Machine } from './machine.ts';

/** The last bytes of the addresses. `test` and `uplink` are addresses of this process. */
const HOSTS = { a: 1, b: 2, c: 3, witness: 9, uplink: 98, test: 99 };
export type Host = keyof typeof HOSTS;

export const addressOf = (host: Host): string => `192.0.2.${HOSTS[host]}`;
/** A machine keeps it through a reboot, so that the others' ARP caches stay right. */
const macOf = (host: Host): string => `02:00:00:00:00:${String(HOSTS[host]).padStart(2, '0')}`;

/** Written just before the power is cut, and never flushed. */
const UNFLUSHED = '/var/lib/unflushed';
/** The switch drops the packets, so that no sender is told. */
const FILTER = `table bridge shop {
  set cut { type ipv4_addr . ipv4_addr; }
  chain from_machines { type filter hook prerouting priority 0; ip saddr . ip daddr @cut drop; }
  chain from_here { type filter hook output priority 0; ip saddr . ip daddr @cut drop; }
}`;

async function mustRun(program: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(program, args);
  assert.equal(code, 0, `${program} ${args.join(' ')}: ${stderr}`);
  return stdout;
}
const ip = (words: string): Promise<string> => mustRun('ip', ...words.split(' '));

export class Shop implements AsyncDisposable {
  /** Those that are on. */
  readonly machines: Partial<Record<Host, Machine>> = {};
  readonly #dir: TempDir;

  private constructor(dir: TempDir) {
    this.#dir = dir;
  }

  /** The machines' /var/log is `logs/NAME` in `dir`, where it outlasts power cuts. */
  static async create(dir: TempDir): Promise<Shop> {
    await ip(`link add shop address ${macOf('test')} up type bridge`);
    for (const host of ['test', 'uplink'] as const) await ip(`address add ${addressOf(host)}/24 dev shop`);
    await mustRun('nft', FILTER);
    const command = [process.execPath, ...flagsOf('edgestore'), edgestoreMain()].map((word) => `'${word}'`);
    writeFileSync(`${dir.mkdir('bin')}/edgestore`, `#!/bin/sh\nexec ${command.join(' ')} "$@"\n`, {
      mode: 0o755,
    });
    return new Shop(dir);
  }

  at(host: Host): Machine {
    return this.machines[host] ?? assert.fail(`${host} is off`);
  }

  /** Turns on a machine with an empty disk, and plugs it in. */
  async unpack(host: Host): Promise<void> {
    rmSync(this.#diskOf(host), { force: true });
    await mustRun('mkfs.ext4', '-q', this.#diskOf(host), '2G');
    await this.turnOn(host);
    await this.plugIn(host);
  }

  /** The machine has no network yet, and runs no program. */
  async turnOn(host: Host): Promise<void> {
    const dir = this.#dir;
    const machine = await Machine.create(
      host,
      mkdtempSync(`${dir.mkdir('boots')}/`),
      'own',
      this.#diskOf(host),
    );
    this.machines[host] = machine;
    const kept = await machine.mustRun(
      `export PATH='${dir.join('bin')}':$PATH NODE_COMPILE_CACHE='${dir.join('cache')}'; ` +
        `mount --bind '${dir.mkdir('logs', host)}' /var/log && { cat ${UNFLUSHED} 2>/dev/null; rm -f ${UNFLUSHED}; }`,
    );
    assert.equal(kept, '', 'data that was not flushed has survived the power cut');
  }

  async plugIn(host: Host): Promise<void> {
    const machine = this.at(host);
    await ip(
      `link add cable-${host} up master shop type veth peer name eth0 address ${macOf(host)} netns ${machine.pid}`,
    );
    await machine.mustRun(`ip address add ${addressOf(host)}/24 dev eth0 && ip link set eth0 up`);
  }

  /** The machine loses its link and its address, if it has them. */
  async unplug(host: Host): Promise<void> {
    await run('ip', ['link', 'delete', `cable-${host}`]);
  }

  /** No connection is closed, and the disk keeps only what was flushed. */
  async cutPower(host: Host): Promise<void> {
    const machine = this.at(host);
    delete this.machines[host];
    await machine.mustRun(`echo data >${UNFLUSHED}`);
    await this.unplug(host);
    await machine.cutPower();
    // Until then, a mount would get the file system that has been shut down.
    await until(
      'the disk is free',
      60,
      async () => (await mustRun('losetup', '-j', this.#diskOf(host))) === '',
    );
  }

  /** Drops all packets between a host and some others, until `mend`. */
  async cut(host: Host, ...others: Host[]): Promise<void> {
    await this.#filter('add', host, others);
  }

  async mend(host: Host, ...others: Host[]): Promise<void> {
    await this.#filter('delete', host, others);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const [host, machine] of Object.entries(this.machines)) {
      await this.unplug(host as Host);
      await machine.stop();
    }
    await ip('link delete shop');
    await mustRun('nft', 'delete table bridge shop');
  }

  #filter(verb: string, host: Host, others: readonly Host[]): Promise<string> {
    const one = addressOf(host);
    const pairs = others.map(addressOf).map((other) => `${one} . ${other}, ${other} . ${one}`);
    return mustRun('nft', `${verb} element bridge shop cut { ${pairs.join(', ')} }`);
  }

  #diskOf(host: Host): string {
    return this.#dir.join(`${host}.disk`);
  }
}
