/** Damage in the old files of real processes: found by a read or in the background, and repaired. */
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { closeSync, openSync, readdirSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { get, metrics, post, put, ReplicaProcesses } from '../testing/replica-processes.ts';
import { type ReplicaUrls, replicaUrls } from '../testing/replica-urls.ts';

let replicas: ReplicaProcesses;
beforeEach(() => void (replicas = new ReplicaProcesses()));
afterEach(() => replicas.close());

const start = (at: ReplicaUrls, all: readonly ReplicaUrls[]) =>
  replicas.start(at, all, ['--recover-from-peers']);
const kill = (at: ReplicaUrls) => replicas.kill(at);
const namesIn = ({ name }: ReplicaUrls): string[] => readdirSync(join(replicas.dir, name));

const filesWith = (at: ReplicaUrls, text: string): string[] =>
  namesIn(at)
    .filter((name) => /\.(journal|records)$/.test(name))
    .map((name) => join(replicas.dir, at.name, name))
    .filter((path) => readFileSync(path).includes(text));

function flip(at: ReplicaUrls, text: string): void {
  const [path] = filesWith(at, text);
  const descriptor = openSync(path!, 'r+');
  writeSync(descriptor, '?', readFileSync(path!).indexOf(text));
  closeSync(descriptor);
}

test('a single member refuses only the damaged value, says so, and is cured by a put', async () => {
  const r0 = await replicaUrls('r0');
  await start(r0, [r0]);
  const large = 'x'.repeat(700_000);
  for (const key of ['a', 'b', 'c']) await put(r0, key, key === 'c' ? `BROKEN${large}` : large);
  await post(r0, 'maintenance/defragment', {});
  await kill(r0);
  flip(r0, 'BROKEN');
  await start(r0, [r0]);
  const list = () => post(r0, 'kv/range', { key: btoa('a'), range_end: btoa('z') });
  // The first long response breaks off, or finds the damage known already.
  expect(await list().catch(() => ({ code: 15 }))).toMatchObject({ code: 15 });
  expect(await list()).toMatchObject({ code: 15, message: expect.stringContaining('damaged') });
  expect([await get(r0, 'c'), await get(r0, 'a')]).toEqual([15, large]);
  await replicas.until(async () => (await metrics(r0)).includes('edgestore_damaged_records 1'));
  expect(await metrics(r0)).toContain('edgestore_alarm{type="damagedRecords"} 1');
  expect(await (await fetch(`${r0.client}/admin/status`)).text()).toContain('1 record is damaged');
  expect(replicas.log).toContain('"keys":["c"]');
  expect(replicas.log).not.toContain('defrag has left files');
  expect(await (await fetch(`${r0.client}/health`)).json()).toEqual({
    health: 'false',
    reason: 'ALARM CORRUPT',
  });
  expect(await post(r0, 'maintenance/alarm', {})).toMatchObject({ alarms: [{ alarm: 'CORRUPT' }] });
  expect(await post(r0, 'maintenance/status', {})).toMatchObject({
    errors: [expect.stringContaining('alarm:CORRUPT')],
  });
  // Its clients have nowhere else to go.
  expect((await fetch(`${r0.client}/readyz`)).status).toBe(200);
  expect(await post(r0, 'maintenance/defragment', {})).toMatchObject({
    message: expect.stringContaining('defrag could not rewrite 1 file'),
  });
  await replicas.until(async () => replicas.log.includes('defrag has left files'));

  const { header } = await put(r0, 'c', 'new');
  await post(r0, 'kv/compaction', { revision: header.revision });
  await post(r0, 'maintenance/defragment', {});
  await replicas.until(async () => (await metrics(r0)).includes('edgestore_damaged_records 0'));
  expect((await list()).kvs).toHaveLength(3);
  expect((await fetch(`${r0.client}/health`)).status).toBe(200);
}, 120_000);

test('a single member that has found damage in its newest journal file starts again', async () => {
  const r0 = await replicaUrls('r0');
  await start(r0, [r0]);
  await put(r0, 'a', 'BROKEN');
  await put(r0, 'b', 'later');
  flip(r0, 'BROKEN');
  await replicas.until(async () => replicas.log.includes('made a checkpoint'));
  await kill(r0);
  await start(r0, [r0]);
  expect([await get(r0, 'a'), await get(r0, 'b')]).toEqual([15, 'later']);
}, 120_000);

test('a damaged member of a cluster is not ready, and the others stay healthy', async () => {
  const [r0, r1] = [await replicaUrls('r0'), await replicaUrls('r1')];
  await replicas.startAll([r0, r1]);
  await put(r0, 'a', 'BROKEN');
  await replicas.until(async () => (await get(r1, 'a')) === 'BROKEN');
  await post(r1, 'maintenance/defragment');
  await kill(r1);
  flip(r1, 'BROKEN');
  await replicas.start(r1, [r0, r1]);
  expect(await get(r1, 'a')).toBe(15);
  await replicas.until(async () => (await fetch(`${r1.client}/readyz/data_corruption`)).status === 503);
  expect((await fetch(`${r0.client}/health`)).status).toBe(200);
}, 120_000);

test.each(['a flipped byte', 'a missing file'])(
  '%s is repaired from the peers, once, without a read',
  async (what) => {
    const all = await Promise.all(['r0', 'r1', 'r2'].map(replicaUrls));
    const [r0, r1, r2] = all as [ReplicaUrls, ReplicaUrls, ReplicaUrls];
    await Promise.all(all.map((at) => start(at, all)));
    await put(r2, 'replicated', 'BROKEN');
    await replicas.until(
      async () => (await get(r0, 'replicated')) === 'BROKEN' && (await get(r1, 'replicated')) === 'BROKEN',
    );
    await Promise.all([r0, r1].map(kill));
    await put(r2, 'lost', 'UNIQUE');
    await post(r2, 'maintenance/defragment', {});
    await put(r2, 'unreplicated', 'saved');
    await kill(r2);
    if (what === 'a missing file') rmSync(filesWith(r2, 'BROKEN')[0]!);
    else flip(r2, 'BROKEN');
    // A peer cannot catch up past this one, so only the salvage can bring what follows it.
    if (what === 'a flipped byte') flip(r2, 'UNIQUE');
    await Promise.all(all.map((at) => start(at, all)));

    await replicas.until(
      async () => namesIn(r2).includes('aside-1') && (await get(r2, 'replicated')) === 'BROKEN',
    );
    await replicas.until(async () => (await get(r0, 'unreplicated')) === 'saved');
    expect(await get(r2, 'lost')).toBeUndefined();
    expect(replicas.log).toContain('"keys":["lost"]');
    await kill(r2);
    await start(r2, all);
    expect(await get(r2, 'unreplicated')).toBe('saved');
    expect(all.flatMap(namesIn).filter((name) => name.startsWith('aside'))).toEqual(['aside-1']);
  },
  180_000,
);
