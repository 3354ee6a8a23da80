/**
 * Random schedules with a few replicas: writes, deletions, frames that are lost, duplicated and reordered,
 * anti-entropy, crashes that lose everything not durable, and restarts from the journal or from a checkpoint.
 * Segments are tiny, so that garbage is collected all the time. In every second schedule members are also
 * added, replaced and removed; a removed member continues to write until it learns of its removal.
 *
 * SEED=n runs one schedule, STORMS=n runs n schedules, SHOW=1 prints what happened in them.
 */
import { expect, test } from '@jest/globals';
// For inner loops, where `expect` is too slow.
import assert from 'node:assert/strict';
import { captureReplica, loadReplica, type ReplicaCheckpoint } from './testing.ts';
import { LwwSink } from '../testing/lww-sink.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { MemoryJournal } from '../testing/memory-journal.ts';
import { answerOf } from '../testing/pulling.ts';
import { decodeFrame } from './log/frame.ts';
import { Replica } from './replica.ts';
import { compareStamps, incarnationOf, logId, slotOf, type LogId, type Stamp, type Write } from './types.ts';
import type { LogPosition, Vector } from './log/vector.ts';

function random(seed: number): () => number {
  let a = (seed * 0x9e37_79b1) >>> 0;
  return () => {
    a = (a + 0x6d2b_79f5) >>> 0;
    let t = Math.imul(a ^ (a >>> 15), a | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 4_294_967_296;
  };
}

interface IssuedWrite {
  readonly stamp: Stamp;
  /** What its author held of every log. */
  readonly held: Map<LogId, number>;
  readonly key: string;
  readonly value: string | null;
  acknowledged: boolean;
}

/** A membership configuration. */
interface Config {
  readonly number: number;
  readonly logs: readonly LogId[];
  readonly removed: readonly LogId[];
}

class StormReplica {
  readonly slot: number;
  readonly incarnation: number;
  config: Config;
  /** True once it knows that it was removed. */
  gone = false;
  readonly schedule: RandomSchedule;
  clock!: ManualClock;
  sink!: LwwSink;
  journal!: MemoryJournal;
  replica!: Replica;
  /** The newest checkpoint, and the number of journal entries that it covers. */
  checkpoint: { saved: ReplicaCheckpoint; entries: number; config: Config } | null = null;

  constructor(world: RandomSchedule, log: LogId) {
    this.schedule = world;
    this.slot = slotOf(log);
    this.incarnation = incarnationOf(log);
    this.config = world.config;
  }

  get log(): LogId {
    return logId(this.slot, this.incarnation);
  }

  learn(config: Config): void {
    if (config.number <= this.config.number) return;
    this.config = config;
    this.#tell();
    void this.replica.note('config', new Uint8Array(Buffer.from(JSON.stringify(config))));
    if (!config.logs.includes(this.log)) this.gone = true;
  }

  #tell(): void {
    this.replica.setMembers(
      this.config.logs.map((log) => ({ slot: slotOf(log), log })),
      this.config.number,
      this.config.removed,
    );
  }

  async open(entries: Uint8Array[]): Promise<void> {
    this.clock = new ManualClock();
    this.clock.lookMs = 3;
    this.sink = new LwwSink(true);
    this.journal = new MemoryJournal();
    this.journal.durable.push(...entries);
    const layout = {
      segmentRecords: 4,
      segmentBytes: 400,
      groupSegments: 3,
      pieceRecords: 2,
      pieceBytes: 100,
    };
    this.replica = new Replica({
      clock: this.clock,
      sink: this.sink,
      onFatal: (error) => this.schedule.failed(error),
      layout,
    });
    this.replica.onNote(
      'config',
      (body) => (this.config = JSON.parse(Buffer.from(body).toString()) as Config),
    );
    const journal = this.journal;
    this.replica.outbox.onFrame(({ bytes }) => {
      if (this.journal === journal) this.schedule.broadcast(this, bytes);
    });
    if (this.checkpoint !== null) {
      this.config = this.checkpoint.config;
      loadReplica(this.replica, this.sink, this.checkpoint.saved);
    }
    for (const entry of entries.slice(this.checkpoint?.entries ?? 0)) this.replica.recovery.replay(entry);
    if (!this.replica.initialised)
      void this.replica.initialise({ slot: this.slot, incarnation: this.incarnation, striding: true });
    this.replica.start(this.journal);
    this.#tell();
  }

  async crash(): Promise<void> {
    const before = this.sink.trace!;
    const durable = [...this.journal.durable];
    this.replica.stop().catch(() => {});
    await this.open(durable);
    // `moved` calls are not compared: garbage collection also changes which copy is current, outside the
    // journal.
    const comparable = (trace: readonly string[]): string[] =>
      trace.filter((line) => !line.startsWith('moved'));
    const again = comparable(this.sink.trace!);
    if (this.checkpoint === null) expect(comparable(before).slice(0, again.length)).toEqual(again);
    this.schedule.crashed(this.replica.log, this.replica.logs.docs.get(this.replica.log)!.lamport);
  }
}

