/**
 * Data directories that a disk or a person has changed: which ones are opened, and the errors for the others.
 */
import { describe, expect, test } from '@jest/globals';
import { crc32 } from 'node:zlib';
import { silent, type LogFields, type Logger } from '../../host/log.ts';
import { FILE_HEADER_BYTES, Magic, decodeFileHeader, encodeFileHeader, encodeRecord } from './format.ts';
import { entry, failingMachine, makeWorld, type JournalWorld } from './testing.ts';

const path = (number: number, kind = 'journal'): string => `d/${String(number).padStart(16, '0')}.${kind}`;

/** A journal with five records of 48 bytes in file 1. */
async function fiveRecords(seed = 1): Promise<JournalWorld> {
  const world = makeWorld(seed);
  const { journal } = await world.open();
  for (let i = 0; i < 5; i++) await journal.append([entry(`entry ${i}`)]);
  await journal.close();
  return world;
}
const recordAt = (index: number): number => FILE_HEADER_BYTES + index * 48;
const all = [0, 1, 2, 3, 4].map((i) => `entry ${i}`);

/** A journal of two complete files and a third. Checkpoints fail, so that all files are kept. */
async function threeFiles(): Promise<JournalWorld> {
  const world = makeWorld(2);
  const { journal } = await world.open({}, failingMachine());
  for (let file = 0; file < 2; file++) {
    await journal.append([entry(`a${file}`)]);
    await journal.append([entry(`b${file}`)]);
    await expect(journal.checkpoint()).rejects.toThrow('the checkpoint has failed');
  }
  await journal.append([entry('last')]);
  await journal.close();
  expect(await world.recovered()).toEqual(['a0', 'b0', 'a1', 'b1', 'last']);
  return world;
}

function change(world: JournalWorld, file: string, at: number, fn: (bytes: Buffer) => void): void {
  const bytes = Buffer.from(world.disk.peek(file));
  fn(bytes.subarray(at));
  world.disk.poke(file, bytes);
}

describe('the tail', () => {
  test('an unfinished last record is dropped, logged and overwritten with zeros', async () => {
    for (const [what, offset] of [
      ['header', 2],
      ['payload', 40],
    ] as const) {
      const world = await fiveRecords();
      change(world, path(1), recordAt(4) + offset, (bytes) => (bytes[0]! ^= 1));
      const lines: [string, LogFields | undefined][] = [];
      const log: Logger = { ...silent, warn: (message, fields) => void lines.push([message, fields]) };
      const { journal, machine } = await world.open({ log });
      expect(machine.list).toEqual(all.slice(0, 4));
      expect(lines).toEqual([
        [
          'dropped an unfinished write at the end of the journal',
          { file: path(1), offset: recordAt(4), reason: expect.stringContaining(what) },
        ],
      ]);
      expect(
        world.disk
          .peek(path(1))
          .subarray(recordAt(4))
          .every((byte) => byte === 0),
      ).toBe(true);
      await journal.append([entry('next')]);
      await journal.close();
      expect(await world.recovered()).toEqual([...all.slice(0, 4), 'next']);
    }
  });

  test('a last record without its beginning is overwritten with zeros', async () => {
    const world = await fiveRecords();
    change(world, path(1), recordAt(4), (bytes) => bytes.fill(0, 0, 32));
    const { journal, machine } = await world.open();
    expect(machine.list).toEqual(all.slice(0, 4));
    expect(
      world.disk
        .peek(path(1))
        .subarray(recordAt(4))
        .every((byte) => byte === 0),
    ).toBe(true);
    await journal.close();
  });

  test('a file that is truncated anywhere in its last record is opened', async () => {
    for (let length = recordAt(4); length < recordAt(5); length++) {
      const world = await fiveRecords();
      world.disk.poke(path(1), world.disk.peek(path(1)).slice(0, length));
      const { journal, machine } = await world.open();
      expect(machine.list).toEqual(length < recordAt(4) + 32 + 11 ? all.slice(0, 4) : all);
      await journal.append([entry('next')]);
      await journal.close();
      expect((await world.recovered()).at(-1)).toBe('next');
    }
  });

  test('a stored value is never taken for a record, even if it is a record of another file', async () => {
    const world = makeWorld(3);
    const { journal } = await world.open();
    await journal.append([entry('one')]);
    const fake = Buffer.alloc(400);
    for (let at = 4; at + 48 < 400; at += 48) encodeRecord(fake.subarray(at), [entry('fake')], 9, 1_234);
    await journal.append([fake]);
    await journal.close();
    change(world, path(1), FILE_HEADER_BYTES + 40, (bytes) => (bytes[0]! ^= 1));
    expect(await world.recovered()).toEqual(['one']);
  });

  test('the last record survives a kill and a later power loss, even if it fills the file', async () => {
    const world = makeWorld(4);
    const { journal } = await world.open();
    // 64 + 32 + 4 + 8,092 bytes fill the space that is allocated first.
    await journal.append([Buffer.alloc(8_092, 'x')]);
    await journal.close();
    const file = await world.disk.open(path(1), 'modify');
    const bytes = world.disk.peek(path(1)).slice(0, 8_192);
    await file.truncate(0);
    await file.write([bytes], 0);
    world.disk.processLoss();
    await world.open();
    for (let i = 0; i < 5; i++) world.disk.powerLoss();
    expect(await world.recovered()).toEqual(['x'.repeat(8_092)]);
  });
});

