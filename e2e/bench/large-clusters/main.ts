/**
 * Measures traffic, processor time and memory of each replica in large clusters, at rest and while one client
 * writes 640 bytes a second:
 *
 *   npm run bench:large-clusters -- [--replicas 10,30,50] [--seconds 60] [--simulated | --etcd]
 *
 * `--replicas 1` shows what the writes cost without replication, and with `--etcd` what they cost etcd.
 *
 * The replicas run as in a release, and prove their membership with a secret. 50 of them need 4 GiB.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { measureTraffic, VALUE_BYTES, WRITES_PER_S } from '../../../datastore/testing/simulation/traffic.ts';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { etcdLauncher } from '../../support/etcd.ts';
import { Cluster, type EtcdLike } from '../../support/member.ts';
import { waitForPort } from '../../support/ports.ts';
import { TempDir } from '../../support/temp.ts';
import { memoryMiB } from '../footprint/memory.ts';
import { releaseLauncher } from '../release-launcher.ts';
import { printRow, sum } from '../rows.ts';

const { values } = parseArgs({
  options: {
    replicas: { type: 'string', default: '10,30,50' },
    seconds: { type: 'string', default: '60' },
    simulated: { type: 'boolean', default: false },
    etcd: { type: 'boolean', default: false },
  },
});
const seconds = Number(values.seconds);
const START_GROUP = 10;
const START_MS = 600_000;
/** For the last reports of the writes, and for returning memory. */
const SETTLE_S = 30;
const TICKS_PER_S = 100;

const randomValue = (): string => randomBytes(VALUE_BYTES / 2).toString('hex');
const mean = (numbers: readonly number[]): number => sum(numbers) / numbers.length;

/** A metric of each member, summed over its peers. */
function metric(members: readonly EtcdLike[], name: string): Promise<number[]> {
  return Promise.all(
    members.map(async ({ endpoint }) => {
      const lines = (await (await fetch(`${endpoint}/metrics`)).text()).split('\n');
      return sum(
        lines.filter((line) => line.startsWith(`${name}{`)).map((line) => Number(line.split(' ')[1])),
      );
    }),
  );
}

/** Of all threads, in user and kernel mode. */
function cpuSeconds({ pid }: EtcdLike): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_S;
}

/** In groups: if all compete for a few cores, their handshakes time out again and again. */
async function start(members: readonly EtcdLike[]): Promise<void> {
  const deadline = Date.now() + START_MS;
  const ready: Promise<void>[] = [];
  for (const member of members) {
    ready.push(member.start());
    if (ready.length % START_GROUP === 0) await waitForPort(Number(new URL(member.endpoint).port), START_MS);
  }
  await Promise.all(ready);
  if (values.etcd) return;
  do {
    if (Date.now() > deadline) throw new Error('the replicas are not all connected to each other');
    await sleep(10_000);
  } while (Math.min(...(await metric(members, 'edgestore_peer_connected'))) < members.length - 1);
}

async function write(rpc: Rpc): Promise<void> {
  const puts: Promise<unknown>[] = [];
  const startMs = performance.now();
  for (let n = 1; n <= seconds * WRITES_PER_S; n++) {
    // A slow answer must not lower the rate.
    puts.push(rpc.put(`k${n % 10}`, randomValue()));
    await sleep(Math.max(0, startMs + (n * 1_000) / WRITES_PER_S - performance.now()));
  }
  await Promise.all(puts);
}

/** @param load takes `seconds`. If it takes longer, the figures are too high rather than too low. */
async function measure(members: readonly EtcdLike[], name: string, load: () => Promise<void>): Promise<void> {
  const sent = (): Promise<number[]> => metric(members, 'etcd_network_peer_sent_bytes_total');
  const sentBefore = await sent();
  const cpuBefore = members.map(cpuSeconds);
  await load();
  const percent = members.map((member, i) => (100 * (cpuSeconds(member) - cpuBefore[i]!)) / seconds);
  const memory = members.map(({ pid }) => memoryMiB(pid!));
  const kBPerS = (await sent()).map((bytes, i) => (bytes - sentBefore[i]!) / seconds / 1_000);
  const cell = (all: readonly number[], digits: number): string =>
    [mean(all), all[0]!, Math.max(0, ...all.slice(1))].map((value) => value.toFixed(digits)).join(' / ');
  printRow(members.length, name, cell(kBPerS, 1), cell(percent, 2), cell(memory, 0));
}

async function measureProcesses(replicas: number): Promise<void> {
  await using dir = TempDir.create('large-cluster');
  const secretFile = dir.join('peer-secret');
  writeFileSync(secretFile, randomBytes(32).toString('hex'));
  await using cluster = await Cluster.create(values.etcd ? etcdLauncher() : releaseLauncher(dir), {
    dir,
    members: replicas,
    flags: values.etcd ? [] : ['--peer-secret-file', secretFile],
    readyTimeoutMs: START_MS,
  });
  const { members } = cluster;
  await start(members);
  const rpc = new Rpc(members[0]!.endpoint);
  try {
    // At first, much of the time goes to V8's compilers.
    await write(rpc);
    await measure(members, 'one client writes', () => write(rpc));
  } finally {
    rpc.close();
  }
  await sleep(SETTLE_S * 1_000);
  await measure(members, 'at rest', () => sleep(seconds * 1_000));
}

async function measureSimulated(replicas: number): Promise<void> {
  const { atRest, oneWriter } = await measureTraffic(replicas, seconds, randomValue);
  for (const [name, load] of Object.entries({ 'one client writes': oneWriter, 'at rest': atRest })) {
    const { bytesPerS, highestBytesPerS, messagesPerS, busy } = load;
    printRow(
      replicas,
      name,
      [bytesPerS, highestBytesPerS].map((bytes) => (bytes / 1_000).toFixed(1)).join(' / '),
      (busy * 100).toFixed(2),
      messagesPerS.toFixed(0),
    );
  }
}

console.log(
  values.simulated
    ? 'Traffic: mean / highest.\n'
    : "Each cell: mean / the client's replica / highest of the others.\n",
);
printRow('replicas', 'load', 'sent, kB/s', '% of a core', values.simulated ? 'messages/s' : 'memory, MiB');
printRow('--:', '---', '--:', '--:', '--:');
for (const replicas of values.replicas.split(',').map(Number))
  await (values.simulated ? measureSimulated(replicas) : measureProcesses(replicas));
