/** The journal on a disk that is full or fails. */
import { describe, expect, test } from '@jest/globals';
import type { MemoryDiskOptions } from '../../testing/memory-disk.ts';
import { entry, failingMachine, makeWorld, settle } from './testing.ts';
import { DiskFullError, type Journal } from './types.ts';

/** Appends entries of 500 bytes until one is rejected. @returns how many were accepted */
async function fill(journal: Journal, list: string[]): Promise<number> {
  for (let taken = 0; ; taken++) {
    const text = `${list.length}`.padEnd(500, '.');
    try {
      await journal.append([entry(text)]);
    } catch (error) {
      expect(error).toBeInstanceOf(DiskFullError);
      return taken;
    }
    list.push(text);
    await settle();
  }
}

describe('a full disk', () => {
  test('`low` is set while there is a reserve; then appends are rejected, and nothing is lost', async () => {
    const world = makeWorld(1, { capacityBytes: 100_000 });
    const { journal } = await world.open();
    const list: string[] = [];
    while (!journal.low) {
      list.push(`${list.length}`.padEnd(500, '.'));
      await journal.append([entry(list.at(-1)!)]);
      await settle();
    }
    const reserve = await fill(journal, list);
    expect(reserve).toBeGreaterThanOrEqual(8);
    expect(journal.low).toBe(true);
    // A smaller append may still fit; one that does not fit does not affect it.
    await expect(journal.append([new Uint8Array(5_000)])).rejects.toThrow(DiskFullError);
    await expect(
      Promise.all([journal.append([new Uint8Array(50_000)]), journal.append([entry('small')])]),
    ).rejects.toThrow(DiskFullError);
    world.disk.powerLoss();
    expect(await world.recovered()).toEqual(list);
  });

  test('appends succeed again when there is space', async () => {
    const options: Omit<MemoryDiskOptions, 'random'> = { capacityBytes: 60_000 };
    const world = makeWorld(2, options);
    const { journal } = await world.open();
    const list: string[] = [];
    await fill(journal, list);
    expect(journal.low).toBe(true);
    world.disk.options.capacityBytes = 1_000_000;
    world.clock.fire();
    await settle();
    expect(journal.low).toBe(false);
    await journal.append([entry('again')]);
    await journal.close();
    expect(await world.recovered()).toEqual([...list, 'again']);
  });

  test('`low` is cleared when there is space again, however much was left', async () => {
    for (let capacityBytes = 20_000; capacityBytes < 60_000; capacityBytes += 1_000) {
      const world = makeWorld(2, { capacityBytes });
      const { journal } = await world.open({ sizes: { reserveBytes: 50_000 } });
      while (!journal.low) {
        await journal.append([entry('.'.repeat(500))]);
        await settle();
      }
      world.disk.options.capacityBytes = 1_000_000;
      world.clock.fire();
      await settle();
      expect({ capacityBytes, low: journal.low }).toEqual({ capacityBytes, low: false });
      await journal.close();
    }
  });

  test('an append finds new space without waiting for the next periodic attempt', async () => {
    const world = makeWorld(3, { capacityBytes: 60_000 });
    const { journal } = await world.open();
    const list: string[] = [];
    await fill(journal, list);
    world.disk.options.capacityBytes = 1_000_000;
    const again = 'again'.repeat(1_000);
    await journal.append([entry(again)]);
    expect(journal.low).toBe(false);
    await journal.close();
    expect(await world.recovered()).toEqual([...list, again]);
  });

  test('without space for a new file a checkpoint is rejected, and nothing changes', async () => {
    const world = makeWorld(4, { capacityBytes: 60_000 });
    const { journal } = await world.open();
    const list: string[] = [];
    await fill(journal, list);
    await expect(journal.checkpoint()).rejects.toThrow(DiskFullError);
    expect(await world.disk.list('d')).toEqual(['0000000000000001.journal']);
    await expect(journal.append([new Uint8Array(600)])).rejects.toThrow(DiskFullError);
    world.disk.options.capacityBytes = 1_000_000;
    await journal.checkpoint();
    await journal.append([entry('after')]);
    await journal.close();
    expect(await world.recovered()).toEqual([...list, 'after']);
  });

  test('without space for the checkpoint the files are kept; a later one needs no new file', async () => {
    const world = makeWorld(5, { capacityBytes: 70_000 });
    const { journal } = await world.open();
    const list: string[] = [];
    while (world.disk.usedBytes < 50_000) {
      list.push(`${list.length}`.padEnd(500, '.'));
      await journal.append([entry(list.at(-1)!)]);
      await settle();
    }
    await expect(journal.checkpoint()).rejects.toMatchObject({ code: 'ENOSPC' });
    await expect(journal.checkpoint()).rejects.toMatchObject({ code: 'ENOSPC' });
    expect((await world.disk.list('d')).filter((name) => name.endsWith('.journal'))).toHaveLength(2);
    expect(await world.recovered().catch((error: Error) => error.message)).toContain('is held by');
    world.disk.options.capacityBytes = 1_000_000;
    await journal.checkpoint();
    expect((await world.disk.list('d')).sort()).toEqual([
      '0000000000000001.snapshot',
      '0000000000000002.journal',
    ]);
    await journal.close();
    expect(await world.recovered()).toEqual(list);
  });

  test('a commit that fails with ENOSPC in allocated blocks is not in the journal', async () => {
    let fail = 0;
    const world = makeWorld(6, {
      fault: ({ kind }) => (kind === 'writeDurable' && fail-- > 0 ? 'ENOSPC' : undefined),
    });
    const { journal } = await world.open();
    await journal.append([entry('one')]);
    fail = 1;
    await expect(journal.append([entry('refused')])).rejects.toThrow(DiskFullError);
    await journal.append([entry('two')]);
    await journal.close();
    expect(await world.recovered()).toEqual(['one', 'two']);
  });

  test.each(['a commit', 'a start'])(
    'the directory opens again after %s could not even write zeros, before the first checkpoint',
    async (when) => {
      let isFull = false;
      const world = makeWorld(6, {
        fault: ({ kind }) => (isFull && kind.startsWith('write') ? 'ENOSPC' : undefined),
      });
      let { journal } = await world.open();
      await journal.append([entry('one')]);
      isFull = true;
      if (when === 'a commit') await journal.append([entry('refused')]).catch(() => {});
      else ({ journal } = await journal.close().then(() => world.open()));
      await journal.close();
      isFull = false;
      // What a failed checkpoint leaves.
      world.disk.poke('d/0000000000000001.records', Buffer.from('values'));
      expect(await world.recovered()).toEqual(['one']);
    },
  );

  test('the remains of a rejected commit are overwritten, since a newer file may follow', async () => {
    let refuse = false;
    const world = makeWorld(7, {
      fault: ({ kind, bytes }) =>
        refuse && kind === 'writeDurable' && bytes > 10_000 ? 'ENOSPC' : undefined,
    });
    const path = 'd/0000000000000001.journal';
    const { journal } = await world.open({ sizes: { firstStepBytes: 32_768, stepBytes: 65_536 } });
    await journal.append([entry('one')]);
    refuse = true;
    // A disk that writes a part and then fails with ENOSPC.
    const remains = await world.disk.open(path, 'modify');
    await remains.write([Buffer.alloc(9_000, 'r')], 64 + 40);
    await expect(journal.append([Buffer.alloc(20_000, 'r')])).rejects.toThrow(DiskFullError);
    await journal.append([entry('two')]);
    expect(world.disk.peek(path).includes('r'.charCodeAt(0))).toBe(false);
    await journal.close();
    world.disk.powerLoss();
    expect(await world.recovered()).toEqual(['one', 'two']);
  });
});

