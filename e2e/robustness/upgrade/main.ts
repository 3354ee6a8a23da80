/**
 * Upgrades three replicas from 0.1.0 to this checkout, in place, one after another, while a client writes at
 * each. Two of them have a quarantined data directory: 0.1.0 has dealt with one, but not with the other.
 *
 *   node e2e/robustness/upgrade/main.ts
 */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fetch } from '../../support/fetch.ts';
import { Cluster, type EtcdLike } from '../../support/member.ts';
import { hasFailed, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { EVERYTHING, Rpc } from '../shared/rpc.ts';
import { install, RELEASES } from './release.ts';
import { defragment } from './stored.ts';
import { Writer } from './writer.ts';

/** Each client has this many writes acknowledged before the next replica is upgraded. */
const WRITES_BETWEEN = 80;

interface Status {
  readonly version: string;
  readonly memberId: string;
  readonly alarms: readonly string[];
}

await using dir = TempDir.create('upgrade');
const { launcher, use } = await install(RELEASES['0.1.0'], dir);
await using cluster = await Cluster.create(launcher, { dir, members: 3 });
const { members } = cluster;
const [first, second, third] = members as [EtcdLike, EtcdLike, EtcdLike];
const clients = new Map(members.map((member) => [member, new Rpc(member.endpoint)]));
const at = (member: EtcdLike): Rpc => clients.get(member)!;
/** What every replica must hold. */
const expected = new Map<string, string>();
const writers: Writer[] = [];

const statusOf = async ({ endpoint }: EtcdLike): Promise<Status> =>
  (await (await fetch(`${endpoint}/admin/status`)).json()) as Status;
const aside = ({ dataDir }: EtcdLike, name: string): string => join(dataDir, 'aside-1', name);
const quarantinedDirs = (): string[][] =>
  members.map(({ dataDir }) => readdirSync(dataDir).filter((name) => name.startsWith('aside-')));

async function put(member: EtcdLike, key: string, value: string, lease = 0n): Promise<void> {
  await at(member).connected(10_000);
  await at(member).put(key, value, lease);
  expected.set(key, value);
}

async function converged(): Promise<void> {
  for (const member of members)
    await until(`${member.name} holds exactly what was acknowledged`, 60, async () => {
      const { kvs } = await at(member).range(EVERYTHING.key, EVERYTHING.end);
      const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
      const found = new Map(kvs.map(({ key, value }) => [text(key), text(value)]));
      // Each replica has this key of its own.
      found.delete('compact_rev_key');
      assert.deepEqual(found, expected);
      return true;
    });
}

/** Lets a replica acknowledge writes that no other one sees, stops it, and evicts it. */
async function evictAfter(member: EtcdLike, write: () => Promise<void>): Promise<void> {
  const others = members.filter((other) => other !== member);
  const { memberId } = await statusOf(member);
  await Promise.all(others.map((other) => other.stop()));
  await write();
  await member.kill();
  await Promise.all(others.map((other) => other.start()));
  await until(`${member.name} is evicted`, 60, async () => {
    return (await fetch(`${first.endpoint}/admin/members/evict?id=${memberId}`, { method: 'POST' })).ok;
  });
}

async function writeOn(some: readonly Writer[]): Promise<void> {
  const before = some.map(({ acknowledged }) => acknowledged);
  await until('the clients can write', 60, async () =>
    some.every(({ acknowledged }, index) => acknowledged >= before[index]! + WRITES_BETWEEN),
  );
}

let lease = 0n;
const stages: Record<string, () => Promise<string | void>> = {
  async '0.1.0 quarantines a data directory and repeats its writes'() {
    await cluster.start();
    assert.equal((await statusOf(first)).version, '0.1.0');
    lease = (await at(first).grant(3_600)).ID;
    await put(first, 'leased', '1', lease);
    for (const key of ['changed', 'deleted']) await put(first, key, 'old');
    await converged();
    await evictAfter(second, () => put(second, 'repeated', '1'));
    await second.start();
    await until('the directory is marked', 60, async () => existsSync(aside(second, 'offered')));
    await converged();
    // It would come back if the directory were salvaged a second time.
    await at(second).delete('repeated');
    expected.delete('repeated');
    await converged();
  },

  async '0.1.0 quarantines another data directory and stops before it repeats the writes'() {
    await evictAfter(third, async () => {
      await put(third, 'created', 'away');
      // The directory has a snapshot of 0.1.0, and a journal after it.
      await defragment(third);
      await at(third).put('changed', 'away');
      await at(third).delete('deleted');
    });
    // Without a majority the replica cannot join again.
    await second.stop();
    const started = third.start().catch(() => undefined);
    await until('the directory is quarantined', 60, async () =>
      readFileSync(third.logFile, 'utf8').includes('it is set aside'),
    );
    await third.kill();
    await started;
    assert.ok(!existsSync(aside(third, 'offered')), 'the directory is not marked');
    await second.start();
  },

  async 'one replica after another is upgraded while clients write'() {
    writers.push(...members.map((member) => new Writer(member.name, at(member), expected)));
    await writeOn(writers.slice(0, 2));
    use('this checkout');
    for (const member of [third, first, second]) {
      await member.restart();
      assert.notEqual((await statusOf(member)).version, '0.1.0');
      await writeOn(writers);
    }
    await Promise.all(writers.map((writer) => writer.stop()));
    return `${writers.reduce((sum, { acknowledged }) => sum + acknowledged, 0)} writes`;
  },

  async 'every acknowledged write is at every replica, or listed in the quarantined directory'() {
    assert.ok(existsSync(aside(third, 'offered')), 'the directory is salvaged');
    // The others may have retired the evicted log at once, as 0.1.0 does. Then only creations come back.
    const isListed = existsSync(aside(third, 'unmerged.jsonl'));
    if (isListed)
      assert.deepEqual(readFileSync(aside(third, 'unmerged.jsonl'), 'utf8').trim().split('\n').sort(), [
        JSON.stringify({ key: btoa('changed'), value: btoa('away') }),
        JSON.stringify({ key: btoa('deleted'), value: null }),
      ]);
    else expected.set('changed', 'away').delete('deleted');
    await converged();
    return `the update and the deletion in the directory were ${isListed ? 'listed' : 'applied'}`;
  },

  async 'after a checkpoint and another restart, data and lease are there, and no alarm is raised'() {
    await Promise.all(members.map(defragment));
    await Promise.all(members.map((member) => member.restart()));
    await converged();
    for (const member of members) {
      assert.equal((await at(member).timeToLive(lease)).keys.length, 1);
      await until(`${member.name} has no alarm`, 60, async () => {
        assert.deepEqual((await statusOf(member)).alarms, []);
        return true;
      });
    }
    assert.deepEqual(quarantinedDirs(), [[], ['aside-1'], ['aside-1']]);
  },
};

// Each stage builds on the one before it.
for (const [name, stage] of Object.entries(stages)) if (!(await step(name, stage))) break;
if (hasFailed())
  for (const { name, logFile } of members)
    console.log(`--- end of the log of ${name}\n${readFileSync(logFile, 'utf8').slice(-4_000)}`);
await cluster.stop();
// After a failure the writers may still be trying.
process.exit();
