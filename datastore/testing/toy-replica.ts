/**
 * The simplest replica that gossip can be tested on: logs of records that name what they depend on, and a map
 * in which the later write wins. There is no Yjs and no disk, but the same rules apply about what may be
 * applied when.
 */
import { crc32 } from 'node:zlib';
import type { ResponsePiece } from '../replication/gossip/response-pieces.ts';
import type { LogId } from '../replication/types.ts';
import type { MakeTestReplica, TestReplica } from './gossip-cluster.ts';
import { MalformedError } from '../base/bytes.ts';
import type { FrameOutcome, ReplicaPort, ResponseSource } from '../replication/gossip/types.ts';
import type { OutboxFrame } from '../replication/commit/outbox.ts';

interface ToyRecord {
  readonly log: LogId;
  /** Position in its log, from 1. */
  readonly clock: number;
  readonly lamport: number;
  readonly key: string;
  readonly value: string;
  /** What its author held when it wrote the record. */
  readonly deps: readonly (readonly [LogId, number])[];
}

const encode = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value));
function decode(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    throw new MalformedError('not JSON');
  }
}

interface ToyFrame {
  readonly sender: LogId;
  readonly records: readonly ToyRecord[];
  /** What the sender holds of each log, and what it knows that other members hold. */
  readonly reports: readonly (readonly [LogId, readonly (readonly [LogId, number])[]])[];
}

/** The size of a response's pieces. */
const PIECE_BYTES = 65_536;

export class ToyReplica implements ReplicaPort, TestReplica {
  readonly log: LogId;
  configNumber = 1;
  writable = true;
  /** Changes the digest, as damaged contents would. */
  damage = '';
  readonly logs = new Map<LogId, ToyRecord[]>();
  readonly #reports = new Map<LogId, readonly (readonly [LogId, number])[]>();
  readonly #listeners = new Set<(frame: OutboxFrame) => void>();
  #lamport = 0;

  constructor(log: LogId) {
    this.log = log;
  }

  get port(): ReplicaPort {
    return this;
  }

  disk(): ToyReplica {
    return this;
  }