describe('a disk that fails', () => {
  const disk = (): { fault: NonNullable<MemoryDiskOptions['fault']>; failing: { kind: string } } => {
    const failing = { kind: '' };
    return { failing, fault: ({ kind }) => (kind === failing.kind ? 'EIO' : undefined) };
  };

  test('after EIO in a commit every append gets the same error, and onFatal is called once', async () => {
    const { fault, failing } = disk();
    const world = makeWorld(8, { fault });
    const told: Error[] = [];
    const { journal } = await world.open({ onFatal: (error) => void told.push(error) });
    await journal.append([entry('one')]);
    failing.kind = 'writeDurable';
    const first = journal.append([entry('two')]);
    const second = journal.append([entry('three')]);
    await expect(first).rejects.toMatchObject({ code: 'EIO' });
    failing.kind = '';
    await expect(second).rejects.toMatchObject({ code: 'EIO' });
    await expect(journal.append([entry('four')])).rejects.toBe(told[0]);
    await expect(journal.checkpoint()).rejects.toBe(told[0]);
    expect(told).toHaveLength(1);
    await journal.close();
    expect((await world.recovered())[0]).toBe('one');
  });

  test('an append made while the error is handled is not written', async () => {
    const { fault, failing } = disk();
    const world = makeWorld(9, { fault });
    const { journal } = await world.open();
    failing.kind = 'writeDurable';
    const again = journal.append([entry('one')]).catch(() => {
      failing.kind = '';
      return journal.append([entry('two')]);
    });
    await expect(again).rejects.toMatchObject({ code: 'EIO' });
    await journal.close();
    expect(await world.recovered()).not.toContain('two');
  });

  test('EIO while space is allocated in the background', async () => {
    const { fault, failing } = disk();
    const world = makeWorld(10, { fault });
    const told: Error[] = [];
    const { journal } = await world.open({ onFatal: (error) => void told.push(error) });
    failing.kind = 'datasync';
    await journal.append([new Uint8Array(5_000)]);
    await settle();
    expect(told).toMatchObject([{ code: 'EIO' }]);
    await expect(journal.append([entry('more')])).rejects.toBe(told[0]);
    await journal.close();
  });

  test('EIO while the next file is prepared in the background', async () => {
    const world = makeWorld(10);
    const told: Error[] = [];
    const { journal } = await world.open({
      sizes: { fileBytes: 16_384 },
      onFatal: (error) => void told.push(error),
    });
    world.disk.options.fault = ({ kind, path }) =>
      kind === 'datasync' && path.endsWith('2.journal.tmp') ? 'EIO' : undefined;
    const list: string[] = [];
    for (let i = 0; i < 50 && told.length === 0; i++) {
      const text = `${i}`.padEnd(500, '.');
      await journal.append([entry(text)]);
      list.push(text);
      await settle();
    }
    expect(told).toMatchObject([{ code: 'EIO' }]);
    await journal.close();
    world.disk.options.fault = undefined;
    expect(await world.recovered()).toEqual(list);
  });

  test.each(['rename', 'syncDir', 'truncate'])('EIO in %s when a new file is begun', async (kind) => {
    const { fault, failing } = disk();
    const world = makeWorld(11, { fault });
    const told: Error[] = [];
    const { journal } = await world.open({ onFatal: (error) => void told.push(error) });
    await journal.append([entry('one')]);
    failing.kind = kind;
    await expect(journal.checkpoint()).rejects.toMatchObject({ code: 'EIO' });
    expect(told).toHaveLength(1);
    failing.kind = '';
    await expect(journal.append([entry('two')])).rejects.toBe(told[0]);
    await journal.close();
    world.disk.powerLoss();
    expect(await world.recovered()).toEqual(['one']);
  });

  test('a failed checkpoint does not affect the journal', async () => {
    const world = makeWorld(12);
    const { journal } = await world.open({}, failingMachine());
    await journal.append([entry('one')]);
    await expect(journal.checkpoint()).rejects.toThrow('the checkpoint has failed');
    await journal.append([entry('two')]);
    await journal.close();
    expect(await world.recovered()).toEqual(['one', 'two']);
  });

  test('a new file whose zeros cannot be written is removed', async () => {
    const world = makeWorld(14);
    const { journal } = await world.open();
    await journal.append([entry('one')]);
    world.disk.options.fault = ({ kind, path }) =>
      kind === 'datasync' && path.endsWith('.journal.tmp') ? 'EIO' : undefined;
    await expect(journal.checkpoint()).rejects.toMatchObject({ code: 'EIO' });
    expect((await world.disk.list('d')).filter((name) => name.endsWith('.tmp'))).toEqual([]);
    await journal.close();
  });

  test('a checkpoint whose name cannot be made durable takes no space afterwards', async () => {
    const world = makeWorld(13);
    const { journal } = await world.open();
    await journal.append([entry('one')]);
    let isRenamed = false;
    world.disk.options.fault = ({ kind, path }) => {
      isRenamed ||= kind === 'rename' && path.includes('.snapshot');
      return isRenamed && kind === 'syncDir' ? 'EIO' : undefined;
    };
    await expect(journal.checkpoint()).rejects.toMatchObject({ code: 'EIO' });
    world.disk.options.fault = undefined;
    expect((await world.disk.list('d')).filter((name) => name.includes('.snapshot'))).toEqual([]);
    await journal.close();
    expect(await world.recovered()).toEqual(['one']);
  });
});

