/**
 * One machine of a simulated cluster: a disk, and the process that runs on it now. Faults can kill the
 * process, or destroy, restore and clone the disk.
 */
import type { WitnessKey } from '../../../base/witness-key.ts';
import type { Conflict } from '../../../kv/keyspace/conflict.ts';
import { RemovedError, StaleDataError } from '../../../server/lifecycle/errors.ts';
import type { Configuration } from '../../../replication/membership/configuration.ts';
import { defaultMergerOptions } from '../../../merge/merger.ts';
import { ForgottenDeletionError } from '../../../replication/update-errors.ts';
import { slotOf, type LogId } from '../../../replication/types.ts';
import type { ReplicaParts } from '../../../server/replica-parts.ts';
import type { Store } from '../../../store/store.ts';
import { TailError } from '../../../store/tails.ts';
import type { DiskFault } from '../../memory-disk.ts';
import type { SimRandom } from '../../sim-random.ts';
import type { Contacts } from '../checks/contact.ts';
import { History } from '../checks/history.ts';
import { LocalKeysCheck } from '../checks/local-keys.ts';
import { checkMergeRecords } from '../checks/merge-records.ts';
import { Observer } from '../checks/observer.ts';
import type { KnownRecord } from '../checks/registry.ts';
import type { DiskContent } from '../checks/restart-check.ts';
import { check, Violation } from '../checks/violation.ts';
import { fenceClone } from './clone-fence.ts';
import { NodeDisk } from './node-disk.ts';
import { flagsOf, settingsOf, storeOptionsOf, type NodeConfig } from './node-settings.ts';
import { SimProcess } from './process.ts';
import { present, type Program } from './program.ts';
import { noteUnsalvagedWrites } from './unsalvaged-writes.ts';
import type { Simulation } from './simulation.ts';
import { traceLogger } from './trace.ts';

/** What a machine tells its cluster. */
export interface NodeCluster {
  /** The machine has left for good. */
  nodeLeft(node: SimNode): void;
  /** The machine runs on another disk now, from which no client has read yet. */
  historyCleared(node: SimNode): void;
  committed(node: SimNode, record: KnownRecord): void;
  configurationSeen(configuration: Configuration): void;
  /** Which machines are in touch. */
  readonly contacts: Contacts;
  /** The machine on which a process runs; undefined: the process has ended. */
  findProcess(process: object): SimNode | undefined;
  /** Starts the machine again after a random time. */
  restartLater(node: SimNode): void;
}

export class SimNode {
  readonly name: string;
  readonly slot: number;
  readonly host: string;
  /** '' in runs without groups. */
  readonly site: string;
  readonly disk: NodeDisk;
  readonly history: History;
  process: SimProcess | null = null;
  /** Returns the faults of the next disk calls. The nemesis sets it. */
  diskFault: ((kind: string, number: number) => DiskFault | undefined) | null = null;
  wallSkewMs = 0;
  /** Whether clients have been served from the present disk. */
  served = false;
  /** Whether the machine has left the cluster. It never starts again. */
  left = false;
  /** Whether the next process gets `--group`, with the name of the site. */
  isGrouped = false;
  /** Further flags that it gets then. */
  groupFlags: readonly string[] = [];
  /** Gives a process its witness. */
  witnessFor: ((process: SimProcess) => WitnessKey | undefined) | null = null;
  /** If not, the run fails when the replica finds that it was removed. */
  mayBeRemoved = true;
  readonly #simulation: Simulation;
  readonly #cluster: NodeCluster;
  #config: NodeConfig;
  readonly #random: SimRandom;
  readonly #localKeys = new LocalKeysCheck();
  /** --initial-cluster-state existing: also set when a new disk replaces the first one. */
  #joining: boolean;
  /** On a clone: the logs of its original. */
  #sharedLogs: ReadonlySet<LogId> | null = null;
  #processes = 0;
  /** What the last process ran whose store was opened. */
  #lastProgram: Program | null = null;
  /** What the next process runs. */
  #program: Program;
  /** What the last process held durably. */
  #lastHeld: ReadonlyMap<LogId, number> = new Map();
  /** The most that any process that has ended held durably, on whichever disk. */
  readonly #formerlyHeld = new Map<LogId, number>();
  /** Whether the last process had voted for a configuration that may have been decided. */
  #undecided = false;

