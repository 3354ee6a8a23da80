/**
 * Damage that no checksum detects: all CRCs on a replica's disk are right, but a record of another replica is
 * missing; or a peer sends an update that cannot be applied. With real processes.
 */
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { WebSocket } from 'ws';
import * as Y from 'yjs';
import { closeReasons } from '../replication/gossip/close-codes.ts';
import { decodeMessage, encodeMessage } from '../replication/gossip/wire.ts';
import { silent } from '../host/log.ts';
import { createHost } from '../host/node-host.ts';
import { openJournal } from '../disk/journal/journal.ts';
import { replay } from '../disk/journal/replay.ts';
import { decodeEntry, encodeEntry, type JournalEntry } from '../replication/commit/journal-entry.ts';
import { encodeFrame, FrameKind } from '../replication/log/frame.ts';
import { LogDoc, ROOT } from '../replication/log/log-doc.ts';
import { Storage } from '../disk/tables/storage.ts';
import { StateMachine } from '../store/state-machine.ts';
import { logId, type LogId } from '../replication/types.ts';
import { compiledProgram } from '../testing/compiled-program.ts';
import { initialCluster, replicaUrls, type ReplicaUrls } from '../testing/replica-urls.ts';

const program = compiledProgram();

let tempDir: string;
let children: ChildProcess[];
beforeEach(() => {
  tempDir = mkdtempSync(join(tmpdir(), 'edgestore-damage-'));
  children = [];
});
afterEach(async () => {
  await Promise.all(children.map(kill));
  rmSync(tempDir, { recursive: true, force: true });
});

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = new Promise((resolve) => child.once('close', resolve));
  child.kill('SIGKILL');
  await ended;
}

async function until<T>(look: () => Promise<T | null>, what: string): Promise<T> {
  const deadline = Date.now() + 60_000;
  for (;;) {
    const found = await look().catch(() => null);
    if (found !== null) return found;
    if (Date.now() > deadline) throw new Error(`not within a minute: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

const argumentsOf = (at: ReplicaUrls, all: readonly ReplicaUrls[]): string[] => [
  program,
  '--name',
  at.name,
  '--data-dir',
  join(tempDir, at.name),
  '--listen-client-urls',
  at.client,
  '--advertise-client-urls',
  at.client,
  '--listen-peer-urls',
  at.peer,
  '--initial-advertise-peer-urls',
  at.peer,
  '--initial-cluster',
  initialCluster(all),
];

/** Flags of Node with which SIGUSR2 collects all garbage. */
const COLLECTING = ['--expose-gc', '--import', 'data:text/javascript,process.on("SIGUSR2",()=>gc())'];

/** Starts a replica and waits until it serves. */
async function start(
  at: ReplicaUrls,
  all: readonly ReplicaUrls[],
  ...flags: string[]
): Promise<ChildProcess> {
  const child = spawn(process.execPath, [...COLLECTING, ...argumentsOf(at, all), ...flags], {
    stdio: 'ignore',
  });
  children.push(child);
  await until(async () => ((await fetch(`${at.client}/readyz`)).ok ? true : null), `${at.name} serves`);
  return child;
}

const post = async (at: ReplicaUrls, path: string, body: object): Promise<{ kvs?: { value: string }[] }> => {
  const response = await fetch(`${at.client}${path}`, { method: 'POST', body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${path}: ${response.status}`);
  return (await response.json()) as { kvs?: { value: string }[] };
};
const put = (at: ReplicaUrls, key: string, value: string): Promise<unknown> =>
  post(at, '/v3/kv/put', { key: btoa(key), value: btoa(value) });
const get = async (at: ReplicaUrls, key: string): Promise<string | undefined> =>
  (await post(at, '/v3/kv/range', { key: btoa(key) })).kvs?.map((kv) => atob(kv.value))[0];
const metric = async (at: ReplicaUrls, name: string): Promise<number> => {
  const text = await (await fetch(`${at.client}/metrics`)).text();
  return text
    .split('\n')
    .filter((line) => line.startsWith(`${name}{`) || line.startsWith(`${name} `))
    .reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' ') + 1)), 0);
};

const never = {
  log: silent,
  onFatal: () => {},
};

