/**
 * Clients of etcd use any of three members, while the leader is stopped, killed and paused.
 *
 *   node e2e/group/clients.ts [--store group|quorum|etcd|ungrouped] [--only REGEXP]
 */
import assert from 'node:assert/strict';
import { on } from 'node:events';
import { parseArgs } from 'node:util';
import { WatchRequest, type WatchResponse } from '../../datastore/api/generated/etcdserverpb/rpc.ts';
import type { Rpc } from '../robustness/shared/rpc.ts';
import type { EtcdLike } from '../support/member.ts';
import { output } from '../support/output.ts';
import { runOnly, step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { tool } from '../tools/tools.ts';
import { Counter } from './counter.ts';
import { FAULTS, storeOption, Trio } from './trio.ts';

const { values } = parseArgs({ options: { ...storeOption, only: { type: 'string' } } });
runOnly(values.only);
await using dir = TempDir.create('group');
await using trio = await Trio.start(values.store, dir);
const CLIENTS = [0, 1, 2, 3, 4, 5];

/** The values that a watch of a key shows after a revision, up to `last`. */
async function watched(rpc: Rpc, key: string, after: bigint, last: string): Promise<string[]> {
  using cleanup = new DisposableStack();
  // Cancelling a call is an error to it.
  const call = cleanup.adopt(rpc.watch(), (open) => open.on('error', () => {}).cancel());
  const value = { key: Buffer.from(key), start_revision: after + 1n };
  call.write(WatchRequest.fromPartial({ request_union: { $case: 'create_request', value } }));
  const seen: string[] = [];
  for await (const [response] of on(call, 'data', { signal: AbortSignal.timeout(20_000) })) {
    const { canceled, events } = response as WatchResponse;
    assert.ok(!canceled, `the watch after revision ${after} is refused`);
    seen.push(...events.map(({ kv }) => kv!.value.toString()));
    if (seen.includes(last)) break;
  }
  return seen;
}

/** Writes at one member. @returns a check that its clients can continue at the others */
async function beginAt(member: EtcdLike, key: string): Promise<() => Promise<void>> {
  await trio.at(member).put('kept', key);
  const { kvs } = await trio.at(member).range('kept', '');
  const { header } = await trio.at(member).put(key, 'seen');
  await trio.at(member).put(key, 'missed');
  return async () => {
    const others = trio.others(member);
    const names = others.map(({ name }) => name);
    for (const other of others) await trio.at(other).put(key, other.name);
    for (const other of others) {
      assert.deepEqual(await watched(trio.at(other), key, header!.revision, names.at(-1)!), [
        'missed',
        ...names,
      ]);
      assert.deepEqual((await trio.at(other).range('kept', '')).kvs, kvs);
    }
  };
}

await step('clients that read at one member and swap at the next count exactly', async () => {
  await using counter = new Counter(
    'counter',
    CLIENTS.map((client) => (turn) => trio.any(client + turn)),
  );
  await counter.advance(100);
  assert.deepEqual(counter.errors, []);
  return await counter.check(trio.any(0));
});

await step('etcdctl with all three endpoints holds a lock alone', async () => {
  // mkdir fails if another holder is inside, and so does etcdctl then.
  const inside = ['sh', '-c', 'mkdir "$0" && sleep 0.05 && rmdir "$0"', dir.join('inside')];
  const args = ['--endpoints', trio.cluster.endpoints.join(), 'lock', 'door', '--', ...inside];
  await Promise.all(
    CLIENTS.map(async () => {
      for (let turn = 0; turn < 4; turn++) await output(tool('etcdctl'), args);
    }),
  );
});

await step('a watch resumes at the other members, where keys have the same numbers', async () => {
  const resume = await beginAt(trio.members[0]!, 'running');
  await resume();
});

for (const fault of FAULTS)
  await step(`when the leader is ${fault}, watches resume and a counter stays exact`, async () => {
    const leader = await trio.leader();
    await using counter = new Counter(
      `counter/${fault}`,
      trio.members.map((member) => () => trio.at(member)),
    );
    await counter.advance(20);
    const resume = await beginAt(leader, fault);
    await trio.without(leader, fault, () => Promise.all([resume(), counter.advance(20)]));
    await counter.advance(20);
    return await counter.check(trio.at(leader));
  });

if (values.store === 'group')
  await step('the last member goes on alone', async () => {
    const last = trio.others(await trio.leader())[0]!;
    await Promise.all(trio.others(last).map((member) => member.kill()));
    await until('it takes a write', 30, () => trio.at(last).put('alone', 'yes'));
    assert.equal((await trio.at(last).range('alone', '')).kvs[0]?.value.toString(), 'yes');
  });

if (values.store === 'quorum' || values.store === 'etcd')
  await step('the last member answers only serializable reads, until a second one is back', async () => {
    const last = await trio.leader();
    const etcdctl = (...words: string[]): Promise<string> =>
      output(tool('etcdctl'), ['--endpoints', last.endpoint, ...words]);
    await etcdctl('put', 'alone', 'no');
    await Promise.all(trio.others(last).map((member) => member.kill()));
    await assert.rejects(etcdctl('put', 'alone', 'yes'));
    await assert.rejects(etcdctl('get', 'alone'));
    assert.equal(await etcdctl('get', '--consistency=s', 'alone'), 'alone\nno\n');
    await trio.others(last)[0]!.start();
    await until('it takes a write', 30, () => etcdctl('put', 'alone', 'no more'));
  });
