/** Replicas as real processes, which a test uses through the JSON gateway. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { compiledProgram } from './compiled-program.ts';
import { initialCluster, type ReplicaUrls } from './replica-urls.ts';

const program = compiledProgram();

export interface GatewayAnswer {
  readonly header: { readonly revision: string; readonly member_id: string };
  readonly kvs?: readonly { readonly value: string }[];
  readonly members?: readonly { readonly name: string; readonly peerURLs: readonly string[] }[];
  readonly alarms?: readonly object[];
  /** Of an error. */
  readonly code?: number;
  readonly message?: string;
}

export async function post(at: ReplicaUrls, path: string, body: object = {}): Promise<GatewayAnswer> {
  const response = await fetch(`${at.client}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
  return (await response.json()) as GatewayAnswer;
}

export const put = (at: ReplicaUrls, key: string, value: string): Promise<GatewayAnswer> =>
  post(at, 'kv/put', { key: btoa(key), value: btoa(value) });

/** The value, or the code of the error. */
export async function get(at: ReplicaUrls, key: string): Promise<string | number | undefined> {
  const { kvs, code } = await post(at, 'kv/range', { key: btoa(key) });
  return code ?? kvs?.map(({ value }) => atob(value))[0];
}

export const metrics = async (at: ReplicaUrls): Promise<string> =>
  (await fetch(`${at.client}/metrics`)).text();

export class ReplicaProcesses {
  /** Has a data directory for each name. */
  readonly dir = mkdtempSync(join(tmpdir(), 'edgestore-replicas-'));
  /** What all replicas have logged. */
  log = '';
  /** What runs the program. */
  runtime: readonly string[] = [process.execPath];
  readonly #children = new Map<string, ChildProcess>();

  /** Resolves when the replica is ready. */
  async start(at: ReplicaUrls, all: readonly ReplicaUrls[], flags: readonly string[] = []): Promise<void> {
    const child = spawn(this.runtime[0]!, [
      ...this.runtime.slice(1),
      ...[program, `--name=${at.name}`, `--data-dir=${join(this.dir, at.name)}`],
      ...[`--listen-client-urls=${at.client}`, `--advertise-client-urls=${at.client}`],
      ...[`--listen-peer-urls=${at.peer}`, `--initial-advertise-peer-urls=${at.peer}`],
      ...[`--initial-cluster=${initialCluster(all)}`, ...flags],
    ]);
    for (const output of [child.stdout, child.stderr])
      output.on('data', (text) => (this.log += String(text)));
    this.#children.set(at.name, child);
    await this.until(async () => (await fetch(`${at.client}/readyz`)).ok);
  }

  async startAll(all: readonly ReplicaUrls[], flags: readonly string[] = []): Promise<void> {
    await Promise.all(all.map((at) => this.start(at, all, flags)));
  }

  async kill({ name }: Pick<ReplicaUrls, 'name'>, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.#children.get(name)!;
    this.#children.delete(name);
    if (child.kill(signal)) await once(child, 'close');
  }

  async killAll(signal?: NodeJS.Signals): Promise<void> {
    await Promise.all([...this.#children.keys()].map((name) => this.kill({ name }, signal)));
  }

  /** A rejection counts as false. */
  async until(isDone: () => Promise<boolean>): Promise<void> {
    for (const deadline = Date.now() + 60_000; !(await isDone().catch(() => false)); await sleep(100))
      if (Date.now() > deadline) throw new Error(`not within a minute: ${String(isDone)}\n${this.log}`);
  }

  async close(): Promise<void> {
    await this.killAll();
    rmSync(this.dir, { recursive: true, force: true });
  }
}