/** The journal entries in a data directory. */
async function entriesOf(dir: string): Promise<JournalEntry[]> {
  const entries: JournalEntry[] = [];
  await replay(createHost(), dir, {
    loadCheckpoint: () => Promise.reject(new Error('there is a checkpoint')),
    applyEntryInSteps(bytes) {
      entries.push(decodeEntry(new Uint8Array(bytes)));
      return [];
    },
  });
  return entries;
}

/** Replaces the last transaction of another log by an empty one with the same clocks. */
function without(entries: readonly JournalEntry[], own: number): JournalEntry[] {
  const last = entries.findLastIndex(
    (entry) => entry.kind === 'commit' && entry.updates.some(({ log }) => log !== own),
  );
  const found = entries[last];
  if (found?.kind !== 'commit' || found.updates.length !== 1)
    throw new Error('no entry of another log alone');
  const [update] = found.updates;
  const twin = new LogDoc(update!.log, new Storage());
  for (const entry of entries.slice(0, last)) {
    if (entry.kind !== 'commit' && entry.kind !== 'batchPart') continue;
    for (const each of entry.updates) if (each.log === update!.log) twin.apply(each);
  }
  twin.takeOwnership();
  const empty = twin.write([], [], update!.lamport);
  expect([empty.fromClock, empty.toClock]).toEqual([update!.fromClock, update!.toClock]);
  return entries.map((entry, i) =>
    i === last ? { kind: 'commit', updates: [empty], revisions: [] } : entry,
  );
}

test('a record missing on a disk is detected, raises an alarm, and is fetched from its author', async () => {
  const places = [await replicaUrls('n-0'), await replicaUrls('n-1')];
  const [a, b] = places as [ReplicaUrls, ReplicaUrls];
  const [, second] = await Promise.all(places.map((at) => start(at, places)));
  for (let i = 0; i < 10; i++) await put(a, `k${i}`, 'old');
  await until(async () => ((await get(b, 'k9')) === 'old' ? true : null), 'the first writes arrive');
  await put(a, 'k3', 'new');
  await until(async () => ((await get(b, 'k3')) === 'new' ? true : null), 'the last one arrives');
  await kill(second!);

  const dir = join(tempDir, b.name);
  const entries = await entriesOf(dir);
  const identity = entries.find((entry) => entry.kind === 'identity');
  if (identity?.kind !== 'identity') throw new Error('the disk has no identity');
  const host = createHost();
  const made = await openJournal(host, `${dir}.damaged`, new StateMachine({ clock: host.clock }), never);
  for (const entry of without(entries, identity.log)) await made.append([encodeEntry(entry).bytes]);
  await made.close();
  rmSync(dir, { recursive: true });
  renameSync(`${dir}.damaged`, dir);

  await start(b, places);
  await until(async () => ((await get(b, 'k3')) === 'new' ? true : null), 'the missing record arrives');
  expect(await get(b, 'k4')).toBe('old');
  expect(
    (await metric(a, 'edgestore_digest_mismatch_total')) +
      (await metric(b, 'edgestore_digest_mismatch_total')),
  ).toBeGreaterThan(0);
  expect(
    (await metric(a, 'edgestore_full_syncs_total')) + (await metric(b, 'edgestore_full_syncs_total')),
  ).toBeGreaterThan(0);
  const status = await Promise.all(
    places.map(async (at) => (await fetch(`${at.client}/admin/status`)).text()),
  );
  expect(status.join()).toContain('digestMismatch');
  await put(b, 'after', 'b');
  await until(async () => ((await get(a, 'after')) === 'b' ? true : null), 'its next write arrives');
}, 120_000);

