/** The journal in real processes on a real disk. */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { silent } from '../../host/log.ts';
import { createHost } from '../../host/node-host.ts';
import { openJournal } from './journal.ts';
import { ListMachine } from './testing.ts';

let dir = '';
const children: ChildProcess[] = [];
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'edgestore-journal-'));
});
afterEach(async () => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
  await rm(dir, { recursive: true });
});

const url = (name: string): string => JSON.stringify(new URL(name, import.meta.url).href);

/**
 * Starts a process that appends one number after another, prints each when it is acknowledged, and makes
 * checkpoints.
 */
function startWriter(): { child: ChildProcess; acknowledged: () => number } {
  const program = `
    const { openJournal } = await import(${url('./journal.ts')});
    const { ListMachine } = await import(${url('./testing.ts')});
    const { createHost } = await import(${url('../../host/node-host.ts')});
    const { silent } = await import(${url('../../host/log.ts')});
    const host = createHost();
    const machine = new ListMachine();
    const sizes = { checkpointMinBytes: 5_000, fileBytes: 6_000, firstStepBytes: 4_096 };
    const journal = await openJournal(host, ${JSON.stringify(dir)}, machine, { log: silent, sizes });
    machine.follow(journal);
    for (let i = machine.list.length; ; i++) {
      await journal.append([Buffer.from(String(i))]);
      process.stdout.write(i + '\\n');
    }`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  children.push(child);
  let output = '';
  child.stdout.on('data', (data: Buffer) => (output = (output + data.toString()).slice(-100)));
  return { child, acknowledged: () => Number(output.split('\n').at(-2) ?? -1) };
}

async function waitFor(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 5));
}

test('kill -9 loses no acknowledged entry', async () => {
  const host = createHost();
  for (let life = 0; life < 3; life++) {
    const { child, acknowledged } = startWriter();
    const start = 200 * (life + 1);
    await waitFor(() => acknowledged() >= start || child.exitCode !== null);
    const gone = new Promise((resolve) => child.once('close', resolve));
    child.kill('SIGKILL');
    await gone;
    const machine = new ListMachine();
    const journal = await openJournal(host, dir, machine, { log: silent });
    expect(acknowledged()).toBeGreaterThanOrEqual(start);
    expect(machine.list.length).toBeGreaterThan(acknowledged());
    expect(machine.list).toEqual(machine.list.map((_, i) => String(i)));
    if (life === 1) await journal.checkpoint();
    await journal.close();
  }
});

test('a second process gets an error with the pid of the first', async () => {
  const { child, acknowledged } = startWriter();
  await waitFor(() => acknowledged() >= 0 || child.exitCode !== null);
  const options = { log: silent };
  await expect(openJournal(createHost(), dir, new ListMachine(), options)).rejects.toThrow(
    `is held by process ${child.pid} on `,
  );
});
