/**
 * All attacks in turn on a cluster of three replicas, beside a kube-apiserver and writers.
 *
 *   node e2e/robustness/attacks/main.ts [--seconds 1800] [--each 20] [--only NAME[,NAME]] [--report FILE]
 *
 * Each attack takes --each seconds, and the next round has other replicas as targets. No health check may
 * fail, no acknowledged write may be lost, no replica may end, and afterwards the heap and resident memory
 * must be about what they were before.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { run } from '../../support/process.ts';
import { check } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { Ledger } from '../partitions/ledger.ts';
import { EVERYTHING, Rpc } from '../shared/rpc.ts';
import { attacks } from './attacks.ts';
import { HealthChecks, isHealthy } from './health.ts';
import { reportOf, type AttackRun } from './report.ts';
import { KubeWriter, Writer } from './writers.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '1800' },
    each: { type: 'string', default: '20' },
    report: { type: 'string' },
    only: { type: 'string' },
  },
});
const names = values.only?.split(',') ?? Object.keys(attacks);
const MIB = 1_048_576;
/** What memory may grow by: compiled code, caches, and the objects that the writers have created. */
const GROWTH_BYTES_MAX = 96 * MIB;
/** The same for resident memory, which also has room for garbage, and free parts of pages that are in use. */
const RESIDENT_GROWTH_BYTES_MAX = 128 * MIB;
const SETTLE_MS = 120_000;
const started = Date.now();
const seconds = (): number => (Date.now() - started) / 1_000;
const findings: string[] = [];
function note(finding: string): void {
  console.log(finding);
  findings.push(finding);
}

await using dir = TempDir.create('attacks');
const secretFile = dir.join('peer-secret');
writeFileSync(secretFile, randomBytes(32).toString('hex'));
await using store = await edgestoreCluster({
  dir,
  members: 3,
  flags: ['--peer-secret-file', secretFile, '--auto-compaction-retention', '1m'],
});
await store.start();
const replicas = store.members.map((member) => ({
  name: member.name,
  client: member.endpoint,
  // The first line of the log has the peer URLs of all members.
  peer: new RegExp(`${member.name}=(http://[0-9.:]+)`).exec(readFileSync(member.logFile, 'utf8'))![1]!,
  pid: member.pid,
  rpc: new Rpc(member.endpoint),
}));
await using plane = await ControlPlane.create({
  dir,
  name: 'a',
  etcd: store.endpoints[0]!,
  apiserverOnly: true,
});
console.log(`kube-apiserver is ready after ${await plane.start()} s`);

const ledger = new Ledger();
let writing = true;
const writers = replicas.map(({ rpc, name }) => new Writer(rpc, name, ledger));
const kubeWriter = new KubeWriter(plane.api);
const running = [...writers, kubeWriter].map((writer) => writer.run(() => !writing));
const health = new HealthChecks(
  new Map([
    ['apiserver', async () => (await plane.api.text('/readyz')) === 'ok'],
    ...replicas.map(({ name, client }) => [name, () => isHealthy(`${client}/readyz`)] as const),
    ...replicas.map(({ name, client }) => [`${name} /health`, () => isHealthy(`${client}/health`)] as const),
  ]),
);

interface Memory {
  readonly heapBytes: number;
  readonly residentBytes: number;
}
async function memoryOf(client: string): Promise<Memory> {
  const text = await (await fetch(`${client}/metrics`)).text();
  const read = (name: string): number => Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1] ?? NaN);
  return {
    heapBytes: read('nodejs_heap_size_used_bytes') + read('nodejs_external_memory_bytes'),
    residentBytes: read('process_resident_memory_bytes'),
  };
}
/** The lowest of some samples, because the heap has garbage between two collections. */
async function memory(samples: number): Promise<Memory[]> {
  const lowest = replicas.map((): Memory => ({ heapBytes: Infinity, residentBytes: Infinity }));
  for (let i = 0; i < samples; i++, await sleep(250))
    for (const [at, { client }] of replicas.entries()) {
      const { heapBytes, residentBytes } = await memoryOf(client);
      const before = lowest[at]!;
      lowest[at] = {
        heapBytes: Math.min(before.heapBytes, heapBytes),
        residentBytes: Math.min(before.residentBytes, residentBytes),
      };
    }
  return lowest;
}
const show = (all: readonly Memory[]): string =>
  all
    .map(({ heapBytes, residentBytes }) =>
      [heapBytes, residentBytes].map((b) => Math.round(b / MIB)).join('/'),
    )
    .join(', ');

await sleep(3_000);
const before = await memory(20);
note(`memory before (heap/resident of each replica, in MiB): ${show(before)}`);
health.start();

