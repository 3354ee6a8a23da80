/**
 * Read load through the Service with etcd's `benchmark`, whose clients keep their connections as long as they
 * can, and a client that counts failed reads.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { tool } from '../../tools/tools.ts';

/** The number of connections of each program. */
const CONNECTIONS = 64;
/** More than a run needs. */
const TOTAL = 100_000_000;

/** The flags with which `benchmark` reaches a URL. For https, it gets the files of etcdctl's variables. */
export const benchmarkTarget = (url: string): string[] =>
  url.startsWith('https://')
    ? [
        `--endpoints=${url}`,
        ...['cacert', 'cert', 'key'].map(
          (flag) => `--${flag}=${process.env[`ETCDCTL_${flag.toUpperCase()}`]}`,
        ),
      ]
    : [`--endpoints=${url.replace('http://', '')}`];

export class Readers {
  private readonly url: string;
  private readonly range: readonly [string, string];
  private readonly loops: { stop: boolean; child?: ChildProcess; done: Promise<void> }[] = [];

  constructor(url: string, range: readonly [string, string]) {
    this.url = url;
    this.range = range;
  }

  get count(): number {
    return this.loops.length;
  }

  /** Changes the number of programs. Each sends at most `rate` reads a second. */
  async set(count: number, rate: number): Promise<void> {
    while (this.loops.length < count) {
      const loop: (typeof this.loops)[number] = { stop: false, done: Promise.resolve() };
      loop.done = this.read(loop, rate);
      this.loops.push(loop);
    }
    const surplus = this.loops.splice(count);
    for (const loop of surplus) {
      loop.stop = true;
      loop.child?.kill('SIGKILL');
    }
    await Promise.all(surplus.map((loop) => loop.done));
  }

  private async read(loop: { stop: boolean; child?: ChildProcess }, rate: number): Promise<void> {
    const args = [
      ...benchmarkTarget(this.url),
      '--conns',
      `${CONNECTIONS}`,
      '--clients',
      `${CONNECTIONS}`,
      'range',
      ...this.range,
      '--rate',
      `${rate}`,
      '--total',
      `${TOTAL}`,
    ];
    while (!loop.stop) {
      const child = spawn(tool('benchmark'), args, { stdio: 'ignore' });
      loop.child = child;
      await new Promise((resolve) => {
        child.once('error', resolve);
        child.once('exit', resolve);
      });
      if (!loop.stop) await sleep(300);
    }
  }
}

/** Reads one key again and again, with one connection and one request at a time. */
export class SteadyReader {
  answers = 0;
  readonly failures: string[] = [];
  private stopped = false;
  private readonly done: Promise<void>;

  constructor(url: string, key: string, pauseMs: number) {
    this.done = this.loop(url, key, pauseMs);
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await this.done;
  }

  private async loop(url: string, key: string, pauseMs: number): Promise<void> {
    const rpc = new Rpc(url);
    while (!this.stopped) {
      try {
        const { kvs } = await rpc.range(key, '');
        if (kvs.length === 1) this.answers++;
        else this.failures.push(`${key} was not found`);
      } catch (error) {
        this.failures.push(String(error));
      }
      await sleep(pauseMs);
    }
    rpc.close();
  }
}