  /** @param number how many machines there were before; its random numbers depend on it */
  constructor(simulation: Simulation, cluster: NodeCluster, config: NodeConfig, number: number) {
    this.#simulation = simulation;
    this.#cluster = cluster;
    this.#config = config;
    this.name = config.name;
    this.slot = config.slot;
    this.host = config.host;
    this.site = config.site ?? '';
    this.#joining = config.joining;
    this.#random = simulation.random.fork(`${config.host} ${number}`);
    this.#program = simulation.drawProgram(config.host);
    this.history = new History(config.host);
    this.disk = new NodeDisk(
      simulation,
      this.#random,
      (kind, call) => this.#faultOf(kind, call),
      (fn) => (this.process === null ? fn() : this.process.scheduler.run(fn)),
    );
  }

  /** Returns another machine with a copy of the present disk. It runs one process and then leaves. */
  clone(number: number): SimNode {
    const config = { ...this.#config, host: `${this.host}x`, joining: this.#joining };
    const clone = new SimNode(this.#simulation, this.#cluster, config, number);
    clone.disk.cloneFrom(this.disk);
    clone.#program = this.#program;
    // The log that the original writes now counts even if it is still empty.
    const current = this.process?.store?.replica.log;
    clone.#sharedLogs = new Set(current === undefined ? this.disk.logs : [...this.disk.logs, current]);
    return clone;
  }

  get isClone(): boolean {
    return this.#sharedLogs !== null;
  }

  get serving(): boolean {
    return this.process?.serving ?? false;
  }

  /** null unless it serves clients. */
  get parts(): ReplicaParts | null {
    return this.serving ? this.process!.replica!.parts : null;
  }

  /** Whether it has served from its present disk, and that disk is not being replaced. */
  get settled(): boolean {
    return this.served && !this.disk.quarantining && this.disk.content === 'current';
  }

  /** The highest Lamport counter of each log that is durable here. */
  get held(): ReadonlyMap<LogId, number> {
    return (this.process?.observer ?? null) === null
      ? this.#lastHeld
      : this.process!.store!.replica.durable.lamports();
  }

  /** The highest Lamport counter of a log that is durable here, or was on an earlier disk. */
  everHeld(log: LogId): number {
    return Math.max(this.held.get(log) ?? 0, this.#formerlyHeld.get(log) ?? 0);
  }

  /** Whether it has voted for a configuration that may have been decided without being announced yet. */
  get undecided(): boolean {
    return this.process?.store?.membership.undecided ?? this.#undecided;
  }

  /**
   * Whether this replica can tell the other's revisions from its own: it must know that the other is or was a
   * member. A clone and its original cannot be told apart.
   */
  knows(other: SimNode): boolean {
    if (this.name === other.name && (this.isClone || other.isClone)) return false;
    const { membership, replica } = this.process!.store!;
    return (
      membership.configuration.members.some((member) => member.slot === other.slot) ||
      [...replica.logs.docs.keys(), ...replica.logs.retired.keys()].some((log) => slotOf(log) === other.slot)
    );
  }

  /** Whether it runs an earlier release, or would after a restart. */
  get outdated(): boolean {
    return this.#program !== present || (this.process !== null && this.process.program !== present);
  }

  /** Restarts it with the present release. A fault may interrupt that; then a later process runs it. */
  upgrade(): void {
    if (!this.outdated || this.left) return;
    this.#simulation.trace.add(this.host, 'is upgraded');
    this.#simulation.counters.add('event upgraded');
    if ((this.process?.store?.keyspace.siblings?.size ?? 0) > 0)
      this.#simulation.counters.add('event upgraded with siblings');
    this.#program = present;
    this.#simulation.background(async () => {
      await this.stop();
      this.start();
    });
  }

  /** Replaces the disk by an empty one. @param joining false: it starts with the flags of a new cluster */
  loseDisk(joining = true): void {
    this.kill('process');
    this.#simulation.trace.add(this.host, 'loses its disk');
    this.#simulation.counters.add('fault lost disk');
    this.disk.replace();
    this.#localKeys.clear();
    this.#clearHistory();
    this.#joining = joining;
  }

  /** --initial-cluster: slots by name. A change takes effect at the next start. */
  get initialCluster(): ReadonlyMap<string, number> {
    return this.#config.initial;
  }

  set initialCluster(initial: ReadonlyMap<string, number>) {
    this.#config = { ...this.#config, initial };
  }

  backUpDisk(): void {
    this.disk.backUp();
    this.#simulation.counters.add('fault disk backed up');
  }

  /** Replaces the disk by its backup. Clients may see later revisions again, with other changes, or never. */
  restoreDisk(): void {
    this.kill('process');
    this.#simulation.trace.add(this.host, 'gets an old copy of its disk');
    this.#simulation.counters.add('fault disk restored');
    this.disk.restore();
    this.#localKeys.clear();
    this.#clearHistory();
  }

  /**
   * The machine was removed, or is gone for good.
   * @param drained whether a drain was complete: then no acknowledged write may be lost
   */
  leave(drained = false): void {
    if (this.left) return;
    this.kill('process');
    this.left = true;
    this.#simulation.trace.add(this.host, 'leaves');
    this.#cluster.nodeLeft(this);
    if (drained) return this.disk.retire();
    this.disk.destroy();
    this.#clearHistory();
  }

  #clearHistory(): void {
    this.served = false;
    this.history.clear();
    this.#cluster.historyCleared(this);
  }

