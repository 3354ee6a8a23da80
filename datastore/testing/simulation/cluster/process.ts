/**
 * One run of the program on a simulated machine: store, replication, drain and write acknowledgements, wired
 * as in server/server.ts.
 */
import type { ApiServer } from '../../../api/server.ts';
import type { Settings } from '../../../config/settings.ts';
import type { Disk, Host, Network } from '../../../host/host.ts';
import type { Logger } from '../../../host/log.ts';
import type { DrainController } from '../../../server/lifecycle/drain.ts';
import { Removal } from '../../../server/lifecycle/removal.ts';
import type { Replication } from '../../../server/lifecycle/replication.ts';
import type { ServingState } from '../../../server/lifecycle/serving.ts';
import type { WriteAcks } from '../../../server/lifecycle/write-acks.ts';
import type { Store } from '../../../store/store.ts';
import type { StoreOptions } from '../../../store/types.ts';
import type { MachineClock } from '../../sim-clock.ts';
import { ClientConnection } from '../api/connection.ts';
import { storeEndpoint, type ClientEndpoint } from '../api/endpoint.ts';
import { grpcEndpoint } from '../api/grpc-endpoint.ts';
import type { Observer } from '../checks/observer.ts';
import { present, type Program } from './program.ts';

export class SimProcess {
  readonly clock: MachineClock;
  /** 1 for the first process on a machine. */
  readonly number: number;
  store: Store | null = null;
  replication: Replication | null = null;
  observer: Observer | null = null;
  drainController: DrainController | null = null;
  /** null if clients call the store directly. */
  api: ApiServer | null = null;
  #connection: ClientConnection | null = null;
  readonly state: ServingState;
  /** Whether it has been killed, or has ended by itself. */
  dead = false;
  /** Whether it has received SIGTERM. */
  stopping = false;
  /** Callbacks that close the connections of clients. */
  readonly connections = new Set<() => void>();
  /** Whether it may serve as far as its disk and its cluster are concerned. */
  #ready = false;
  #acks: WriteAcks | null = null;
  #removal: Removal | null = null;
  readonly program: Program;

  constructor(program: Program, clock: MachineClock, number: number) {
    this.program = program;
    this.clock = clock;
    this.number = number;
    this.state = new program.ServingState('starting');
  }

  /** Whether it serves clients. */
  get serving(): boolean {
    return this.state.reason === null && !this.dead && !this.stopping;
  }

