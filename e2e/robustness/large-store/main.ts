/**
 * A store whose values are four times as large as the memory of its replicas, under a real limit. Needs root,
 * and about five times the values of disk.
 *
 *   node e2e/robustness/large-store/main.ts [--values-mib 2048] [--memory-mib 512]
 */
import assert from 'node:assert/strict';
import { rmSync, statSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { peakMiB } from '../../bench/footprint/memory.ts';
import { OBJECT_PREFIX, objectOf, Objects } from '../../bench/footprint/objects.ts';
import { releaseLauncher } from '../../bench/release-launcher.ts';
import { READY_LINE } from '../../support/member.ts';
import { output } from '../../support/output.ts';
import { freePorts, LOOPBACK } from '../../support/ports.ts';
import { Program, run } from '../../support/process.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';
import { Rpc } from '../shared/rpc.ts';
import { MemoryGroup } from './memory-group.ts';

const { values } = parseArgs({
  options: {
    'values-mib': { type: 'string', default: '2048' },
    'memory-mib': { type: 'string', default: '512' },
  },
});
const MIB = 2 ** 20;
const VALUE_BYTES = 4_096;
const PAGE_OBJECTS = 500;
/** Each round overwrites a tenth of the objects, and compacts. */
const OVERWRITE_ROUNDS = 2;
const PATIENCE_MS = 900_000;
const valueBytes = Number(values['values-mib']) * MIB;
const objects = new Objects(valueBytes / VALUE_BYTES, VALUE_BYTES);

await using dir = TempDir.create('large-store');
await using stack = new AsyncDisposableStack();
const release = releaseLauncher(dir);

interface Replica {
  readonly program: Program;
  readonly group: MemoryGroup;
  readonly endpoint: string;
  /** Its part of --initial-cluster. */
  readonly member: string;
}

/** @param founder null: it founds the cluster */
async function createReplica(name: string, founder: Replica | null): Promise<Replica> {
  const [endpoint = '', peerUrl = ''] = (await freePorts(2)).map((port) => `http://${LOOPBACK}:${port}`);
  const member = `${name}=${peerUrl}`;
  const group = stack.use(new MemoryGroup(name, Number(values['memory-mib']) * MIB));
  const { command, args } = group.around(release);
  const flags = [
    ...[`--name=${name}`, `--data-dir=${dir.join(name)}`],
    ...[`--listen-client-urls=${endpoint}`, `--advertise-client-urls=${endpoint}`],
    ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
    `--initial-cluster=${founder === null ? member : `${founder.member},${member}`}`,
    `--initial-cluster-state=${founder === null ? 'new' : 'existing'}`,
    // Keys and history count, too, so the default is too small for 2 GiB of values.
    `--quota-backend-bytes=${2 * valueBytes}`,
  ];
  const program = new Program({ name, command, args: [...args, ...flags], logFile: dir.join(`${name}.log`) });
  stack.defer(async () => void (await program.stop()));
  return { program, group, endpoint, member };
}

/** Lists page by page, and compares every value. */
async function verify({ endpoint }: Replica): Promise<void> {
  using clients = new DisposableStack();
  const rpc = clients.adopt(new Rpc(endpoint), (client) => client.close());
  let listed = 0;
  for (let [from, more] = [OBJECT_PREFIX, true]; more;) {
    const page = await rpc.range(from, `${OBJECT_PREFIX}~`, 0, PAGE_OBJECTS);
    for (const { key, value } of page.kvs) {
      const name = Buffer.from(key).toString();
      assert.ok(objects.valueOf(objectOf(name)).equals(value), `${name} has a wrong value`);
      from = `${name}\0`;
    }
    listed += page.kvs.length;
    more = page.more;
  }
  assert.equal(listed, objects.count);
}

const first = await createReplica('first', null);
const second = await createReplica('second', first);

/** A step that all later ones need. It reports the peak of the replica's anonymous memory. */
async function phase(name: string, { program }: Replica, work: () => Promise<unknown>): Promise<void> {
  if (process.exitCode !== undefined) return;
  await step(name, async () => {
    if (!program.running) program.start();
    const ended = program.wait().then((exit) => {
      throw new Error(`${program.name} has ended with ${JSON.stringify(exit)}:\n${program.tail()}`);
    });
    const ready = program.waitForLine(READY_LINE, PATIENCE_MS);
    const peak = await peakMiB(program.pid!, () => Promise.race([ready.then(work), ended]));
    assert.equal(first.group.kills + second.group.kills, 0, 'the kernel has killed a replica');
    return `at most ${peak.toFixed(0)} MiB of anonymous memory`;
  });
}

await phase(`${objects.count} objects of 4 KiB are created`, first, () => objects.create(first.endpoint));
await phase('they are overwritten and compacted', first, async () => {
  for (let round = 0; round < OVERWRITE_ROUNDS; round++)
    await objects.overwrite(first.endpoint, Math.ceil(objects.count / 10));
});
await phase('a list has every value', first, () => verify(first));
await step('the replica gets kill -9', async () => {
  first.program.kill();
  await first.program.wait();
});
await phase('it starts again, and has every value', first, () => verify(first));
await phase('a backup has every key', first, async () => {
  const file = dir.join('backup.db');
  const save = ['--endpoints', first.endpoint, 'snapshot', 'save', file];
  const { code, stderr } = await run(tool('etcdctl'), save, { timeoutMs: PATIENCE_MS });
  assert.equal(code, 0, stderr);
  assert.ok(statSync(file).size > valueBytes);
  const status = await output(tool('etcdutl'), ['snapshot', 'status', file, '--write-out=json']);
  assert.equal((JSON.parse(status) as { totalKey: number }).totalKey, objects.count);
  rmSync(file);
});
await phase('a second replica with the same limit catches up', second, () => verify(second));