  /**
   * Starts a process and returns at once.
   * @param cause why the last run has ended: the process first quarantines its directory, or discards a tail
   */
  start(cause: StaleDataError | TailError | null = null): void {
    if (this.process !== null || this.left) return;
    const process = new SimProcess(
      this.#program,
      this.#simulation.clock.machine(
        this.wallSkewMs,
        this.#simulation.options.smallLimits ? this.#random.fork(`busy ${this.#processes}`) : null,
      ),
      ++this.#processes,
    );
    this.process = process;
    this.#simulation.trace.add(this.host, `starts process ${process.number}`);
    this.#run(process, cause).catch((error: unknown) => this.processFailed(process, error));
  }

  /** Ends the process at once. A power failure also loses part of what was not on stable storage. */
  kill(how: 'process' | 'power' = 'process'): void {
    const process = this.process;
    if (process === null) return;
    this.#simulation.trace.add(this.host, how === 'power' ? 'loses power' : 'is killed');
    this.#simulation.counters.add(how === 'power' ? 'fault power loss' : 'fault kill');
    this.process = null;
    process.end();
    this.diskFault = null;
    if (process.observer !== null) this.#lastHeld = process.store!.replica.durable.lamports();
    for (const log of this.#lastHeld.keys()) this.#formerlyHeld.set(log, this.everHeld(log));
    if (process.observer !== null && this.served) this.#localKeys.processEnds(process.store!);
    this.#undecided = process.store?.membership.undecided ?? this.#undecided;
    // An election after a silence is the harder case.
    const isSilent = how === 'power' && (this.#simulation.hasGroups || this.#random.chance(0.5));
    this.#simulation.net.crash(this.host, isSilent ? 'silent' : 'reset');
    if (how === 'power') this.disk.files.powerLoss();
    else this.disk.files.processLoss();
    process.closeConnections();
    if (this.isClone && !this.left) this.leave();
  }

  /** Sends SIGTERM and returns at once. `process` is null once it has ended. */
  terminate(): void {
    this.#simulation.background(() => this.stop());
  }

  /** Stops the process as SIGTERM does. */
  async stop(): Promise<void> {
    const process = this.process;
    if (process?.replica == null) return this.kill('process');
    this.#simulation.trace.add(this.host, 'stops');
    this.#simulation.counters.add('fault orderly restart');
    process.hasSignal = true;
    await this.#end(process);
  }

  /** @returns whether the process has ended by this call, and not by a fault or an earlier one */
  async #end(process: SimProcess): Promise<boolean> {
    try {
      await process.stop();
    } catch (error) {
      this.processFailed(process, error);
      return false;
    }
    if (process.dead || this.process !== process) return false;
    this.kill('process');
    return true;
  }

  #faultOf(kind: string, number: number): DiskFault | undefined {
    const fault = this.diskFault?.(kind, number);
    if (fault === undefined) return undefined;
    const { counters, trace, clock } = this.#simulation;
    counters.add(`fault disk ${fault}`);
    trace.add(this.host, `disk call ${kind}: ${fault}`);
    if (fault === 'crash') {
      const process = this.process;
      const how = this.#random.chance(0.7) ? 'power' : 'process';
      clock.after(20, () => {
        if (process !== null) this.#crash(process, how);
      });
    }
    return fault;
  }

  #crash(process: SimProcess, how: 'process' | 'power'): void {
    if (this.process !== process) return;
    this.kill(how);
    this.#cluster.restartLater(this);
  }

  /**
   * The program would end with this error. Expected are errors of the disk, and errors that say that the
   * cluster has continued without this replica. Any other error fails the run.
   */
  processFailed(process: SimProcess, error: unknown): void {
    if (this.process !== process || process.dead) return;
    const { trace, clock, counters } = this.#simulation;
    const code = (error as { code?: unknown }).code;
    if (code === 'EIO' || code === 'ENOSPC' || code === 'ECRASHED') {
      trace.add(this.host, `the process ends: ${code}`);
      this.#simulation.expectError(error);
      process.end();
      clock.after(1, () => this.#crash(process, this.#random.chance(0.3) ? 'power' : 'process'));
    } else if (error instanceof StaleDataError) {
      // As in the program: the directory is quarantined, and the replica starts again with an empty one.
      trace.add(this.host, `quarantines its data directory: ${error.message}`);
      counters.add('event data directory quarantined');
      this.disk.quarantining = true;
      this.disk.restored = false;
      process.end();
      clock.after(1, () => {
        if (this.process !== process) return;
        this.kill('process');
        this.start(error);
      });
    } else if (error instanceof TailError) {
      counters.add(error.discard.startsNewLog ? 'event tail discarded with its log' : 'event tail discarded');
      // As in the program: the replica stops in order, and starts again unless it has got a signal.
      this.#simulation.background(async () => {
        const isOwnEnd = await this.#end(process);
        if (isOwnEnd && !process.hasSignal) this.start(error);
      });
    } else if (error instanceof RemovedError && this.mayBeRemoved) {
      trace.add(this.host, 'finds that it was removed');
      counters.add('event removed');
      process.end();
      clock.after(1, () => this.leave(process.drainController?.state === 'drained'));
    } else if (error instanceof Error && error.name === 'DiskFullError') {
      clock.after(1, () => this.#crash(process, 'process'));
    } else this.#simulation.fail(unexpectedEnd(this.host, error));
  }

  /** The program takes a forgotten deletion as proof of an old copy of the disk. That must be true. */
  #storeFailed(process: SimProcess, error: unknown): void {
    if (!(error instanceof ForgottenDeletionError) || process.dead) return;
    const { counters, registry } = this.#simulation;
    // A member that has the put from a copy may lack the deletion, too.
    if (this.isClone || this.disk.restored || registry.withdrawals.wasPassedOn)
      counters.add('event old copy noticed late');
    else this.#simulation.fail(unexpectedEnd(this.host, error));
  }

  async #run(process: SimProcess, cause: StaleDataError | TailError | null): Promise<void> {
    const simulation = this.#simulation;
    const { bug, trace, options } = simulation;
    const random = this.#random.fork(`life ${process.number}`);
    const { program } = process;
    const table = options.defaultTable === true ? defaultMergerOptions : simulation.merging;
    const merging = program === present ? table : simulation.earlierMerging;
    const onConflict = (conflict: Conflict): void => {
      check(conflict.rule !== 'failed', () => `the merge of ${conflict.key} has thrown`);
      if (process.observer === null || bug.conflict?.() === false) return;
      process.observer.conflict(conflict);
      simulation.salvaged.add(conflict.loser, `${conflict.space}${conflict.key}`);
    };
    const { parts, ready } = await process.start({
      flags: [
        ...flagsOf({ ...this.#config, joining: this.#joining }, options),
        ...(this.isGrouped ? [`--group=${this.site}`, ...this.groupFlags] : []),
      ],
      host: this.host,
      disk: bug.disk?.(this.disk.files) ?? this.disk.files,
      net: simulation.networkAt(this.host, process.clock, random),
      random,
      log: traceLogger(trace, this.host),
      settings: settingsOf(options),
      storeOptions: {
        ...storeOptionsOf(options),
        merging,
        onConflict,
        onFatal: (error) => this.#storeFailed(process, error),
      },
      witness: this.witnessFor?.(process),
      stale: cause instanceof StaleDataError ? cause : null,
      discard: cause instanceof TailError ? cause.discard : undefined,
      onStore: (store) => this.#storeOpened(process, store),
      onFatal: (error) => this.processFailed(process, error),
    });
    const { store, replication } = parts;
    process.usesGrpc = options.grpc && program === present;
    bug.replication?.(replication, store);
    await ready.catch((error: unknown) => {
      // When the process stops before it could serve, this is no error.
      if (!process.stopping) throw error;
    });
    if (process.dead || process.stopping) return;
    // Earlier releases do not salvage local keys.
    if (process.observer !== null && !simulation.mixesReleases) this.#localKeys.check(this.host, store);
    this.served = true;
    trace.add(this.host, `serves at revision ${store.keyspace.visibleRevision}`);
  }

  #storeOpened(process: SimProcess, store: Store): void {
    const simulation = this.#simulation;
    this.#checkIdentity(store);
    this.#cluster.configurationSeen(store.membership.configuration);
    store.membership.onChange((configuration) => this.#cluster.configurationSeen(configuration));
    if (simulation.hasGroups) return this.#addLog(store.replica.log);
    this.#observe(process, store);
    noteUnsalvagedWrites(simulation, store);
    if (process.program === present) checkMergeRecords(this.host, store, simulation.counters);
    if (this.#sharedLogs !== null)
      fenceClone(store, this.#sharedLogs, () => {
        simulation.counters.add('event clone not noticed');
        this.kill('process');
        throw Object.assign(new Error('the clone ends'), { code: 'ECRASHED' });
      });
    simulation.sentFrames.listen(store.replica);
    simulation.bug.store?.(store, process.number);
  }

  #observe(process: SimProcess, store: Store): void {
    const { registry, counters, options, trace, leaseModel, clock } = this.#simulation;
    process.observer = new Observer(store, {
      name: this.host,
      registry,
      history: this.history,
      disk: this.disk.files,
      random: this.#random.fork(`checks ${process.number}`),
      counters,
      localKeys: options.localKeys,
      mergesAlike: this.#simulation.mergesAlike,
      log: (message) => trace.add(this.host, message),
      fail: (error) => this.#simulation.fail(error),
      onCommit: (record) => {
        // The log changes while the process runs if no other member could verify the disk.
        this.#addLog(record.log);
        this.#cluster.committed(this, record);
        leaseModel.checkExpiry(record, process, this.name, clock.monotonicMs(), ({ id, renewedBy }) => {
          const renewer = this.#cluster.findProcess(renewedBy);
          return {
            isKeeper: renewer !== undefined && renewer.slot === registry.keeperOf(id, record),
            touchMs: renewer === undefined ? 0 : this.#cluster.contacts.touchMs(this.host, renewer.host),
          };
        });
      },
    });
    this.#addLog(store.replica.log);
    process.observer.attach(this.disk.logs, this.#contentFor(process));
    if (this.disk.content === 'restored') this.disk.content = 'current';
  }

  #contentFor({ program }: SimProcess): DiskContent {
    const last = this.#lastProgram;
    this.#lastProgram = program;
    if (this.disk.content !== 'current' || last === program || !this.#simulation.upgradeCompacts)
      return this.disk.content;
    // The replica makes its clients list again.
    this.#cluster.historyCleared(this);
    return 'upgraded';
  }

  #addLog(log: LogId): void {
    if (this.#sharedLogs?.has(log) !== true) this.disk.logs.add(log);
  }

  /** Finds out whether the store runs on the data directory of before or on an empty one. */
  #checkIdentity(store: Store): void {
    if (this.disk.quarantining && !this.disk.logs.has(store.replica.log)) {
      this.disk.quarantined();
      this.#clearHistory();
    }
    // The store of release 0.6.0 or earlier has no `mode`.
    if (store.notes.get('readiness') !== undefined) return;
    check(
      !this.served,
      () => `${this.host} has served clients before, but now starts as if its data directory were empty`,
    );
    this.history.clear();
  }
}

function unexpectedEnd(host: string, error: unknown): Violation {
  if (error instanceof Violation) return error;
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return new Violation(`${host}: the process ended with an unexpected error: ${text}`);
}
