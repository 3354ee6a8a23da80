/**
 * A client uses three replicas in turn, as some clients of etcd do with a list of endpoints. It must see its
 * own writes, also with a lease that another replica has granted. While one replica is frozen, reads at the
 * others must go on, and see each other's writes.
 *
 *   node e2e/robustness/endpoints/main.ts [--writes 100] [--linearizable-reads nearby]
 *
 * With `--linearizable-reads local` it fails, and says how many reads miss a write without the waiting.
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';

/** Longer than reads wait for a frozen replica once (`read_barrier_ms`), even on a busy machine. */
const READ_MS_MAX = 5_000;

const { values } = parseArgs({
  options: { writes: { type: 'string', default: '100' }, 'linearizable-reads': { type: 'string' } },
});
const writes = Number(values.writes);
const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function call(endpoint: string, path: string, body: object): Promise<Record<string, unknown>> {
  const response = await fetch(`${endpoint}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(READ_MS_MAX),
  });
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return (await response.json()) as Record<string, unknown>;
}

/** Writes to one endpoint and reads from the next. @returns how many reads missed the write */
async function missedReads(endpoints: readonly string[]): Promise<number> {
  let missed = 0;
  for (let i = 0; i < writes; i++) {
    const [here, next] = [endpoints[i % endpoints.length]!, endpoints[(i + 1) % endpoints.length]!];
    const value = base64(String(i));
    const { ID: lease } = await call(next, 'lease/grant', { TTL: 60 });
    await call(here, 'kv/put', { key: base64('k'), value, lease });
    const { kvs } = await call(next, 'kv/range', { key: base64('k') });
    if ((kvs as { value?: string }[] | undefined)?.[0]?.value !== value) missed++;
  }
  return missed;
}

const expectNoneMissed = (name: string, endpoints: readonly string[]): Promise<boolean> =>
  step(name, async () => {
    const missed = await missedReads(endpoints);
    assert.equal(missed, 0, `${missed} of ${writes} reads missed the write before them`);
  });

await using dir = TempDir.create('endpoints');
const reads = values['linearizable-reads'];
const flags = reads === undefined ? [] : [`--linearizable-reads=${reads}`];
await using cluster = await edgestoreCluster({ dir, members: 3, flags });
await cluster.start();
// A replica is ready with one link, and reads only wait for connected replicas.
for (const endpoint of cluster.endpoints)
  await until(`${endpoint} is connected to both other replicas`, 60, async () => {
    const metrics = await (await fetch(`${endpoint}/metrics`)).text();
    return metrics.match(/^edgestore_peer_connected\{.*\} 1$/gm)?.length === 2;
  });
await expectNoneMissed('a client that uses three replicas in turn sees its own writes', cluster.endpoints);
const frozen = cluster.members[2]!.pid!;
process.kill(frozen, 'SIGSTOP');
try {
  await expectNoneMissed(
    'the same with two replicas, while the third is frozen',
    cluster.endpoints.slice(0, 2),
  );
} finally {
  process.kill(frozen, 'SIGCONT');
}
