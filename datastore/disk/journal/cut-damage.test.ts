import { expect, test } from '@jest/globals';
import { cutDamage } from './cut-damage.ts';
import { DamagedError } from './errors.ts';
import { entry, failingMachine, makeWorld, type JournalWorld } from './testing.ts';

/** Three journal files with entries 0 to 29, of which none is covered by a checkpoint. */
async function makeFiles(seed: number): Promise<JournalWorld> {
  const world = makeWorld(seed);
  const { journal } = await world.open({}, failingMachine());
  for (let i = 0; i < 30; i++) {
    await journal.append([entry(`entry ${i};`)]);
    if (i % 10 === 9) await journal.checkpoint().catch(() => {});
  }
  await journal.close();
  return world;
}

async function damageOf(world: JournalWorld): Promise<DamagedError> {
  const error = await world.open().catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(DamagedError);
  return error as DamagedError;
}

test.each([
  ['a record', 2, 'entry 14;', 14],
  ['the first record of a file', 2, 'entry 10;', 10],
  ['the header of a file', 2, 'EDGEJRNL', 10],
  ['the first file', 1, 'entry 3;', 3],
])('after damage in %s, everything before it can be read', async (_, file, where, left) => {
  const world = await makeFiles(file);
  const path = `d/000000000000000${file}.journal`;
  const bytes = world.disk.peek(path);
  const at = Buffer.from(bytes).indexOf(where);
  bytes[at]! ^= 0xff;
  world.disk.poke(path, bytes);
  await cutDamage(world.disk, await damageOf(world));
  expect(await world.recovered()).toEqual(Array.from({ length: left }, (__, i) => `entry ${i};`));
  expect((await world.disk.list('d')).some((name) => name.endsWith('.damaged'))).toBe(true);
});

test('after damage in the checkpoint, the directory is empty but keeps its files', async () => {
  const world = makeWorld(9);
  const { journal } = await world.open();
  await journal.append([entry('one')]);
  await journal.checkpoint();
  await journal.append([entry('two')]);
  await journal.close();
  const path = 'd/0000000000000001.snapshot';
  const bytes = world.disk.peek(path);
  bytes[80]! ^= 0xff;
  world.disk.poke(path, bytes);
  await cutDamage(world.disk, await damageOf(world));
  expect(await world.recovered()).toEqual([]);
  expect(await world.disk.exists(`${path}.damaged`)).toBe(true);
});

test.each(['0000000000000001.records', '0000000000000001.journal'])(
  'without %s, in which the checkpoint has records, the directory is empty but keeps its files',
  async (name) => {
    const world = makeWorld(10);
    const { journal } = await world.open();
    await journal.append([entry('one')]);
    await journal.checkpoint();
    await journal.append([entry('two')]);
    await journal.close();
    await cutDamage(world.disk, new DamagedError(`d/${name}`, 0, 'the file is missing'));
    expect(await world.recovered()).toEqual([]);
    expect(await world.disk.exists('d/0000000000000002.journal.damaged')).toBe(true);
  },
);

test('after damage in the header of the file after the checkpoint, the checkpoint can be read', async () => {
  const world = makeWorld(8);
  const { journal } = await world.open();
  await journal.append([entry('one')]);
  await journal.checkpoint();
  await journal.append([entry('two')]);
  await journal.close();
  const path = 'd/0000000000000002.journal';
  const bytes = world.disk.peek(path);
  bytes[0]! ^= 0xff;
  world.disk.poke(path, bytes);
  await cutDamage(world.disk, await damageOf(world));
  expect(await world.recovered()).toEqual(['one']);
  expect(await world.disk.exists(`${path}.damaged`)).toBe(true);
});
