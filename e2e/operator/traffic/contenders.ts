/** Clients that compete through one address. Each kind notices when two of them have both won. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { run } from '../../support/process.ts';
import { tool } from '../../tools/tools.ts';
import type { DeployedStore } from '../store.ts';

const RETRY_MS = 100;
const CALL_MS = 10_000;

/**
 * Increments a counter by compare-and-swap. Each increment also writes a key of its own, so that even those
 * without a response can be counted.
 */
export class Counter {
  /** The keys of the increments that were acknowledged. */
  readonly acknowledged: string[] = [];
  /** The longest time without an increment. */
  longestPauseMs = 0;
  lastError = '';
  /** The pause of each client after an increment. */
  pauseMs = 20;
  private readonly prefix: string;
  private readonly loops: Promise<void>[];
  private lastMs = performance.now();
  private stopped = false;

  constructor(url: string, prefix: string, clients: number, callMs = CALL_MS) {
    this.prefix = prefix;
    this.loops = Array.from({ length: clients }, (_, client) => this.increment(url, client, callMs));
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await Promise.all(this.loops);
  }

  /** Throws unless the counter is exact at all replicas. Call it after `stop`. */
  async check(store: DeployedStore): Promise<void> {
    this.checkKeys(await store.converged(this.prefix, 60));
  }

  /** @param keys all keys with the prefix */
  checkKeys(keys: ReadonlyMap<string, string>): void {
    const value = Number(keys.get(`${this.prefix}value`));
    assert.equal(
      value,
      keys.size - 1,
      `${keys.size - 1} increments have succeeded, but the counter is ${value}`,
    );
    const lost = this.acknowledged.filter((key) => !keys.has(key));
    assert.equal(lost.length, 0, `acknowledged increments are lost: ${lost.join(', ')}`);
  }

  private async increment(url: string, client: number, callMs: number): Promise<void> {
    let rpc = new Rpc(url, {}, callMs);
    const key = `${this.prefix}value`;
    for (let serial = 0; !this.stopped; serial++) {
      try {
        const [before] = (await rpc.range(key, '')).kvs;
        const own = `${this.prefix}by/${client}.${serial}`;
        const { succeeded } = await rpc.txn({ key, revision: Number(before?.mod_revision ?? 0) }, [
          { key, value: String(Number(before?.value.toString() ?? 0) + 1) },
          { key: own, value: '' },
        ]);
        if (!succeeded) continue;
        this.acknowledged.push(own);
        this.longestPauseMs = Math.max(this.longestPauseMs, performance.now() - this.lastMs);
        this.lastMs = performance.now();
        await sleep(this.pauseMs);
      } catch (error) {
        this.lastError = String(error);
        // While kube-proxy changes its rules, an attempt to connect can go astray and get no answer. Unlike
        // Go's client, a channel of grpc-js then waits for minutes, and repeats its last error meanwhile.
        rpc.close();
        rpc = new Rpc(url, {}, callMs);
        await sleep(RETRY_MS);
      }
    }
    rpc.close();
  }
}

/** Creates a directory while it has the lock. That fails if another client is doing the same. */
const CRITICAL_SECTION = 'mkdir "$0" || { echo overlap; exit; }; sleep 0.2; rmdir "$0"; echo alone';

/**
 * Clients of `etcdctl lock`. Some take turns at one lock. Another one holds a second lock all the time, which
 * a rival tries to get.
 */
export class Locks {
  turns = 0;
  lastError = '';
  private readonly problems: string[] = [];
  private readonly lock: readonly string[];
  private readonly loops: Promise<void>[] = [];
  private readonly children = new Set<ChildProcess>();
  private holder: { readonly child: ChildProcess; readonly key: string } | undefined;
  private stopped = false;

  private constructor(url: string) {
    this.lock = [`--endpoints=${url}`, 'lock'];
  }

  /** @param directory a path that does not exist */
  static async start(url: string, directory: string, clients: number): Promise<Locks> {
    const locks = new Locks(url);
    const child = locks.hold();
    const [line] = (await once(child.stdout!, 'data', { signal: AbortSignal.timeout(60_000) })) as [Buffer];
    locks.holder = { child, key: line.toString().split('\n')[0] ?? '' };
    locks.loops.push(locks.rival(), ...Array.from({ length: clients }, () => locks.takeTurns(directory)));
    return locks;
  }

  /** Throws if two clients have had the same lock, or if the holder has lost its own. */
  async check(store: DeployedStore): Promise<void> {
    assert.equal(this.problems.length, 0, this.problems.join('\n'));
    assert.equal(this.holder?.child.exitCode, null, 'the session of the holder has ended');
    const { key } = this.holder;
    assert.ok((await store.converged(key, 60)).has(key), `the key ${key} of the holder is gone`);
  }

  async stop(): Promise<void> {
    this.stopped = true;
    for (const child of this.children) child.kill('SIGKILL');
    await Promise.all(this.loops);
  }

  /** Prints the key once it has the lock, and keeps it. */
  private hold(): ChildProcess {
    const child = spawn(tool('etcdctl'), [...this.lock, '--ttl=30', '/locks/held'], {
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    this.children.add(child);
    child.once('close', () => this.children.delete(child));
    return child;
  }

  /** Its wait ends with an error at each move. */
  private async rival(): Promise<void> {
    while (!this.stopped) {
      const child = this.hold();
      child.stdout!.once('data', () =>
        this.problems.push('the rival got the lock that another client holds'),
      );
      await once(child, 'close');
      await sleep(RETRY_MS);
    }
  }

  private async takeTurns(directory: string): Promise<void> {
    const args = [...this.lock, '--ttl=5', '/locks/turns', '--', 'sh', '-c', CRITICAL_SECTION, directory];
    while (!this.stopped) {
      const { stdout, stderr } = await run(tool('etcdctl'), args, { timeoutMs: 120_000 });
      if (stderr !== '') this.lastError = stderr.slice(-300);
      if (stdout.includes('overlap')) this.problems.push('two clients had the lock at the same time');
      if (stdout.includes('alone')) this.turns++;
      else await sleep(RETRY_MS);
    }
  }
}