class RandomSchedule {
  readonly #random: () => number;
  nodes: StormReplica[] = [];
  config: Config;
  readonly #churn: boolean;
  changes = 0;
  readonly failures: unknown[] = [];
  issued: IssuedWrite[] = [];
  readonly #first: Config;
  /** The largest number of logs in a context. */
  largestContext = 0;
  /** Number of sync batches by their result. */
  readonly batches: Record<string, number> = {};
  #net: { to: StormReplica; bytes: Uint8Array }[] = [];
  #values = 0;
  readonly #keys: number;
  readonly #loss: number;

  constructor(seed: number) {
    this.#random = random(seed);
    this.#keys = 2 + this.#int(seed % 2 === 1 ? 60 : 12);
    this.#loss = this.#random() * 0.3;
    const n = 1 + this.#int(4);
    this.#churn = seed % 2 === 1;
    this.config = {
      number: 0,
      logs: Array.from({ length: n }, (_, slot) => logId(slot, 77 + slot)),
      removed: [],
    };
    this.#first = this.config;
    for (const log of this.config.logs) this.nodes.push(new StormReplica(this, log));
  }

  /** A majority of the members replaces, removes or adds one. */
  async #change(): Promise<void> {
    const { number, logs, removed } = this.config;
    const voters = this.nodes.filter((node) => logs.includes(node.log) && !node.gone);
    const agree = voters.filter(() => this.#random() < 0.7);
    const by = this.#pick(agree);
    if (by === undefined || agree.length * 2 <= logs.length || this.changes++ > 12) return;
    for (const node of agree) node.learn(this.config);
    const dice = this.#random();
    const out = dice < 0.8 && logs.length > 1 ? this.#pick(logs.filter((log) => log !== by.log)) : undefined;
    const slot = out === undefined ? this.#int(8) : slotOf(out);
    if (out === undefined && logs.some((log) => slotOf(log) === slot)) return;
    const added = out === undefined || dice < 0.5 ? logId(slot, 1_000 + number) : null;
    this.config = {
      number: number + 1,
      logs: [...logs.filter((log) => log !== out), ...(added === null ? [] : [added])].sort((a, b) => a - b),
      removed: [
        ...removed.filter((log) => !by.replica.stability.isRetiredEverywhere(log)),
        ...(out === undefined ? [] : [out]),
      ],
    };
    for (const node of agree) if (node.log !== out) node.learn(this.config);
    // The removed member is lost, or it continues until it learns of its removal.
    if (this.#random() < 0.5) this.nodes = this.nodes.filter((node) => node.log !== out);
    if (added === null) return;
    const node = new StormReplica(this, added);
    await node.open([]);
    this.nodes.push(node);
    await this.#pull(node, by, false);
  }

  /** Two replicas exchange their configurations. @returns false if one of them learns that it was removed */
  #exchangeConfigs(a: StormReplica, b: StormReplica): boolean {
    a.learn(b.config);
    b.learn(a.config);
    this.nodes = this.nodes.filter((node) => !node.gone);
    return !a.gone && !b.gone;
  }

