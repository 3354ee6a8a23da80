/** `edgestore dev` from start to restart, with a replica that is killed in between. */
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../testing/replica-urls.ts';
import { planReplicas } from './dev.ts';

let folder: string;
let dev: ChildProcess | undefined;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'edgestore-dev-'));
});
afterEach(async () => {
  if (dev !== undefined && dev.exitCode === null && dev.signalCode === null) {
    const { promise, resolve } = Promise.withResolvers<void>();
    dev.once('exit', () => resolve());
    dev.kill('SIGTERM');
    await promise;
  }
  rmSync(folder, { recursive: true, force: true });
});

function alive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 20));

async function start(...flags: string[]): Promise<{
  urls: string[];
  pids: number[];
  output: () => string;
  ended: Promise<number | null>;
}> {
  const child = spawn(process.execPath, ['datastore/main.ts', 'dev', '--data-dir', folder, ...flags], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  dev = child;
  let text = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (chunk: string) => {
      text += chunk;
    });
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
  while (!text.includes('Ctrl-C')) {
    if (child.exitCode !== null) throw new Error(text);
    await pause();
  }
  const rows = [...text.matchAll(/^ {2}n\d {2}(http:\S+) {2}pid (\d+)/gm)];
  return {
    urls: rows.map((row) => row[1] ?? ''),
    pids: rows.map((row) => Number(row[2])),
    output: () => text,
    ended,
  };
}

const call = async (url: string, body: object): Promise<{ kvs?: { value: string }[] }> =>
  (await fetch(url, { method: 'POST', body: JSON.stringify(body) })).json() as never;
const put = (url: string | undefined, key: string, value: string) =>
  call(`${url}/v3/kv/put`, { key: btoa(key), value: btoa(value) });
async function arrives(url: string | undefined, key: string, value: string): Promise<void> {
  for (;;) {
    const { kvs } = await call(`${url}/v3/kv/range`, { key: btoa(key) });
    if (kvs?.[0] !== undefined && atob(kvs[0].value) === value) return;
    await pause();
  }
}

test('the cluster survives the loss of a replica, and a restart has all data', async () => {
  // The command keeps the ports of an existing plan. Its default ports could collide with another test run.
  const ports: [number, number][] = [];
  while (ports.length < 3) ports.push([await freePort(), await freePort()]);
  await planReplicas(folder, ports);
  const first = await start();
  expect(first.urls).toEqual(ports.map(([client]) => `http://127.0.0.1:${client}`));
  await put(first.urls[0], 'hello', 'world');
  await arrives(first.urls[1], 'hello', 'world');
  await arrives(first.urls[2], 'hello', 'world');

  process.kill(first.pids[1] ?? 0, 'SIGKILL');
  while (!first.output().includes('n2 stopped (SIGKILL); the other replicas keep running')) await pause();
  await put(first.urls[2], 'alone', 'yes');
  await arrives(first.urls[0], 'alone', 'yes');
  dev?.kill('SIGINT');
  expect(await first.ended).toBe(0);

  const second = await start();
  expect(second.urls).toHaveLength(3);
  await arrives(second.urls[1], 'alone', 'yes');

  // The replicas stop even if the command is killed.
  dev?.kill('SIGKILL');
  await second.ended;
  for (const pid of second.pids) while (alive(pid)) await pause();
}, 120_000);

test('--group makes a quorum group, which stops without most of its members', async () => {
  const ports: [number, number][] = [];
  while (ports.length < 2) ports.push([await freePort(), await freePort()]);
  await planReplicas(folder, ports);
  const { urls, pids, output } = await start('--replicas=2', '--group=main');
  expect(output()).toContain('It is a quorum group');
  expect(await put(urls[1], 'hello', 'world')).toMatchObject({ header: { revision: '2' } });

  process.kill(pids[1]!, 'SIGKILL');
  while ((await fetch(`${urls[0]}/readyz`)).ok) await pause();
}, 120_000);