describe('a damaged journal is not opened', () => {
  test.each([
    ['header', 3],
    ['length', 5],
    ['payload', 39],
  ])('an invalid record (%s) before valid ones', async (_what, offset) => {
    const world = await fiveRecords();
    change(world, path(1), recordAt(1) + offset, (bytes) => (bytes[0]! ^= 1));
    await expect(world.open()).rejects.toThrow(`${path(1)} is damaged at offset ${recordAt(1)}: `);
    await expect(world.open()).rejects.toThrow(`a later record follows at offset ${recordAt(2)}`);
  });

  test('zeros in the middle', async () => {
    const world = await fiveRecords();
    change(world, path(1), recordAt(1), (bytes) => bytes.fill(0, 0, 96));
    await expect(world.open()).rejects.toThrow(`a later record follows at offset ${recordAt(3)}`);
  });

  test('a later record is found at any distance', async () => {
    const world = makeWorld(5);
    const { journal } = await world.open();
    await journal.append([Buffer.alloc(300_000, 'y')]);
    await journal.append([entry('end')]);
    await journal.close();
    change(world, path(1), FILE_HEADER_BYTES + 8, (bytes) => (bytes[0]! ^= 1));
    await expect(world.open()).rejects.toThrow('a later record follows at offset');
  });

  test('a duplicated record', async () => {
    const world = await fiveRecords();
    change(world, path(1), recordAt(2), (bytes) => bytes.copyWithin(48, 0, 48));
    await expect(world.open()).rejects.toThrow('record 4 expected, 3 found');
  });

  test('an unfinished record in a file that is not the newest', async () => {
    const world = await threeFiles();
    change(world, path(2), FILE_HEADER_BYTES + 40 + 34, (bytes) => (bytes[0]! ^= 1));
    await expect(world.open()).rejects.toThrow(
      /0002\.journal is damaged at offset 104: .* and a newer file follows/,
    );
  });

  test('a missing last record in a file that is not the newest', async () => {
    const world = await threeFiles();
    world.disk.poke(path(2), world.disk.peek(path(2)).slice(0, 104));
    await expect(world.open()).rejects.toThrow(
      /0003\.journal is damaged at offset 0: the file begins with record 5, but record 4 should come next/,
    );
  });

  test.each([1, 2])('a missing file (%d)', async (number) => {
    const world = await threeFiles();
    await world.disk.remove(path(number));
    await expect(world.open()).rejects.toThrow(`${path(number)} is damaged at offset 0: the file is missing`);
  });

  test('record files, and a journal that lacks its checkpoint and its end', async () => {
    const world = await threeFiles();
    const records = path(1).replace('.journal', '.records');
    world.disk.poke(records, Buffer.from('values'));
    await world.disk.remove(path(3));
    await expect(world.open()).rejects.toThrow('the .snapshot file that belongs to it is missing');
    expect(await world.disk.exists(records)).toBe(true);
  });

  test('a renamed file', async () => {
    const world = await threeFiles();
    world.disk.poke(path(2), world.disk.peek(path(1)));
    await expect(world.open()).rejects.toThrow('the file has number 1 in its header');
  });

  test('a damaged file header', async () => {
    const world = await fiveRecords();
    change(world, path(1), 20, (bytes) => (bytes[0]! ^= 1));
    await expect(world.open()).rejects.toThrow(`${path(1)} is damaged at offset 0: the file header`);
  });

  test('after the error the directory is unlocked and unchanged', async () => {
    const world = await fiveRecords();
    change(world, path(1), recordAt(1), (bytes) => (bytes[0]! ^= 1));
    const before = world.disk.peek(path(1));
    await expect(world.open()).rejects.toThrow('damaged');
    expect(world.disk.peek(path(1))).toEqual(before);
    change(world, path(1), recordAt(1), (bytes) => (bytes[0]! ^= 1));
    expect(await world.recovered()).toEqual(all);
  });

  test('the error says what to do', async () => {
    const world = await fiveRecords();
    change(world, path(1), recordAt(1), (bytes) => (bytes[0]! ^= 1));
    await expect(world.open()).rejects.toThrow('Restore a backup into a new directory');
  });
});