  #int(n: number): number {
    return Math.floor(this.#random() * n);
  }

  #pick<T>(from: readonly T[]): T {
    return from[this.#int(from.length)]!;
  }

  broadcast(from: StormReplica, bytes: Uint8Array): void {
    for (const to of this.nodes) {
      if (to === from || this.#random() < this.#loss) continue;
      this.#net.push({ to, bytes });
      if (this.#random() < 0.1) this.#net.push({ to, bytes });
    }
  }

  /** Throws as well, because the test would wait for ever for a replica that has failed. */
  failed(error: unknown): void {
    this.failures.push(error);
    throw error;
  }

  /** A crash lost all writes above this Lamport counter, which the owner may use again. */
  crashed(log: LogId, lamport: number): void {
    const lost = this.issued.filter((w) => w.stamp.log === log && w.stamp.lamport > lamport);
    expect(lost.filter((w) => w.acknowledged)).toEqual([]);
    this.issued = this.issued.filter((w) => !lost.includes(w));
  }

  #write(node: StormReplica): void {
    const writes: Write[] = [];
    const mine: IssuedWrite[] = [];
    const keys = new Set(Array.from({ length: 1 + this.#int(3) }, () => `k${this.#int(this.#keys)}`));
    const log = node.replica.log;
    for (const key of keys) {
      const value = this.#random() < 0.3 ? null : `v${this.#values++}${'x'.repeat(this.#int(60))}`;
      writes.push({
        space: 0,
        key,
        value: value === null ? null : new Uint8Array(Buffer.from(value)),
        lease: 0n,
      });
      mine.push({ stamp: { log, lamport: 0 }, held: new Map(), key, value, acknowledged: false });
    }
    const { journal } = node;
    const { durable } = node.replica.commit(writes);
    const held = new Map([...node.replica.logs.retired].map(([one, { lamport }]) => [one, lamport]));
    // Without a sync batch that is only in the documents yet.
    for (const [one, { lamport }] of node.replica.durable.capture().vector) held.set(one, lamport);
    for (const w of mine) {
      (w.stamp as { lamport: number }).lamport = node.replica.logs.lamport;
      for (const [one, lamport] of held) w.held.set(one, lamport);
    }
    this.issued.push(...mine);
    void durable.then(() => {
      if (node.journal === journal) for (const w of mine) w.acknowledged = true;
    });
  }

  /** Anti-entropy as gossip does it: in pieces, while both replicas continue to work. */
  async #pull(to: StormReplica, from: StormReplica, busy: boolean): Promise<void> {
    if (!this.#exchangeConfigs(to, from)) return;
    const all = this.#random() < 0.1;
    const pieces = await answerOf(from, all ? null : to.replica.durable.vector, 1 + this.#int(300), {
      newest: all ? 0 : to.replica.sync.report().newestRetirement,
      turn: () => {
        from.journal.held = false;
        from.journal.release();
        if (busy && this.#random() < 0.3) this.#write(from);
      },
    });
    if (busy && this.#random() < 0.1) return;
    const { replica } = to;
    const done = replica.sync.applyResponse(pieces);
    done.then(
      (result) => (this.batches[result] = (this.batches[result] ?? 0) + 1),
      (error) => this.failures.push(error),
    );
    if (!busy) return void (await to.clock.settle());
    await to.clock.turns(this.#int(30));
    if (replica.writeQueue.closed !== null)
      this.batches['seen in progress'] = (this.batches['seen in progress'] ?? 0) + 1;
    if (this.#random() < 0.3) this.#write(to);
    if (this.#random() < 0.2) await to.crash();
  }

  #deliver(): void {
    const at = this.#int(this.#net.length);
    const message = this.#net[at];
    if (message === undefined) return;
    if (this.#random() < 0.9) this.#net.splice(at, 1);
    message.to.replica.sync.applyFrame(decodeFrame(message.bytes));
  }

  #check(node: StormReplica): void {
    // While a sync batch is being applied the documents are inconsistent, but nothing of that is visible.
    if (node.replica.writeQueue.closed !== null) return;
    // A batch that is being prepared is in the documents, but does not count as held.
    const { logs, durable } = node.replica;
    const { vector } = durable.capture();
    if ([...logs.docs.values()].some(({ log, clock }) => clock !== (vector.get(log)?.clock ?? 0))) return;
    for (const { segments } of node.replica.logs.docs.values()) {
      for (const { records } of segments.values()) {
        for (const record of records) {
          for (const [log, lamport] of record.context()) {
            const held =
              log === node.replica.log
                ? node.replica.logs.lamport
                : (node.replica.logs.docs.get(log)?.lamport ??
                  node.replica.logs.retired.get(log)?.lamport ??
                  0);
            assert.ok(held >= lamport, 'a record is held without what its author had seen');
          }
        }
      }
    }
  }

  async run(steps: number): Promise<void> {
    for (const node of this.nodes) await node.open([]);
    for (let step = 0; step < steps; step++) {
      const node = this.#pick(this.nodes);
      const dice = this.#random();
      if (dice < 0.35) this.#write(node);
      else if (dice < 0.55) await node.clock.settle();
      else if (dice < 0.75) this.#deliver();
      else if (dice < 0.85) {
        const from = this.#pick(this.nodes);
        if (from !== node) await this.#pull(node, from, true);
      } else if (dice < 0.88) node.clock.advance(1000);
      else if (dice < 0.93) {
        node.journal.held = !node.journal.held;
        if (!node.journal.held) node.journal.release();
      } else if (dice < 0.95) node.journal.release(1);
      else if (dice < 0.96) this.#checkpoint(node);
      else if (dice < 0.965 && this.#churn) await this.#calm(4);
      else if (dice < 0.97) await node.crash();
      else if (dice < 0.985) await (this.#churn ? this.#change() : node.crash());
      else this.#check(node);
    }
    await this.#quiesce();
    this.#judge();
  }

  #checkpoint(node: StormReplica): void {
    // From the durable journal entries, because the replica itself may have applied more.
    const sink = new LwwSink();
    const replica = new Replica({
      clock: new ManualClock(),
      sink,
      layout: { segmentRecords: 4, segmentBytes: 400, groupSegments: 3, pieceRecords: 2, pieceBytes: 100 },
    });
    let { config } = node.checkpoint ?? { config: this.#first };
    replica.onNote('config', (body) => (config = JSON.parse(Buffer.from(body).toString()) as Config));
    if (node.checkpoint !== null) loadReplica(replica, sink, node.checkpoint.saved);
    for (const entry of node.journal.durable.slice(node.checkpoint?.entries ?? 0))
      replica.recovery.replay(entry);
    node.checkpoint = {
      saved: captureReplica(replica, sink),
      entries: node.journal.durable.length,
      config,
    };
  }

  async #quiesce(): Promise<void> {
    for (const node of this.nodes) node.learn(this.config);
    this.nodes = this.nodes.filter((node) => !node.gone);
    for (const node of this.nodes) {
      node.journal.held = false;
      node.journal.release();
      await node.clock.settle();
    }
    const state = (): string =>
      JSON.stringify(
        this.nodes.map(({ replica, sink }) => [
          [...replica.durable.vector],
          [...replica.logs.retired],
          sink.physical,
          sink.remembered,
        ]),
      );
    for (let round = 0, still = 0, before = ''; round < 200 && still < 8; round++) {
      still = state() === before ? still + 1 : 0;
      before = state();
      await this.#calm(1);
    }
    this.#net = [];
  }

  /** In each round every replica pulls from every other one. */
  async #calm(rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      for (const to of [...this.nodes]) {
        for (const from of [...this.nodes])
          if (to !== from && !to.gone && !from.gone) await this.#pull(to, from, false);
        to.clock.advance(1000);
        await to.clock.settle();
      }
    }
  }

  #judge(): void {
    expect(this.failures).toEqual([]);
    const first = this.nodes[0]!;
    const vector = first.replica.durable.vector;
    const known = (log: LogId): number =>
      vector.get(log)?.lamport ?? first.replica.logs.retired.get(log)?.lamport ?? 0;
    const last = new Map<string, IssuedWrite>();
    for (const write of this.issued) {
      const seen = write.stamp.lamport <= known(write.stamp.log);
      if (write.acknowledged && this.config.logs.includes(write.stamp.log)) expect(seen).toBe(true);
      const best = last.get(write.key);
      if (seen && (best === undefined || compareStamps(best.stamp, write.stamp) < 0))
        last.set(write.key, write);
    }
    const expected = [...last.values()].filter((w) => w.value !== null).map((w) => `${w.key}=${w.value}`);
    for (const node of this.nodes) {
      expect(node.sink.state()).toBe(expected.sort().join('\n'));
      const held = (of: Vector): [LogId, LogPosition][] =>
        [...of].filter(([, { clock }]) => clock > 0).sort(([a], [b]) => a - b);
      expect(held(node.replica.durable.vector)).toEqual(held(vector));
      const digests = ({ replica }: StormReplica): Map<LogId, number> =>
        new Map([...replica.durable.digests].filter(([, digest]) => digest !== 0).sort());
      expect(digests(node)).toEqual(digests(first));
      expect(node.sink.visible).toBe(node.replica.currentRevision);
      this.#check(node);
      this.#judgeContexts(node);
      for (const log of node.replica.logs.docs.keys()) expect(this.config.logs).toContain(log);
      expect([...node.replica.logs.retired].sort()).toEqual([...first.replica.logs.retired].sort());
    }
  }

  /** The context of a record says exactly what its author held, also of logs that it does not list. */
  #judgeContexts(node: StormReplica): void {
    const issued = new Map(this.issued.map((write) => [`${write.stamp.log}/${write.stamp.lamport}`, write]));
    const logs = [...node.replica.logs.docs.keys(), ...node.replica.logs.retired.keys()];
    for (const { segments } of node.replica.logs.docs.values()) {
      for (const record of [...segments.values()].flatMap((segment) => segment.records)) {
        const { held } = issued.get(`${record.log}/${record.lamport}`)!;
        const context = record.context();
        for (const log of logs)
          if (log !== record.log) assert.equal(context.get(log) ?? 0, held.get(log) ?? 0);
        this.largestContext = Math.max(this.largestContext, context.size);
      }
    }
  }

  get first(): StormReplica {
    return this.nodes[0]!;
  }
}

/**
 * 487: in one frame, a deletion was reported as dropped before the write that it had superseded. 115: the
 * same with a log that was retired in the same batch.
 */
const regressions = [487, 115];
const seeds =
  process.env['SEED'] === undefined
    ? [...regressions, ...Array.from({ length: Number(process.env['STORMS'] ?? 20) }, (_, i) => i + 1)]
    : [Number(process.env['SEED'])];

test('replicas converge, and no acknowledged write is lost', async () => {
  let moves = 0;
  let drops = 0;
  let forgotten = 0;
  let copies = 0;
  let retired = 0;
  const batches: Record<string, number> = {};
  for (const seed of seeds) {
    const world = new RandomSchedule(seed);
    try {
      await world.run(300);
    } catch (error) {
      throw new Error(`seed ${seed}: ${String(error)}`, { cause: error });
    }
    for (const { sink } of world.nodes) {
      moves += sink.moves;
      drops += sink.drops;
      copies += sink.copies;
    }
    retired += world.first.replica.logs.retired.size;
    for (const [what, n] of Object.entries(world.batches)) batches[what] = (batches[what] ?? 0) + n;
    forgotten += new Set(world.issued.map((w) => w.key)).size - world.first.sink.remembered;
  }
  if (process.env['SHOW'] !== undefined) console.log(batches, { moves, drops, copies, retired, forgotten });
  if (seeds.length > 10)
    for (const n of [
      moves,
      drops,
      copies,
      retired,
      forgotten,
      batches['applied'],
      batches['seen in progress'],
    ])
      expect(n).toBeGreaterThan(0);
});
