/**
 * Measures the memory of an object with and without merging. Real objects of every kind are put and updated
 * once, then history is compacted and garbage is collected. Two replicas run in one process without network
 * and checkpoints, so that equal runs differ by only a few bytes. It has to run without optimization
 * (`--no-opt --no-sparkplug`), because machine code also counts.
 */
import { appendFileSync, mkdirSync } from 'node:fs';
import { setImmediate as turn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { nodeClock } from '../../../datastore/host/node-clock.ts';
import { createHost } from '../../../datastore/host/node-host.ts';
import { journalFileId, pathOfFile } from '../../../datastore/disk/journal/folder.ts';
import type { Address } from '../../../datastore/disk/journal/types.ts';
import { defaultMergerOptions } from '../../../datastore/merge/merger.ts';
import { changeObject } from '../../../datastore/merge/testing/changes.ts';
import { corpus } from '../../../datastore/merge/testing/corpus.ts';
import { decodeFrame } from '../../../datastore/replication/log/frame.ts';
import { Space } from '../../../datastore/replication/types.ts';
import { StateMachine } from '../../../datastore/store/state-machine.ts';
import { MemoryJournal } from '../../../datastore/testing/memory-journal.ts';
import { TempDir } from '../../support/temp.ts';

const BATCH = 100;
/** The number of objects that are written before the first measurement, so that all code is loaded. */
const WARM = 2_000;
const FILE = journalFileId(1);

/** Appends to one file, from which the engine reads. It makes no checkpoints, and never waits. */
class PlainJournal extends MemoryJournal {
  readonly #path: string;
  #bytes = 0;

  constructor(dir: string) {
    super();
    mkdirSync(dir);
    this.#path = pathOfFile(dir, FILE);
  }

  override append(entries: readonly Uint8Array[]): Promise<readonly Address[]> {
    appendFileSync(this.#path, Buffer.concat(entries));
    return Promise.resolve(
      entries.map(({ length }) => ({ file: FILE, offset: (this.#bytes += length) - length })),
    );
  }
}

class ReplicaPair {
  readonly #machines: readonly StateMachine[];
  readonly #frames: Uint8Array[] = [];
  readonly #dirs: readonly string[];

  constructor(merge: 'off' | 'field', temp: TempDir) {
    this.#dirs = [temp.join('a'), temp.join('b')];
    // Timers never fire.
    const clock = { ...nodeClock, after: () => ({ cancel() {} }) };
    this.#machines = this.#dirs.map(
      (dir) =>
        new StateMachine({
          clock,
          files: { disk: createHost().disk, dir, cacheBytes: 0 },
          merging: merge === 'field' ? defaultMergerOptions : null,
          onFatal: (error) => {
            throw error;
          },
        }),
    );
    this.#machines[0]!.replica.outbox.onFrame(({ bytes }) => this.#frames.push(bytes));
  }

  async start(): Promise<void> {
    for (const [i, { keyspace, replica }] of this.#machines.entries()) {
      replica.start(new PlainJournal(this.#dirs[i]!));
      const initialised = replica.initialise({ slot: i + 1, incarnation: i + 1, striding: true });
      if (keyspace.appliedRevision < replica.currentRevision) keyspace.sink.advanced(replica.currentRevision);
      await initialised;
    }
    const members = this.#machines.map(({ replica }, i) => ({ slot: i + 1, log: replica.log }));
    for (const { replica } of this.#machines) replica.setMembers(members);
  }

  async write(objects: number, valueOf: (i: number) => Uint8Array): Promise<void> {
    const [a, b] = this.#machines as [StateMachine, StateMachine];
    for (let i = 0; i < objects; i += BATCH) {
      for (let j = i; j < Math.min(objects, i + BATCH); j++)
        a.replica.commit([
          {
            space: Space.client,
            key: `/registry/k${j % 100}/bench/object-${j}`,
            value: valueOf(j),
            lease: 0n,
          },
        ]);
      await a.replica.flushed();
      for (const frame of this.#frames.splice(0)) b.replica.sync.applyFrame(decodeFrame(frame));
      await b.replica.flushed();
      a.replica.sync.learnReport(b.replica.sync.report());
      b.replica.sync.learnReport(a.replica.sync.report());
    }
    for (const { keyspace, replica } of this.#machines) await replica.compact(keyspace.appliedRevision);
    for (const { keyspace } of this.#machines) await keyspace.compactor.whenFreed(keyspace.appliedRevision);
    for (const { storage } of this.#machines) while (storage.needsSweep) storage.sweep();
    for (let i = 0; i < 1_000; i++) await turn();
  }

  /**
   * Puts and then updates each object.
   * @returns the memory in use afterwards
   */
  async memoryAfter(
    objects: number,
    values: readonly { readonly first: Uint8Array; readonly second: Uint8Array }[],
  ): Promise<number> {
    await this.write(objects, (i) => values[i % values.length]!.first);
    await this.write(objects, (i) => values[i % values.length]!.second);
    return memoryInUse();
  }

  close(): void {
    for (const machine of this.#machines) machine.close();
  }
}

/** The bytes for each object at one replica, which is half of what both replicas need. */
export async function memory(merge: 'off' | 'field', objects: number): Promise<number> {
  const values = [...corpus().values()].map((first) => ({
    first,
    second: Buffer.from(
      changeObject(first, { 'metadata/generation': 2, 'metadata/annotations/seen': 'once' }),
    ),
  }));
  await using temp = TempDir.create('merge-memory');
  const pair = new ReplicaPair(merge, temp);
  await pair.start();
  const before = await pair.memoryAfter(WARM, values);
  const after = await pair.memoryAfter(objects + WARM, values);
  pair.close();
  return (after - before) / objects / 2;
}

function memoryInUse(): number {
  setFlagsFromString('--expose-gc');
  const gc = runInNewContext('gc') as () => void;
  // One collection can release objects that only the next one frees.
  for (let i = 0; i < 4; i++) gc();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}
