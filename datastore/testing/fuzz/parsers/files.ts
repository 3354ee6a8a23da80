/** The files of the data directory: journal, checkpoint, and the snapshot of an earlier release. */
import { Readable } from 'node:stream';
import { crc32 } from 'node:zlib';
import { MalformedError } from '../../../base/bytes.ts';
import { DamagedError, NewerVersionError } from '../../../disk/journal/errors.ts';
import { journalPath, snapshotPath } from '../../../disk/journal/folder.ts';
import {
  CHUNK_HEADER_BYTES,
  FILE_HEADER_BYTES,
  Magic,
  RECORD_HEADER_BYTES,
  SNAPSHOT_VERSION,
  VERSION,
  alignUp,
  encodeFileHeader,
  encodeRecord,
  encodeTrailer,
  recordBytes,
} from '../../../disk/journal/format.ts';
import { replay } from '../../../disk/journal/replay.ts';
import type { RecoveredState } from '../../../disk/journal/types.ts';
import { decodeEntry } from '../../../replication/commit/journal-entry.ts';
import { StateMachine } from '../../../store/state-machine.ts';
import { nodeClock } from '../../../host/node-clock.ts';
import { MemoryDisk } from '../../memory-disk.ts';
import type { SimRandom } from '../../sim-random.ts';
import { mutate } from '../mutate.ts';
import { oldSnapshot } from '../old-snapshot.ts';
import { recording } from '../recording.ts';
import type { Parser } from '../runner.ts';

/** Keeps what it gets, and decodes the entries. */
class Contents implements RecoveredState {
  readonly parts: Uint8Array[] = [];

  async loadCheckpoint(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const chunk of chunks) this.parts.push(chunk);
  }
  applyEntryInSteps(entry: Uint8Array): Iterable<void> {
    decodeEntry(entry);
    this.parts.push(entry);
    return [];
  }
}

/** A journal file with some of the entries. */
function journalFile(
  random: SimRandom,
  entries: readonly Uint8Array[],
  salt: number,
): [Buffer, Uint8Array[]] {
  const written: Uint8Array[] = [];
  const parts = [encodeFileHeader(Magic.journal, { version: VERSION, salt, number: 1, sequence: 1 })];
  for (let sequence = 1; sequence <= 1 + random.below(6); sequence++) {
    const batch = Array.from({ length: 1 + random.below(3) }, () => random.pick(entries));
    const record = Buffer.alloc(recordBytes(batch));
    encodeRecord(record, batch, sequence, salt);
    parts.push(record);
    written.push(...batch);
  }
  return [Buffer.concat([...parts, Buffer.alloc(8 * random.below(20))]), written];
}

/** Corrects the checksums of all records whose lengths fit. */
function sealRecords(file: Buffer, salt: number): void {
  for (let at = FILE_HEADER_BYTES; at + RECORD_HEADER_BYTES <= file.length;) {
    const from = at + RECORD_HEADER_BYTES;
    const length = file.readUInt32LE(at + 4);
    if (length === 0 || from + length > file.length) return;
    file.writeUInt32LE(crc32(file.subarray(from, from + length), salt), at + 24);
    file.writeUInt32LE(crc32(file.subarray(at + 4, from), salt), at);
    at = from + alignUp(length);
  }
}

/** @returns whether the error says that the data directory cannot be read */
const isRefusal = (error: unknown): boolean =>
  error instanceof DamagedError ||
  error instanceof NewerVersionError ||
  (error as Error).cause instanceof MalformedError;

const isBeginning = (parts: readonly Uint8Array[], whole: readonly Uint8Array[]): boolean =>
  parts.length <= whole.length && parts.every((part, i) => Buffer.compare(part, whole[i]!) === 0);

