import { expect, test } from '@jest/globals';
import { silent } from '../../host/log.ts';
import { DamagedError } from './errors.ts';
import { entry, ListMachine, makeWorld, settle } from './testing.ts';

const FILE_BYTES = 262_144;
const ENTRY_BYTES = 4_000;
const sizes = { fileBytes: FILE_BYTES, stepBytes: FILE_BYTES, checkpointMinBytes: FILE_BYTES };

/** A journal whose entries are all garbage by the next checkpoint. */
async function busyJournal(ownSizes = {}) {
  const written = { bytes: 0 };
  const world = makeWorld(1, {
    fault: ({ kind, bytes }) => void (written.bytes += kind.startsWith('write') ? bytes : 0),
  });
  const { journal, machine } = await world.open({ sizes: { ...sizes, ...ownSizes } });
  const fill = async (files) => {
    for (let bytes = 0; bytes < files * FILE_BYTES; bytes += ENTRY_BYTES) {
      await journal.append([entry('deleted'.padEnd(ENTRY_BYTES))]);
      await settle();
      machine.list.length = 0;
    }
  };
  const paths = () => [...world.disk.sizesIn('d').keys()].sort().map((name) => `d/${name}`);
  const filesWith = (text) => paths().filter((path) => Buffer.from(world.disk.peek(path)).includes(text));
  return { world, journal, written, fill, filesWith };
}

/** The current file is a reused one without records, and another spare is left. */
async function journalInReusedFile() {
  const busy = await busyJournal({ checkpointMinBytes: Infinity });
  await busy.fill(2);
  await busy.journal.checkpoint();
  await busy.fill(0.1);
  await busy.journal.checkpoint();
  expect(busy.filesWith('deleted')).toEqual([
    expect.stringMatching(/\.tmp$/),
    expect.stringMatching(/\.journal$/),
  ]);
  return busy;
}

test('a busy journal writes little more than its entries', async () => {
  const { journal, written, fill } = await busyJournal();
  await fill(3);
  written.bytes = 0;
  await fill(10);
  expect(written.bytes / (10 * FILE_BYTES)).toBeLessThan(1.3);
  await journal.close();
});

test('a defrag leaves no former contents, in a spare or in the current file', async () => {
  const { journal, fill, filesWith } = await busyJournal({ checkpointMinBytes: Infinity });
  await fill(2);
  await journal.checkpoint();
  // Until a spare has just become the current file, which a checkpoint would not end.
  while (filesWith('deleted').filter((path) => path.endsWith('.tmp')).length === 2) await fill(0.01);
  await journal.defragment();
  expect(filesWith('deleted')).toEqual([]);
  await journal.close();
});

test.each(['a power cut', 'a stop'])(
  'after %s, former contents are neither entries nor a warning',
  async (end) => {
    const { world, journal, filesWith } = await journalInReusedFile();
    await journal.append([entry('kept')]);
    if (end === 'a stop') await journal.close();
    world.disk.powerLoss();
    const warnings = [];
    const machine = new ListMachine();
    const next = await world.open({ log: { ...silent, warn: (message) => warnings.push(message) } }, machine);
    expect([machine.list, warnings, filesWith('deleted')]).toEqual([['kept'], [], []]);
    await next.journal.close();
  },
);

test('damage in a reused file is not taken for its end', async () => {
  const { world, journal, filesWith } = await journalInReusedFile();
  for (const text of ['first', 'second']) await journal.append([entry(text)]);
  world.disk.powerLoss();
  const [path] = filesWith('first');
  world.disk.poke(path, Buffer.from(world.disk.peek(path)).fill(7, 64, 68));
  await expect(world.recovered()).rejects.toThrow(DamagedError);
});

test('a garbled last record of a reused file causes a warning', async () => {
  const { world, journal, filesWith } = await journalInReusedFile();
  await journal.append([entry('last')]);
  await journal.close();
  const [path] = filesWith('last');
  world.disk.poke(path, Buffer.from(world.disk.peek(path)).fill(7, 64, 68));
  const warnings = [];
  const next = await world.open({ log: { ...silent, warn: (message) => warnings.push(message) } });
  expect(warnings).toEqual(['dropped an unfinished write at the end of the journal']);
  await next.journal.close();
});

test('spares make room when the disk fills up', async () => {
  const { world, journal, filesWith } = await journalInReusedFile();
  world.disk.options.capacityBytes = world.disk.usedBytes;
  await journal.checkpoint();
  expect(filesWith('deleted').filter((path) => path.endsWith('.tmp'))).toEqual([]);
  await journal.close();
});

test('the journal goes on if somebody removes a spare', async () => {
  const { world, journal, filesWith } = await journalInReusedFile();
  await world.disk.remove(filesWith('deleted')[0]);
  await journal.append([entry('kept')]);
  await journal.checkpoint();
  await journal.close();
  expect(await world.recovered()).toEqual(['kept']);
});
