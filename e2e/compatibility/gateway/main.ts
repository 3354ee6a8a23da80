/** Sends the same requests to the JSON gateways of etcd and EdgeStore, and compares the answers. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { etcdCluster } from '../../support/etcd.ts';
import { TempDir } from '../../support/temp.ts';
import {
  alice,
  callsWith,
  conversations,
  conversationsWith,
  enablingUsers,
  v3,
  withoutUsers,
} from './calls.ts';
import {
  type Answer,
  type Call,
  type Conversation,
  answerOf,
  converse,
  rawAnswer,
  textOf,
} from './client.ts';
import { differences } from './differences.ts';

const options = { dir: TempDir.create('gateway'), flags: ['--bcrypt-cost=4'] };
const clusters = await Promise.all([etcdCluster(options), edgestoreCluster(options)]);
await Promise.all(clusters.map((cluster) => cluster.start()));
after(() => Promise.all(clusters.map((cluster) => cluster.stop())));
const [etcd = '', edgestore = ''] = clusters.map(({ endpoints }) => endpoints[0]!);

const nameOf = ({ method = 'POST', path, body = '', headers = {} }: Call): string =>
  [method, path, textOf(body).slice(0, 80).replace(/\s/g, ' '), ...Object.keys(headers)].join(' ');

async function compareCall(call: Call, toEdgeStore = call): Promise<void> {
  const [expected, actual] = await Promise.all([answerOf(etcd, call), answerOf(edgestore, toEdgeStore)]);
  assert.deepEqual(actual, expected);
}

async function compareConversation(conversation: Conversation, withEdgeStore = conversation): Promise<void> {
  assert.deepEqual(await converse(edgestore, withEdgeStore), await converse(etcd, conversation));
}

async function tokenOf(endpoint: string): Promise<string> {
  const { lines } = await rawAnswer(endpoint, v3('auth/authenticate', alice));
  return (JSON.parse(lines[0]!) as { token: string }).token;
}

for (const call of withoutUsers) test(nameOf(call), () => compareCall(call));
for (const each of conversations) test(`WebSocket ${each.path}`, () => compareConversation(each));

for (const { why, calls, change } of differences)
  test(`intended: ${why}`, async () => {
    for (const call of calls) {
      const [ofEtcd, actual] = await Promise.all([answerOf(etcd, call), answerOf(edgestore, call)]);
      const expected = change(ofEtcd);
      const partsOf = (answer: Answer) =>
        Object.fromEntries(Object.entries(answer).filter(([name]) => name in expected));
      assert.deepEqual(partsOf(actual), expected);
      assert.notDeepEqual(partsOf(ofEtcd), expected);
    }
  });

for (const call of enablingUsers) test(nameOf(call), () => compareCall(call));

test('with a token', async (t) => {
  const [ofEtcd, own] = await Promise.all([tokenOf(etcd), tokenOf(edgestore)]);
  for (const [i, call] of callsWith(ofEtcd).entries())
    await t.test(nameOf(call), () => compareCall(call, callsWith(own)[i]));
  for (const [i, each] of conversationsWith(ofEtcd).entries())
    await t.test(`WebSocket ${i + 1}`, () => compareConversation(each, conversationsWith(own)[i]));
});