  /** Where clients send their requests while it serves. */
  get endpoint(): ClientEndpoint {
    const { api, clock, store } = this;
    if (api === null) return storeEndpoint(store!);
    if (this.#connection === null || this.#connection.broken)
      this.#connection = new ClientConnection(clock, (socket) => api.attach(socket));
    return grpcEndpoint(this.#connection);
  }

  /** Opens the store. Rejects with the error that would end the program. */
  async open(
    settings: Settings,
    host: Host,
    log: Logger,
    options: Partial<StoreOptions>,
    onFatal: (error: unknown) => void,
  ): Promise<Store> {
    const { DrainController, identify, memberIdFor, openStore, WriteAcks } = this.program;
    const acks = (this.#acks = new WriteAcks(host.clock, settings.writeAcks));
    const store = await openStore(
      host,
      {
        dataDir: settings.dataDir,
        identify: identify(settings, host, log),
        token: settings.initialClusterToken,
        idOf: memberIdFor(settings.initialClusterToken),
        sequentialRevisions: false,
        localKeys: settings.localKeys,
        quotaBytes: settings.quotaBytes,
        deletionBytes: settings.quotaBytes < 0 ? undefined : settings.quotaBytes,
        txnOps: 128,
        watch: { progressIntervalMs: 5_000 },
        autoCompaction: { mode: 'periodic', retention: 30_000 },
        ...(settings.writeAcks > 1 ? { acknowledged: (clock: number) => acks.wait(clock) } : {}),
        awayMs: (slot) => (this.replication === null ? 0 : keeperAwayMs(this.replication, slot)),
        catchUpMs: () => this.replication?.gossip.catchUps.ownMs() ?? 0,
        onFatal,
        ...options,
      },
      log,
      // The releases up to 0.4 start no process for snapshots then.
      ...([null] as unknown as []),
    );
    this.store = store;
    this.drainController = new DrainController({
      serving: this.state,
      clock: host.clock,
      log,
      membership: store.membership,
      ready: () => this.#ready,
      announce: (draining) => this.replication?.gossip.announceDrain(draining),
      closeClients: () => {
        this.closeConnections();
        return Promise.resolve();
      },
      handOverLeases: () => {
        const others = store.membership.configuration.members.filter(
          (member) => member.id !== store.self.id && (this.replication?.reachable(member.slot) ?? false),
        );
        return others[0] === undefined ? Promise.resolve(0) : store.leases.handOver(others[0].slot);
      },
      waitForReplication: (withinMs, cancelled) =>
        this.replication?.waitForReplication(withinMs, cancelled) ?? Promise.resolve(false),
      laggingMembers: () => this.replication?.laggingMembers() ?? [],
      obstacle: () => this.replication?.drainObstacle() ?? null,
    });
    return store;
  }

  /**
   * Connects to the peers. Resolves when clients are served, or the process is stopping.
   * @param patch called with the replication as soon as it runs
   */
  async connect(
    settings: Settings,
    host: Host,
    log: Logger,
    store: Store,
    onFatal: (error: Error) => void,
    patch?: (replication: Replication) => void,
  ): Promise<void> {
    const replication = new this.program.Replication(
      { ...settings, onAck: () => this.#acks!.reported() },
      host,
      store,
      log,
      onFatal,
    );
    await replication.run();
    this.replication = replication;
    patch?.(replication);
    this.#acks!.holders = (clock) => replication.gossip.countHolders(clock);
    if (this.dead) return;
    if (this.program === present) {
      const { clock, random } = host;
      this.#removal = new Removal({ store, replication, drain: this.drainController!, clock, random, log });
      this.#removal.run();
    }
    await replication.ready.catch((error: unknown) => {
      // When the process stops before it could serve, this is no error.
      if (!this.stopping) throw error;
    });
    if (this.dead || this.stopping) return;
    this.#ready = true;
    if (this.drainController!.state === 'serving') this.state.serve();
  }

  /** Stops as on SIGTERM. */
  async stop(): Promise<void> {
    this.#removal?.stop();
    this.state.stop();
    this.stopping = true;
    this.closeConnections();
    this.#acks?.stop();
    const { replication, store } = this;
    await replication!.drain();
    await replication!.stop();
    await store!.stop();
  }

  closeConnections(): void {
    for (const close of [...this.connections]) close();
    this.connections.clear();
  }
}

/** An earlier release (`--earlier`) may have only `awayMs`. */
function keeperAwayMs(
  replication: Pick<Replication, 'awayMs'> & Partial<Pick<Replication, 'keeperAwayMs'>>,
  slot: number,
): number {
  return replication.keeperAwayMs?.(slot) ?? replication.awayMs(slot);
}

const fail = (): Promise<never> =>
  Promise.reject(Object.assign(new Error('the process is dead'), { code: 'ECRASHED' }));

/**
 * The disk as a process uses it. A killed process runs on if it handles the error of the call that it was
 * waiting for, so all its later calls must fail, too. Checks may still read its records.
 */
export function diskOf(process: Pick<SimProcess, 'dead'>, disk: Disk): Disk {
  return new Proxy(disk, {
    get(_, name: keyof Disk) {
      const call = disk[name] as (...args: unknown[]) => unknown;
      return process.dead && name !== 'openReader' ? fail : call.bind(disk);
    },
  });
}

/** The network as a process uses it. Once the process is dead, every call fails. */
export function networkOf(process: Pick<SimProcess, 'dead'>, net: Network): Network {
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