describe('a journal of a newer version is not opened', () => {
  test('in the file header', async () => {
    const world = await fiveRecords();
    const header = decodeFileHeader(Magic.journal, world.disk.peek(path(1)))!;
    change(world, path(1), 0, (bytes) =>
      bytes.set(encodeFileHeader(Magic.journal, { ...header, version: 2 })),
    );
    await expect(world.open()).rejects.toThrow(
      'was written by a newer version of EdgeStore (format 2 at offset 0; this version supports up to 1)',
    );
  });

  test('in a record', async () => {
    const world = await fiveRecords();
    const { salt } = decodeFileHeader(Magic.journal, world.disk.peek(path(1)))!;
    change(world, path(1), recordAt(3), (bytes) => {
      bytes.writeUInt16LE(2, 16);
      bytes.writeUInt32LE(crc32(bytes.subarray(4, 32), salt), 0);
    });
    await expect(world.open()).rejects.toThrow(
      `newer version of EdgeStore (format 2 at offset ${recordAt(3)};`,
    );
  });
});

describe('checkpoints', () => {
  async function withCheckpoint(): Promise<JournalWorld> {
    const world = makeWorld(6);
    const { journal } = await world.open();
    await journal.append(all.map(entry));
    await journal.checkpoint();
    await journal.append([entry('after')]);
    await journal.close();
    expect((await world.disk.list('d')).sort()).toEqual(
      [path(1, 'snapshot'), path(2)].map((name) => name.slice(2)),
    );
    return world;
  }

  test('any truncation and any flipped bit of a checkpoint is detected', async () => {
    const world = await withCheckpoint();
    const good = world.disk.peek(path(1, 'snapshot'));
    for (let length = 0; length < good.length; length++) {
      world.disk.poke(path(1, 'snapshot'), good.slice(0, length));
      await expect(world.open()).rejects.toThrow(`${path(1, 'snapshot')} is damaged`);
    }
    for (let at = 0; at < good.length; at++) {
      world.disk.poke(path(1, 'snapshot'), good);
      change(world, path(1, 'snapshot'), at, (bytes) => (bytes[0]! ^= 1 << (at % 8)));
      await expect(world.open()).rejects.toThrow(`${path(1, 'snapshot')} is damaged`);
    }
    world.disk.poke(path(1, 'snapshot'), Buffer.concat([good, Buffer.from('x')]));
    await expect(world.open()).rejects.toThrow('trailer');
    world.disk.poke(path(1, 'snapshot'), good);
    expect(await world.recovered()).toEqual([...all, 'after']);
  });

  test('a missing checkpoint is detected, and so is a missing file after it', async () => {
    const world = await withCheckpoint();
    const snapshot = world.disk.peek(path(1, 'snapshot'));
    await world.disk.remove(path(1, 'snapshot'));
    await expect(world.open()).rejects.toThrow(`${path(1)} is damaged at offset 0: the file is missing`);
    world.disk.poke(path(1, 'snapshot'), snapshot);
    await world.disk.remove(path(2));
    await expect(world.open()).rejects.toThrow(`${path(2)} is damaged at offset 0: the file is missing`);
  });

  test('unfinished files, and those that the checkpoint covers, are removed', async () => {
    const world = await withCheckpoint();
    world.disk.poke(path(1), entry('anything'));
    world.disk.poke(`${path(3, 'snapshot')}.tmp`, entry('anything'));
    world.disk.poke(`${path(3)}.tmp`, entry('anything'));
    world.disk.poke(path(1, 'records'), entry('anything'));
    world.disk.poke('d/other', entry('not ours'));
    expect(await world.recovered()).toEqual([...all, 'after']);
    expect((await world.disk.list('d')).sort()).toEqual([
      '0000000000000001.snapshot',
      '0000000000000002.journal',
      'other',
    ]);
  });
});
