/** One run of the whole program on a simulated machine, from its flags to its gRPC server. */
import type { WitnessKey } from '../../../base/witness-key.ts';
import type { Settings } from '../../../config/settings.ts';
import type { Disk, Host, Network } from '../../../host/host.ts';
import type { Logger } from '../../../host/log.ts';
import type { NodeHost } from '../../../host/node-host.ts';
import { plainHasher } from '../../../kv/auth/testing/memory-auth.ts';
import type { DrainController } from '../../../server/lifecycle/drain.ts';
import type { StaleDataError } from '../../../server/lifecycle/errors.ts';
import type { Replication } from '../../../server/lifecycle/replication.ts';
import type { RunningReplica } from '../../../server/server.ts';
import type { Store } from '../../../store/store.ts';
import type { Discard } from '../../../store/tails.ts';
import type { StoreOptions } from '../../../store/types.ts';
import { MemoryNames } from '../../memory-names.ts';
import type { MachineClock } from '../../sim-clock.ts';
import { ClientConnection } from '../api/connection.ts';
import { storeEndpoint, type ClientEndpoint } from '../api/endpoint.ts';
import { grpcEndpoint } from '../api/grpc-endpoint.ts';
import type { Observer } from '../checks/observer.ts';
import { check } from '../checks/violation.ts';
import { peerUrl } from './node-settings.ts';
import type { Program } from './program.ts';
import { Scheduler } from './scheduler.ts';

export interface Launch extends Pick<Host, 'disk' | 'net' | 'random'> {
  readonly flags: readonly string[];
  /** The machine's name in the network. */
  readonly host: string;
  readonly log: Logger;
  /** Values that the flags do not permit, such as very short times. */
  readonly settings?: Partial<Settings>;
  /** They replace those of the program. Its `onConflict` and `onFatal` are still called, after these. */
  readonly storeOptions: Partial<StoreOptions>;
  /** If given, the process quarantines the data directory first, because of this error. */
  readonly stale?: StaleDataError | null;
  /** What the last process has found that it must discard. */
  readonly discard?: Discard | undefined;
  readonly witness?: WitnessKey | undefined;
  /** Called before the program uses its store. */
  onStore?(store: Store): void;
  /** Called with an error that ends the program, or with which a call has failed unexpectedly. */
  onFatal(error: unknown): void;
}

export class SimProcess {
  readonly program: Program;
  readonly clock: MachineClock;
  readonly scheduler: Scheduler;
  /** 1 for the first process on a machine. */
  readonly number: number;
  /** null until it is open. */
  store: Store | null = null;
  /** null until it listens. */
  replica: RunningReplica | null = null;
  observer: Observer | null = null;
  /** Whether `endpoint` uses gRPC. Otherwise it calls the store. */
  usesGrpc = false;
  /** Whether it has received SIGTERM, and so does not load its data directory again. */
  hasSignal = false;
  /** Whether it has been killed, or has ended by itself. */
  dead = false;
  /** Callbacks that close the connections of clients when it ceases to serve. */
  readonly connections = new Set<() => void>();
  /** Callbacks that break the calls of clients when it ends. */
  readonly calls = new Set<() => void>();
  #connection: ClientConnection | null = null;
  #stopped: Promise<void> | null = null;

  constructor(program: Program, clock: MachineClock, number: number) {
    this.program = program;
    this.clock = clock;
    this.scheduler = new Scheduler(clock);
    this.number = number;
  }

  get replication(): Replication | null {
    return this.replica?.parts.replication ?? null;
  }

  get drainController(): DrainController | null {
    return this.replica?.parts.drain ?? null;
  }

  /** Whether it is stopping in order. */
  get stopping(): boolean {
    return this.#stopped !== null;
  }

  /** Whether it serves clients. */
  get serving(): boolean {
    return this.replica?.parts.serving.reason === null && !this.dead && !this.stopping;
  }

  /** The gRPC connection that all its clients share. */
  get connection(): ClientConnection {
    if (this.#connection?.broken !== false) {
      const { api, parts } = this.replica!;
      const mayBeClosed = !this.serving || Boolean(parts.settings.group);
      this.#connection = new ClientConnection(this.scheduler.clock, (one) => api.attach(one), mayBeClosed);
    }
    return this.#connection;
  }

  /** Where clients send their requests while it serves. */
  get endpoint(): ClientEndpoint {
    return this.usesGrpc ? grpcEndpoint(this.connection) : storeEndpoint(this.store!);
  }

