/**
 * What this replica has on stable storage. Its reports to the peers, the visible revision and stability
 * (protocol rule 9) follow this state, once it is settled, and never the applied one, which a crash may take back.
 */
import type { Holdings, Stability } from '../gc/stability.ts';
import type { LogId } from '../types.ts';
import type { Vector } from '../log/vector.ts';
import type { ReplicaState } from './replica-state.ts';

export interface DurablePoint extends Holdings {
  readonly revision: number;
  /** Orders the reports of a replica: the sum of all clocks, which only grows, also across restarts. */
  readonly sequence: number;
  /** Digest of the content of every log. Logs with equal clocks have equal digests, or one is damaged. */
  readonly digests: ReadonlyMap<LogId, number>;
}

function takeOver<V>(into: Map<LogId, V>, from: ReadonlyMap<LogId, V>, log: LogId): void {
  if (from.has(log)) into.set(log, from.get(log)!);
  else into.delete(log);
}

export class DurableState {
  readonly #state: ReplicaState;
  readonly #stability: Stability;
  #point: DurablePoint = {
    revision: 0,
    vector: new Map(),
    configNumber: 0,
    newestRetirement: 0,
    sequence: 0,
    digests: new Map(),
  };
  /** Set while the logs contain a part of a sync batch or large transaction: the state before it. */
  #beforeBatch: DurablePoint | null = null;
  /**
   * Set while the documents of these logs are ahead of the sink, and clients write: the state before that.
   */
  #ahead: { readonly logs: ReadonlySet<LogId>; readonly before: DurablePoint } | null = null;
  /** Set while a large transaction is being applied: the revision before it. */
  #heldRevision: number | null = null;

  constructor(state: ReplicaState, stability: Stability) {
    this.#state = state;
    this.#stability = stability;
  }

  get point(): DurablePoint {
    return this.#point;
  }

  get revision(): number {
    return this.#point.revision;
  }

  get vector(): Vector {
    return this.#point.vector;
  }

  get digests(): ReadonlyMap<LogId, number> {
    return this.#point.digests;
  }

  /** True if everything in `held` is durable here, or was until its log was retired. */
  covers(held: Vector): boolean {
    return this.#state.logs.covers(held, this.#point.vector);
  }

  /** The highest durable Lamport counter of every log, retired logs included. */
  lamports(): Map<LogId, number> {
    const lamports = new Map<LogId, number>();
    for (const [log, { lamport }] of this.#state.logs.retired) lamports.set(log, lamport);
    for (const [log, { lamport }] of this.#point.vector) lamports.set(log, lamport);
    return lamports;
  }

  /**
   * The applied state, to be passed to `advance` once it is durable. While a sync batch is being applied this
   * is the state before the batch: a batch must not show in part (protocol rule 5).
   */
  capture(): DurablePoint {
    if (this.#beforeBatch !== null) return this.#beforeBatch;
    const { logs, currentRevision } = this.#state;
    const [vector, digests] = [logs.vector(), logs.digests()];
    const before = this.#ahead?.before;
    for (const log of this.#ahead?.logs ?? []) {
      takeOver(vector, before!.vector, log);
      takeOver(digests, before!.digests, log);
    }
    let sequence = logs.retired.clocks;
    for (const { clock } of vector.values()) sequence += clock;
    return {
      revision: this.#heldRevision ?? currentRevision,
      vector,
      // The batch was admitted under that configuration. A newer one may have removed its sender.
      configNumber: before?.configNumber ?? this.#stability.configNumber,
      newestRetirement: logs.retired.newest,
      sequence,
      digests,
    };
  }

  /** A sync batch is applied to the documents of these logs. That does not count until `documentsApplied`. */
  documentsAhead(logs: ReadonlySet<LogId>): void {
    this.#ahead = { logs, before: this.capture() };
  }

  /** Call it after `batchStarted`. */
  documentsApplied(): void {
    this.#ahead = null;
  }

  batchStarted(): void {
    this.#beforeBatch = this.capture();
  }

  batchEnded(): void {
    this.#beforeBatch = null;
  }

  /** Nothing above the present revision may become visible until `releaseRevision`. */
  holdRevision(): void {
    this.#heldRevision = this.#state.currentRevision;
  }

  releaseRevision(): void {
    this.#heldRevision = null;
  }

  /** `point` is on stable storage. */
  advance(point: DurablePoint): void {
    this.#point = point;
    this.#stability.invalidate();
  }
}
