/**
 * Measures how long large reads hold up a watch: the time from sending a put until its event arrives, first
 * alone, then while ten clients read all 5 MB of the store again and again. On a busy machine, the delay
 * says little; the processor time that the event loop has used meanwhile still does.
 *
 *   node e2e/bench/watch-delay.ts [--target edgestore|etcd] [--seconds 10]
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { WatchRequest } from '../../datastore/api/generated/etcdserverpb/rpc.ts';
import { EtcdClient } from '../compatibility/differential/client.ts';
import { edgestoreCluster } from '../support/edgestore.ts';
import { etcdCluster } from '../support/etcd.ts';
import { Program } from '../support/process.ts';
import { TempDir } from '../support/temp.ts';
import { tool } from '../tools/tools.ts';

const { values } = parseArgs({
  options: { target: { type: 'string', default: 'edgestore' }, seconds: { type: 'string', default: '10' } },
});

await using dir = TempDir.create('watch-delay');
await using cluster = await (values.target === 'etcd' ? etcdCluster : edgestoreCluster)({ dir });
await cluster.start();
const endpoint = cluster.endpoints[0]!;
const client = new EtcdClient(endpoint);
for (let first = 0; first < 5_000; first += 100) {
  const keys = Array.from({ length: 100 }, (_, i) => Buffer.from(`r/${first + i}`));
  await Promise.all(keys.map((key) => client.call('put', { key, value: Buffer.alloc(1_000, 'v') })));
}
const key = Buffer.from('watched');
const watch = client.watch().on('error', () => undefined);
watch.write(WatchRequest.fromPartial({ request_union: { $case: 'create_request', value: { key } } }));
await once(watch, 'data');

async function rangesAnswered(): Promise<number> {
  const metrics = await (await fetch(`${endpoint}/metrics`)).text();
  return Number(
    /^grpc_server_handled_total\{grpc_code="OK",grpc_method="Range",.* (\S+)$/m.exec(metrics)?.[1] ?? 0,
  );
}

/** The processor time of the server's main thread, which for EdgeStore runs the event loop. */
function busyMs(): number {
  const { pid } = cluster.members[0]!;
  return Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
}

function summary(timesMs: readonly number[]): string {
  const sorted = timesMs.toSorted((a, b) => a - b);
  const at = (share: number): string => sorted[Math.floor(share * (sorted.length - 1))]!.toFixed(1);
  return `median ${at(0.5)} ms, 99 % ${at(0.99)} ms, longest ${at(1)} ms`;
}

async function measure(title: string): Promise<void> {
  const before = await rangesAnswered();
  const delaysMs: number[] = [];
  const processorMs: number[] = [];
  for (const end = performance.now() + Number(values.seconds) * 1_000; performance.now() < end;) {
    const [busy, sent] = [busyMs(), performance.now()];
    const arrived = once(watch, 'data').then(() => {
      delaysMs.push(performance.now() - sent);
      processorMs.push(busyMs() - busy);
    });
    await Promise.all([arrived, client.call('put', { key })]);
    await sleep(10);
  }
  console.log(`${title}: ${delaysMs.length} events, ${(await rangesAnswered()) - before} reads`);
  console.log(`  delay: ${summary(delaysMs)}`);
  if (values.target !== 'etcd') console.log(`  processor time of the event loop: ${summary(processorMs)}`);
}

await measure('alone');
// Another process, so that decoding the responses does not delay the watch in this one.
const readers = new Program({
  name: 'readers',
  command: tool('benchmark'),
  args: ['range', 'r/', 'r0', `--endpoints=${endpoint}`, '--conns=10', '--clients=10', '--total=1000000'],
  logFile: dir.join('readers.log'),
});
readers.start();
while (readers.running && (await rangesAnswered()) === 0) await sleep(50);
await measure('with ten readers');
if (!readers.running) throw new Error(`the readers have ended: ${readers.tail()}`);
await readers.stop();
watch.cancel();
client.close();