  /** Does what `edgestore serve` does. Resolves when the replica listens, and rejects if it cannot start. */
  async start(launch: Launch): Promise<RunningReplica> {
    const { program, scheduler } = this;
    const disk = diskOf(this, launch.disk);
    const command = program.configure(launch.flags, {}, () => '');
    check(command.type === 'serve', () => 'the flags do not start a replica');
    const { dataDir, joining, listenPeerUrls } = command.settings;
    if (launch.stale) await program.quarantineDataDir(disk, dataDir, launch.stale.peerURLs);
    const quarantined = await program.finishQuarantine(disk, dataDir);
    const host: NodeHost = {
      clock: scheduler.clock,
      random: launch.random,
      disk,
      // Without TLS, the program uses no more of its network than this.
      net: scheduler.network(networkOf(this, launch.net)) as NodeHost['net'],
      names: new MemoryNames(),
    };
    const replica = await program.startReplica(
      {
        ...command.settings,
        joining: joining || quarantined,
        discard: launch.discard,
        witness: launch.witness,
        listenClientUrls: [],
        // The flag takes only IP addresses, and the simulated network has only names.
        listenPeerUrls: [{ ...listenPeerUrls[0]!, url: peerUrl(launch.host) }],
        // If peers must prove that they are members, the simulated network asks for that.
        peersExposed: false,
        peerInsecure: false,
        ...launch.settings,
        simulated: {
          host,
          hasher: plainHasher,
          openStore: (storeHost, options, log) => this.#openStore(launch, storeHost, options, log),
        },
      },
      reportingFailedCalls(launch.log, (error) => launch.onFatal(error)),
      (error) => launch.onFatal(error),
    );
    this.replica = replica;
    const { serving } = replica.parts;
    serving.onChange(() => serving.reason === null || this.#disconnect());
    return replica;
  }

  /** Stops as on SIGTERM. */
  stop(): Promise<void> {
    this.#stopped ??= new Promise((resolve) => this.scheduler.run(() => resolve(this.replica!.stop())));
    this.#disconnect();
    return this.#stopped;
  }

  /** From now on it does nothing: no timer fires, and all calls of the disk and the network fail. */
  end(): void {
    this.dead = true;
    this.clock.halt();
  }

  /** Tells the clients that the process has ended. */
  closeConnections(): void {
    this.#disconnect();
    for (const breakCall of [...this.calls]) breakCall();
    this.calls.clear();
  }

  #disconnect(): void {
    if (this.#connection !== null) this.#connection.mayBeClosed = true;
    this.#connection = null;
    for (const close of [...this.connections]) close();
    this.connections.clear();
  }

  async #openStore(launch: Launch, host: Host, options: StoreOptions, log: Logger): Promise<Store> {
    const { storeOptions } = launch;
    const store = await this.program.openStore(
      host,
      {
        ...options,
        ...storeOptions,
        onConflict(conflict) {
          storeOptions.onConflict?.(conflict);
          options.onConflict?.(conflict);
        },
        onFatal(error) {
          storeOptions.onFatal?.(error);
          options.onFatal?.(error);
        },
      },
      log,
      // Release 0.4 starts no process for snapshots then.
      ...([null] as unknown as []),
    );
    if (this.dead) return fail();
    this.store = store;
    launch.onStore?.(store);
    return store;
  }
}

/** The program only logs an error of a call that is not meant for clients. */
function reportingFailedCalls(log: Logger, report: (error: unknown) => void): Logger {
  return {
    ...log,
    error(message, fields) {
      log.error(message, fields);
      if (message === 'call failed unexpectedly') report(fields?.['error']);
    },
  };
}

const fail = (): Promise<never> =>
  Promise.reject(Object.assign(new Error('the process is dead'), { code: 'ECRASHED' }));

/**
 * The disk as a process uses it. A killed process runs on if it handles the error of the call that it was
 * waiting for, so all its later calls must fail, too. Checks may still read its records.
 */
function diskOf(process: Pick<SimProcess, 'dead'>, disk: Disk): Disk {
  return new Proxy(disk, {
    get(_, name: keyof Disk) {
      const call = disk[name] as (...args: unknown[]) => unknown;
      return process.dead && name !== 'openReader' ? fail : call.bind(disk);
    },
  });
}

/** The network as a process uses it. Once the process is dead, every call fails. */
function networkOf(process: Pick<SimProcess, 'dead'>, net: Network): Network {
  return {
    dial: (url, _address, onAnswer) =>
      process.dead
        ? fail()
        : net.dial(url, undefined, onAnswer).then((link) => {
            if (!process.dead) return link;
            link.close(1001, 'gone');
            return fail();
          }),
    listen: (url, onLink) =>
      process.dead
        ? fail()
        : net.listen(url, (link) => (process.dead ? link.close(1001, 'gone') : onLink(link))),
  };
}