  /** Writes a record and gives the frame to the subscribers. */
  put(key: string, value: string): void {
    const clock = this.#length(this.log) + 1;
    const record: ToyRecord = {
      log: this.log,
      clock,
      lamport: ++this.#lamport,
      key,
      value,
      deps: this.#clocks(),
    };
    this.#add(record);
    const frame: OutboxFrame = { bytes: this.#frame([record]), clock, records: 1 };
    for (const fn of this.#listeners) fn(frame);
  }

  /** Toy replicas have no deletions: the value becomes empty. */
  remove(key: string): void {
    this.put(key, '');
  }

  /** The value of each key. */
  state(): Record<string, string> {
    const best = new Map<string, ToyRecord>();
    for (const records of this.logs.values()) {
      for (const record of records) {
        const now = best.get(record.key);
        if (
          now === undefined ||
          record.lamport > now.lamport ||
          (record.lamport === now.lamport && record.log > now.log)
        )
          best.set(record.key, record);
      }
    }
    return Object.fromEntries(
      [...best].sort(([a], [b]) => (a < b ? -1 : 1)).map(([key, record]) => [key, record.value]),
    );
  }

  onFrame(fn: (frame: OutboxFrame) => void): () => void {
    this.#listeners.add(fn);
    return () => this.#listeners.delete(fn);
  }

  onWithheld(): () => void {
    return () => {};
  }

  onReportChange(): () => void {
    return () => {};
  }

  receiveFrame(bytes: Uint8Array, from: LogId): FrameOutcome {
    const frame = decode(bytes) as ToyFrame;
    if (frame.sender !== from) throw new MalformedError('frame names another sender');
    if (frame.reports.some(([, held]) => (new Map(held).get(this.log) ?? 0) > this.clock))
      return { result: 'stale', acks: [] };
    for (const [log, held] of frame.reports) this.#reports.set(log, held);
    const acks = frame.reports.map(([log, held]): [LogId, number] => [log, new Map(held).get(this.log) ?? 0]);
    const result = this.#apply(frame.records);
    if (result === 'known' && frame.records.length > 0) this.damage = '';
    return { result, acks };
  }

  vector(): Uint8Array {
    return encode(this.#clocks());
  }

  respondTo(vector: Uint8Array | null): ResponseSource {
    const theirs = new Map(vector === null ? [] : (decode(vector) as [LogId, number][]));
    const records = [...this.logs.values()].flatMap((log) => log.slice(theirs.get(log[0]?.log ?? 0) ?? 0));
    const frame = this.#frame(records);
    const pieces: Uint8Array[] = [];
    for (let at = 0; at < frame.length; at += PIECE_BYTES) pieces.push(frame.subarray(at, at + PIECE_BYTES));
    return { next: () => Promise.resolve(pieces.shift() ?? null), close() {} };
  }

  clocksIn(): ReadonlyMap<LogId, number> {
    return new Map();
  }

  receiveResponse(response: readonly ResponsePiece[], from: LogId): Promise<FrameOutcome> {
    const pieces = response.map((piece) => (piece instanceof Uint8Array ? piece : piece.read()));
    return Promise.resolve().then(() => this.receiveFrame(Buffer.concat(pieces), from));
  }

  digest(): Uint8Array {
    return encode(crc32(this.damage + JSON.stringify(this.state())));
  }

  contentsDiffer(vector: Uint8Array, digest: Uint8Array): boolean {
    decode(vector);
    return (
      Buffer.compare(vector, this.vector()) === 0 &&
      digest.length > 0 &&
      Buffer.compare(digest, this.digest()) !== 0
    );
  }

  flushed(): Promise<void> {
    return Promise.resolve();
  }

  get clock(): number {
    return this.#length(this.log);
  }

  clockOf(log: LogId): number {
    return this.#length(log);
  }

  report(others?: ReadonlySet<LogId>): Uint8Array {
    return this.#frame([], others);
  }

  lacksReported(by: LogId, except: ReadonlySet<LogId>): boolean {
    return (
      this.#reports.get(by)?.some(([log, clock]) => !except.has(log) && clock > this.clockOf(log)) ?? true
    );
  }

  reportNumbers(): ReadonlyMap<LogId, number> {
    this.#reports.set(this.log, this.#clocks());
    return new Map(
      [...this.#reports].map(([log, held]) => [log, held.reduce((sum, [, clock]) => sum + clock, 0)]),
    );
  }

  #frame(records: readonly ToyRecord[], others?: ReadonlySet<LogId>): Uint8Array {
    this.#reports.set(this.log, this.#clocks());
    const reports = [...this.#reports].filter(
      ([log]) => others === undefined || others.has(log) || log === this.log,
    );
    return encode({ sender: this.log, records, reports } satisfies ToyFrame);
  }

  #apply(records: readonly ToyRecord[]): FrameOutcome['result'] {
    const held = new Map(this.#clocks());
    const news: ToyRecord[] = [];
    for (const record of records) {
      const clock = held.get(record.log) ?? 0;
      if (record.clock <= clock) continue;
      if (record.clock !== clock + 1) return 'gap';
      held.set(record.log, record.clock);
      news.push(record);
    }
    if (!news.every((record) => record.deps.every(([log, clock]) => (held.get(log) ?? 0) >= clock)))
      return 'waiting';
    for (const record of news) this.#add(record);
    return news.length > 0 ? 'applied' : 'known';
  }

  #add(record: ToyRecord): void {
    const log = this.logs.get(record.log) ?? [];
    this.logs.set(record.log, log);
    log.push(record);
    this.#lamport = Math.max(this.#lamport, record.lamport);
  }

  #length(log: LogId): number {
    return this.logs.get(log)?.length ?? 0;
  }

  #clocks(): [LogId, number][] {
    return [...this.logs]
      .map(([log, records]): [LogId, number] => [log, records.length])
      .sort((a, b) => a[0] - b[0]);
  }
}

/** Makes toy replicas. The disk of one is the replica itself. */
export const toys: MakeTestReplica<ToyReplica> = (log, _clock, _random, disk) =>
  disk instanceof ToyReplica ? disk : new ToyReplica(log);