export const journal: Parser = {
  name: 'journal',
  description: 'journal files; only what was written is recovered, in order',
  async open(state) {
    const { entries } = await recording();
    return {
      async feed(random) {
        const salt = random.uint32();
        const [file, written] = journalFile(random, entries, salt);
        const bytes = random.chance(0.1) ? file : mutate(random, file, entries);
        const sealed = random.chance(0.5);
        if (sealed) sealRecords(bytes, salt);
        const disk = new MemoryDisk({ random: state });
        disk.poke(journalPath('d', random.chance(0.98) ? 1 : random.below(4)), bytes);
        if (random.chance(0.05)) disk.poke(journalPath('d', 1 + random.below(3)), file);
        const contents = new Contents();
        try {
          await replay({ disk, clock: nodeClock }, 'd', contents);
        } catch (error) {
          if (isRefusal(error)) return 'refused';
          throw error;
        }
        if (!sealed && !isBeginning(contents.parts, written))
          throw new Error('recovered what was not written');
        return contents.parts.length === written.length ? 'all recovered' : 'beginning recovered';
      },
    };
  },
};

function snapshotFile(chunks: readonly Uint8Array[], salt: number, version: number): Buffer {
  const parts = [encodeFileHeader(Magic.snapshot, { version, salt, number: 1, sequence: 9 })];
  let crc = salt;
  let total = 0;
  for (const chunk of chunks) {
    crc = crc32(chunk, crc);
    total += chunk.length;
    const head = Buffer.alloc(CHUNK_HEADER_BYTES);
    head.writeUInt32LE(chunk.length, 0);
    head.writeUInt32LE(crc, 4);
    parts.push(head, chunk);
  }
  return Buffer.concat([...parts, encodeTrailer(chunks.length, total, crc)]);
}

/** @param recorded gives the chunks of a valid file */
const snapshotParser = (
  version: number,
  recorded: () => Promise<readonly Uint8Array[]>,
): Pick<Parser, 'open'> => ({
  async open(state) {
    const chunks = await recorded();
    if ((await load(chunks)) !== 'loaded') throw new Error('the valid chunks cannot be loaded');
    const salt = state.uint32();
    const file = snapshotFile(chunks, salt, version);
    const header = encodeFileHeader(Magic.journal, { version: VERSION, salt, number: 2, sequence: 9 });
    return {
      async feed(random) {
        if (random.chance(0.5)) return loadChanged(random, chunks);
        const disk = new MemoryDisk({ random: state });
        disk.poke(snapshotPath('d', 1), random.chance(0.1) ? file : mutate(random, file, chunks));
        disk.poke(journalPath('d', 2), header);
        const contents = new Contents();
        try {
          await replay({ disk, clock: nodeClock }, 'd', contents);
        } catch (error) {
          if (isRefusal(error)) return 'refused';
          throw error;
        }
        if (contents.parts.length !== chunks.length || !isBeginning(contents.parts, chunks))
          throw new Error('a damaged snapshot was accepted');
        return 'unchanged';
      },
    };
  },
});

export const checkpoint: Parser = {
  name: 'checkpoint',
  description: 'checkpoint files, and their chunks with correct checksums, loaded by the state machine',
  ...snapshotParser(SNAPSHOT_VERSION, async () => (await recording()).checkpoint),
};

export const snapshot: Parser = {
  name: 'snapshot',
  description: 'the same for the snapshots of earlier releases',
  ...snapshotParser(1, () => Promise.resolve(oldSnapshot)),
};

/**
 * Loads chunks of which some are changed. With correct checksums, only a bug can have written them. So any
 * error will do, as long as the start neither hangs nor takes all memory.
 */
function loadChanged(random: SimRandom, chunks: readonly Uint8Array[]): Promise<string> {
  const changed = random.below(chunks.length);
  return load(chunks.with(changed, new Uint8Array(mutate(random, chunks[changed]!, chunks))));
}

async function load(chunks: readonly Uint8Array[]): Promise<string> {
  const machine = new StateMachine({ clock: nodeClock, merging: null });
  try {
    await machine.loadCheckpoint(Readable.from(chunks), () => Promise.resolve());
    return 'loaded';
  } catch {
    return 'not loaded';
  } finally {
    machine.close();
  }
}
