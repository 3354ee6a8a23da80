/** A machine that runs the whole program, from its flags to its gRPC server, as `edgestore serve` does. */
import { plainHasher } from '../../../kv/auth/testing/memory-auth.ts';
import { configure } from '../../../config/config.ts';
import type { NodeHost } from '../../../host/node-host.ts';
import { RemovedError, StaleDataError } from '../../../server/lifecycle/errors.ts';
import { finishQuarantine, quarantineDataDir } from '../../../server/lifecycle/salvage/quarantine.ts';
import { startReplica, type RunningReplica } from '../../../server/server.ts';
import { MemoryDisk } from '../../memory-disk.ts';
import { MemoryNames } from '../../memory-names.ts';
import type { MemoryNet } from '../../memory-net.ts';
import type { MachineClock } from '../../sim-clock.ts';
import type { SimRandom } from '../../sim-random.ts';
import { ClientConnection } from '../api/connection.ts';
import { check, Violation } from '../checks/violation.ts';
import { DATA_DIR, peerUrl, storeOptionsOf } from '../cluster/node-settings.ts';
import { diskOf, networkOf } from '../cluster/process.ts';
import type { Timeline } from '../cluster/timeline.ts';
import { traceLogger } from '../cluster/trace.ts';
import { describeError } from '../run.ts';
import type { Plan } from './plan.ts';
import { Scheduler } from './scheduler.ts';

export interface Surroundings extends Timeline {
  readonly net: MemoryNet;
  readonly plan: Plan;
  flagsOf(machine: Machine): string[];
}

export class Process {
  readonly scheduler: Scheduler;
  /** Callbacks that break the calls of clients. */
  readonly calls = new Set<() => void>();
  /** null until it listens. */
  replica: RunningReplica | null = null;
  dead = false;
  stopping = false;
  readonly #clock: MachineClock;
  #connection: ClientConnection | null = null;

  constructor(clock: MachineClock) {
    this.#clock = clock;
    this.scheduler = new Scheduler(clock);
  }

  get connection(): ClientConnection {
    if (this.#connection?.broken !== false)
      this.#connection = new ClientConnection(
        this.scheduler.clock,
        (socket) => this.replica!.api.attach(socket),
        true,
      );
    return this.#connection;
  }

  end(): void {
    this.dead = true;
    this.#clock.halt();
    for (const breakCall of [...this.calls]) breakCall();
  }
}

export class Machine {
  readonly name: string;
  readonly site: string;
  readonly slot: number;
  disk: MemoryDisk;
  process: Process | null = null;
  /** Whether the next process gets `--group`. */
  isGrouped = false;
  /** --initial-cluster-state existing */
  isJoining = false;
  isLeaving = false;
  readonly #world: Surroundings;
  readonly #random: SimRandom;
  #starts = 0;

  constructor(world: Surroundings, site: string, slot: number) {
    this.#world = world;
    this.name = `${site}${slot}`;
    this.site = site;
    this.slot = slot;
    this.#random = world.random.fork(this.name);
    this.disk = this.emptyDisk();
  }

  /** null unless it serves clients. */
  get parts(): RunningReplica['parts'] | null {
    const parts = this.process?.replica?.parts;
    return parts?.serving.reason === null && !this.process!.stopping ? parts : null;
  }

  emptyDisk(): MemoryDisk {
    const random = this.#random;
    const slowMs = random.chance(0.3) ? 8 : 1;
    return new MemoryDisk({
      random,
      delay: (kind) =>
        kind === 'read' || kind === 'write'
          ? Promise.resolve()
          : new Promise(
              (resolve) => void this.process?.scheduler.clock.after(random.float() * slowMs, resolve),
            ),
    });
  }

  /** @param stale if given, the process quarantines the data directory first, because of this error */
  start(stale: StaleDataError | null = null): void {
    if (this.process !== null) return;
    const { clock, plan, trace } = this.#world;
    const random = this.#random.fork(`process ${++this.#starts}`);
    const process = new Process(clock.machine(0, plan.smallLimits ? random.fork('busy') : null));
    this.process = process;
    trace.add(this.name, 'starts');
    this.#run(process, random, stale).catch((error: unknown) => this.#failed(process, error));
  }

  /** A power failure also loses part of what was not on stable storage, and the peers are not told. */
  kill(how: 'process' | 'power' = 'process'): void {
    const { process } = this;
    if (process === null) return;
    this.#world.trace.add(this.name, how === 'power' ? 'loses power' : 'ends');
    this.process = null;
    process.end();
    this.#world.net.crash(this.name, how === 'power' ? 'silent' : 'reset');
    if (how === 'power') this.disk.powerLoss();
    else this.disk.processLoss();
  }

  /** Sends SIGTERM. `process` is null once it has ended. */
  terminate(): void {
    const { process } = this;
    if (process?.replica == null) return this.kill();
    if (process.stopping) return;
    process.stopping = true;
    this.#world.trace.add(this.name, 'gets SIGTERM');
    process.scheduler.run(() => {
      process.replica!.stop().then(
        () => process.dead || this.kill(),
        (error: unknown) => this.#failed(process, error),
      );
    });
  }

  async #run(process: Process, random: SimRandom, stale: StaleDataError | null): Promise<void> {
    const { net, plan, trace } = this.#world;
    const disk = diskOf(process, this.disk);
    const host: NodeHost = {
      clock: process.scheduler.clock,
      random,
      disk,
      // Without TLS, the program uses no more of its network than this.
      net: process.scheduler.network(networkOf(process, net.machine(this.name))) as NodeHost['net'],
      names: new MemoryNames(),
    };
    if (stale !== null) await quarantineDataDir(disk, DATA_DIR, stale.peerURLs);
    const joining = (await finishQuarantine(disk, DATA_DIR)) || this.isJoining;
    const command = configure(this.#world.flagsOf(this), {}, () => '');
    check(command.type === 'serve', () => 'the flags do not start a replica');
    const simulated = { host, hasher: plainHasher, storeOptions: storeOptionsOf(plan) };
    // The flag takes only IP addresses, and the simulated network has only names.
    const listenPeerUrls = [{ ...command.settings.listenPeerUrls[0]!, url: peerUrl(this.name) }];
    process.replica = await startReplica(
      { ...command.settings, joining, listenClientUrls: [], listenPeerUrls, simulated },
      traceLogger(trace, this.name),
      (error) => this.#failed(process, error),
    );
    process.replica.ready.then(
      (reason) => trace.add(this.name, `serves: ${reason}`),
      () => undefined,
    );
  }

  #failed(process: Process, error: unknown): void {
    if (process.dead) return;
    const world = this.#world;
    const isStale = error instanceof StaleDataError;
    if (!isStale && !(error instanceof RemovedError && this.isLeaving))
      return world.fail(new Violation(`${this.name} has ended with an error: ${describeError(error)}`));
    world.trace.add(this.name, error.message);
    this.kill();
    if (!isStale) return;
    world.counters.add('event data directory quarantined');
    this.start(error);
  }
}