const problems: string[] = [];
const endMs = Date.now() + Number(values.seconds) * 1_000;
const runs: AttackRun[] = [];
let turn = 0;
for (; Date.now() < endMs; turn++) {
  const name = names[turn % names.length]!;
  const target = replicas[(turn + Math.floor(turn / names.length)) % replicas.length]!;
  const attacker = new URL('attacker.ts', import.meta.url).pathname;
  const args = ['--max-semi-space-size=8', attacker, name, target.client, target.peer, values.each];
  const limitMs = Number(values.each) * 1_000 + 180_000;
  const { code, stdout, stderr } = await run(process.execPath, args, { timeoutMs: limitMs });
  const said = `${stdout}${stderr}`.trim();
  const used = await memory(1);
  const residentMiB = Math.max(...used.map(({ residentBytes }) => residentBytes)) / MIB;
  const slowestWriteMs = Math.max(...writers.map((writer) => writer.takeSlowestMs()));
  runs.push({ name, said, slowestCheckMs: health.slowestMs, slowestWriteMs, residentMiB });
  console.log(
    `${seconds().toFixed(0)} s: ${name} at ${target.name}: ${said}; slowest health checks in ms: ` +
      `${health.takeSlowest()}; slowest write ${slowestWriteMs.toFixed(0)} ms; memory ${show(used)}`,
  );
  if (code !== 0) problems.push(`${name}: ${said}`);
}

/** Waits until memory is about what it was before. Writers continue, so that garbage is collected. */
async function settled(): Promise<Memory[]> {
  const from = Date.now();
  for (;;) {
    for (const { rpc } of replicas)
      await rpc
        .range('a', '')
        .then(({ header }) => rpc.compact(Number(header?.revision)))
        .catch(() => {});
    const after = await memory(8);
    const isBack = after.every(
      ({ heapBytes, residentBytes }, i) =>
        heapBytes < before[i]!.heapBytes + GROWTH_BYTES_MAX &&
        residentBytes < before[i]!.residentBytes + RESIDENT_GROWTH_BYTES_MAX,
    );
    // A report shows where memory ends, not when it has passed the bound.
    if ((isBack && values.report === undefined) || Date.now() - from > SETTLE_MS) {
      note(`memory after ${((Date.now() - from) / 1_000).toFixed(0)} s: ${show(after)}`);
      if (!isBack)
        problems.push(`memory was ${show(before)} MiB before, and is ${show(after)} MiB afterwards`);
      return after;
    }
  }
}
await settled();
writing = false;
await Promise.all(running);
await health.stop();
note(`${turn} attacks, ${health.count} probes, of which ${health.failedProbes} failed`);

/** The keys of the writers at each replica, once they are equal. */
async function converged(): Promise<Map<string, string>> {
  const from = Date.now();
  for (;;) {
    const contents = await Promise.all(
      replicas.map(async ({ rpc }) => {
        const { kvs } = await rpc.range('/writer/', '/writer0');
        return new Map(kvs.map(({ key, value }) => [key.toString(), value.toString()]));
      }),
    );
    const texts = contents.map((content) => JSON.stringify([...content]));
    if (new Set(texts).size === 1) return contents[0]!;
    if (Date.now() - from > SETTLE_MS) {
      problems.push(`the replicas still differ after ${SETTLE_MS / 1_000} s`);
      return contents[0]!;
    }
    await sleep(250);
  }
}
const found = await converged();
const lost = [...ledger.keys].flatMap((key) => ledger.check(key, found.get(key) ?? null) ?? []);
lost.push(...ledger.problems, ...(await kubeWriter.lost()));
for (const [i, member] of store.members.entries())
  if (member.pid !== replicas[i]!.pid) problems.push(`${member.name} was restarted`);
problems.push(...plane.ended());
for (const { rpc } of replicas)
  await rpc.range(EVERYTHING.key, '').catch((e: unknown) => problems.push(String(e)));
for (const { rpc } of replicas) rpc.close();

const failedWrites = writers.reduce((sum, { failed }) => sum + failed, 0);
const slowestMs = Math.max(
  ...runs.map((run) => run.slowestWriteMs),
  ...writers.map((writer) => writer.takeSlowestMs()),
);
note(
  `${ledger.acked} writes acknowledged, ${failedWrites} failed, the slowest took ` +
    `${slowestMs.toFixed(0)} ms; ` +
    `${kubeWriter.acked} through kube-apiserver, ${kubeWriter.failed} failed; ${lost.length} lost`,
);
if (values.report !== undefined) writeFileSync(values.report, reportOf(runs, findings));
await check('no health check fails', () => health.failures);
await check('no acknowledged write is lost', () => lost);
await check('no attack succeeds, and memory returns to what it was', () => problems);