interface AppendOutcomes {
  readonly taken: string[];
  readonly refused: string[];
  readonly failed: string[];
}

/** Runs appends and checkpoints, and sorts the appends by their outcome. */
async function workload(world: ReturnType<typeof makeWorld>): Promise<AppendOutcomes> {
  const outcome: AppendOutcomes = { taken: [], refused: [], failed: [] };
  const { journal } = await world.open({ sizes: { fileBytes: 12_288 } });
  for (let i = 0; i < 12; i++) {
    const append = async (text: string): Promise<void> => {
      try {
        await journal.append([entry(text)]);
        outcome.taken.push(text);
      } catch (error) {
        (error instanceof DiskFullError ? outcome.refused : outcome.failed).push(text);
      }
    };
    await Promise.all([append(`${i}.a`.padEnd(i * 300, '.')), append(`${i}.b`), append(`${i}.c`)]);
    if (i % 5 === 4) await journal.checkpoint().catch(() => {});
    await settle();
  }
  await journal.close();
  return outcome;
}

test.each([
  ['ENOSPC', ['open', 'write', 'writeDurable', 'datasync', 'rename']],
  ['EIO', ['open', 'write', 'writeDurable', 'datasync', 'rename', 'truncate', 'syncDir', 'read', 'remove']],
] as const)(
  '%s at any single disk operation: accepted appends are recovered, rejected ones are not',
  async (fault, kinds) => {
    let operations = 0;
    let refusals = 0;
    let failures = 0;
    for (let at = 0; at <= operations; at++) {
      const world = makeWorld(13, {
        fault: ({ number, kind }) =>
          number === at && (kinds as readonly string[]).includes(kind) ? fault : undefined,
      });
      const { taken, refused, failed } = await workload(world).catch((): AppendOutcomes => ({
        taken: [],
        refused: [],
        failed: [],
      }));
      operations = Math.max(operations, world.disk.calls);
      refusals += refused.length;
      failures += failed.length;
      if (fault === 'ENOSPC') expect({ at, failed }).toEqual({ at, failed: [] });
      delete world.disk.options.fault;
      world.disk.powerLoss();
      const recovered = await world.recovered();
      // After a fatal error the write may be in the journal or not.
      expect({ at, recovered: recovered.filter((text) => !failed.includes(text)) }).toEqual({
        at,
        recovered: taken,
      });
    }
    expect(operations).toBeGreaterThan(100);
    expect(fault === 'ENOSPC' ? refusals : failures).toBeGreaterThan(10);
  },
);
