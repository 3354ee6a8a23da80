/** The proxies between the sites. They run in their own process, so that other work does not delay them. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { PeerLinks, hostsOf, urlOf } from '../../support/peer-links.ts';
import { TcpProxy } from '../../support/proxy.ts';

interface LinksConfig {
  readonly targets: readonly number[];
  readonly ports: readonly number[];
  readonly delayMs: number;
}
type Command =
  /** Cuts a member off without closing connections; null heals all links. */
  | { readonly isolate: number | null }
  /** Changes the delay between all sites, or only to and from one. */
  | { readonly delayMs: number; readonly site: number | null }
  /** Opens a port that forwards to this one with the delay between two sites. */
  | { readonly target: number };

export class Links implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #ports: readonly number[];

  private constructor(child: ChildProcess, ports: readonly number[]) {
    this.#child = child;
    this.#ports = ports;
  }

  /** See `PeerLinks.start`. */
  static async start(targets: readonly number[], ports: readonly number[], delayMs: number): Promise<Links> {
    const child = fork(fileURLToPath(import.meta.url), {
      env: { ...process.env, [START]: JSON.stringify({ targets, ports, delayMs } satisfies LinksConfig) },
    });
    await once(child, 'message');
    return new Links(child, ports);
  }

  url(member: number): string {
    return urlOf(this.#ports, member);
  }

  hosts(member: number): ReadonlyMap<string, string> {
    return hostsOf(this.#ports.length, member);
  }

  /** Cuts a member off from all others, without closing connections. */
  async isolate(member: number): Promise<void> {
    await this.#send({ isolate: member });
  }

  async healAll(): Promise<void> {
    await this.#send({ isolate: null });
  }

  /** Changes the delay between all sites, or only to and from one. */
  async setDelay(delayMs: number, site: number | null = null): Promise<void> {
    await this.#send({ delayMs, site });
  }

  /** Returns a port that forwards to this one with the delay between two sites. */
  delayed(target: number): Promise<number> {
    return this.#send({ target });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.exitCode !== null) return;
    const ended = once(this.#child, 'exit');
    this.#child.kill();
    await ended;
  }

  async #send(command: Command): Promise<number> {
    const done = once(this.#child, 'message') as Promise<[number]>;
    this.#child.send(command);
    return (await done)[0];
  }
}

const START = 'EDGESTORE_BENCH_LINKS';

async function work(
  { targets, ports, delayMs }: LinksConfig,
  respond: (answer: number) => void,
): Promise<void> {
  const pairs = await PeerLinks.start(targets, ports, delayMs);
  const execute = async (command: Command): Promise<number> => {
    if ('target' in command) return (await TcpProxy.start(command.target, { delayMs })).port;
    if ('delayMs' in command) {
      for (const from of targets.keys())
        for (const to of targets.keys())
          if ([null, from, to].includes(command.site)) pairs.shape(from, to, { delayMs: command.delayMs });
    } else if (command.isolate === null) pairs.healAll();
    else pairs.isolate(command.isolate, true);
    return 0;
  };
  process.on('disconnect', () => process.exit());
  process.on('message', (command: Command) => void execute(command).then(respond));
  respond(0);
}

const config = process.env[START];
if (config !== undefined && process.send !== undefined)
  await work(JSON.parse(config) as LinksConfig, (answer) => void process.send!(answer));