test('a replica with a damaged journal refuses to start, or recovers its data from the other', async () => {
  const places = [await replicaUrls('n-0'), await replicaUrls('n-1')];
  const [a, b] = places as [ReplicaUrls, ReplicaUrls];
  const [, second] = await Promise.all(places.map((at) => start(at, places)));
  for (let i = 0; i < 20; i++) await put(i % 2 === 0 ? a : b, `k${i}`, `${i}`);
  for (const at of places)
    await until(
      async () => ((await get(at, 'k18')) === '18' && (await get(at, 'k19')) === '19' ? true : null),
      'the writes arrive',
    );
  await kill(second!);
  const path = join(tempDir, b.name, '0000000000000001.journal');
  const bytes = readFileSync(path);
  const damagedAt = bytes.indexOf('k9') + 1;
  bytes[damagedAt]! ^= 0xff;
  writeFileSync(path, bytes);

  const refused = spawnSync(process.execPath, argumentsOf(b, places), { encoding: 'utf8' });
  expect(refused.status).toBe(1);
  expect(refused.stdout + refused.stderr).toMatch(/is damaged at offset \d+.*--recover-from-peers/);

  await start(b, places, '--recover-from-peers');
  for (let i = 0; i < 20; i++) expect(await get(b, `k${i}`)).toBe(`${i}`);
  const status = await until(async () => {
    const found = (await (await fetch(`${b.client}/admin/status`)).json()) as {
      quarantined: { path: string; bytes: number; salvaged: boolean }[];
    };
    return found.quarantined[0]?.salvaged === true ? found : null;
  }, 'the damaged directory is listed as salvaged');
  expect(status.quarantined).toMatchObject([{ path: join(tempDir, b.name, 'aside-1') }]);
  await put(b, 'after', 'b');
  await until(async () => ((await get(a, 'after')) === 'b' ? true : null), 'its next write arrives');
}, 120_000);

/** A frame with a text in a segment. It follows a deleted record, so validation does not see where it is. */
function frameWithText(sender: LogId): Uint8Array {
  const doc = new Y.Doc();
  doc.clientID = 9;
  const segment = doc.getMap(ROOT).set('0', new Y.Map()).set('0', new Y.Array());
  segment.push([Uint8Array.of(1), 'text']);
  segment.delete(0);
  const update = Y.encodeStateAsUpdate(doc);
  const updates = [{ log: logId(9, 9), fromClock: 0, toClock: 4, lamport: 1, update }];
  const empty = { newestRetirement: 0, retired: new Map(), digests: new Map(), reports: [] };
  return encodeFrame({ kind: FrameKind.push, sender, dependencies: new Map(), updates, ...empty });
}

async function dial({ peer }: ReplicaUrls) {
  const socket = new WebSocket(peer).on('error', () => {});
  const [bytes] = (await once(socket, 'message')) as [Buffer];
  const message = decodeMessage(bytes);
  if (message.type !== 'hello') throw new Error(`${message.type} instead of a hello`);
  return { socket, hello: message.hello };
}

test('an update of a member that fails halfway ends no process, and loses or leaks nothing', async () => {
  const places = [await replicaUrls('n-0'), await replicaUrls('n-1')];
  const [a, b] = places as [ReplicaUrls, ReplicaUrls];
  const logFile = join(tempDir, 'log');
  const [first, second] = await Promise.all([start(a, places, '--log-outputs', logFile), start(b, places)]);
  await put(a, 'before', '1');
  const { hello } = await dial(b);
  await kill(second);
  const externalBytes = (): Promise<number> => {
    first.kill('SIGUSR2');
    return metric(a, 'nodejs_external_memory_bytes');
  };
  const emptyBytes = await externalBytes();
  for (let i = 0; i < 30; i++) await put(a, `large${i}`, 'v'.repeat(1e6));
  const { socket, hello: theirs } = await dial(a);
  socket.send(encodeMessage({ type: 'hello', hello: { ...hello, configNumber: theirs.configNumber } }));
  socket.send(encodeMessage({ type: 'frames', ackWanted: false, frames: [frameWithText(hello.log)] }));
  await once(socket, 'close');
  await until(async () => first.exitCode ?? put(a, 'after', '2'), 'it serves again');
  expect(first.exitCode).toBeNull();
  expect(readFileSync(logFile, 'utf8')).toContain('an update of a peer could not be applied');
  // The member cannot do it again at once.
  const again = await dial(a);
  again.socket.send(
    encodeMessage({ type: 'hello', hello: { ...hello, configNumber: again.hello.configNumber } }),
  );
  expect((await once(again.socket, 'close'))[0]).toBe(closeReasons.failed.code);
  expect(await get(a, 'before')).toBe('1');
  await until(
    async () => ((await externalBytes()) < emptyBytes + 45e6 ? true : null),
    'the values are in memory only once',
  );
}, 120_000);
