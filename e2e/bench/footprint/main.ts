/**
 * Measures the memory and the startup time of EdgeStore and etcd: `npm run bench:footprint -- [--report]`.
 *
 * EdgeStore runs as in a release: compiled, and with a Node of its own, because the system divides the pages
 * of a program file between all processes that run it.
 */
import { cpus, totalmem } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { etcdLauncher } from '../../support/etcd.ts';
import type { EtcdLike, Launcher } from '../../support/member.ts';
import { output } from '../../support/output.ts';
import { writeReport } from '../../support/reports.ts';
import { TempDir } from '../../support/temp.ts';
import { releaseLauncher } from '../release-launcher.ts';
import { median } from '../table.ts';
import { memoryMiB, peakMiB } from './memory.ts';
import { compact, put, withServer } from './server.ts';

const { values } = parseArgs({
  options: {
    starts: { type: 'string', default: '5' },
    overwrites: { type: 'string', default: '400000' },
    systems: { type: 'string', default: 'etcd,edgestore' },
    report: { type: 'boolean', default: false },
  },
});
const starts = Number(values.starts);
/** A server is measured when it has been idle for this time. */
const SETTLE_MS = 30_000;

const MIB_PER_MB = 1e6 / 2 ** 20;
/** The most that EdgeStore should need, given etcd's figure. */
type Goal = (etcd: number) => number;
type Row = readonly [name: string, value: number, goal?: Goal];

async function startMs(member: EtcdLike): Promise<number> {
  const from = performance.now();
  await member.start();
  return performance.now() - from;
}

async function idleMiB(member: EtcdLike): Promise<number> {
  await sleep(SETTLE_MS);
  return memoryMiB(member.pid ?? 0);
}

async function* measure(launcher: Launcher): AsyncGenerator<Row> {
  // A start flushes the disk, and must not wait for the writes of the previous system.
  await output('sync', []);
  const times: number[] = [];
  for (let i = 0; i < starts; i++) times.push(await withServer(launcher, startMs));
  yield ['startup of an empty store, ms', median(times), () => 250];

  const rows: Row[] = [];
  await withServer(launcher, async (member) => {
    await member.start();
    rows.push(['empty, MiB', await idleMiB(member), () => 75 * MIB_PER_MB]);
    await put(member, 10_000, 10_000, 1_024);
    rows.push(['10,000 objects of 1 KiB, MiB', await idleMiB(member), (etcd) => 1.5 * etcd]);
    const peak = await peakMiB(member.pid!, () => put(member, 100_000, 100_000, 1_024));
    rows.push(['100,000 objects of 1 KiB, MiB', await idleMiB(member), (etcd) => 1.2 * etcd]);
    rows.push(['peak while writing 100,000 objects, MiB', peak]);
    const again: number[] = [];
    for (let i = 0; i < starts; i++) {
      await member.kill();
      again.push(await startMs(member));
    }
    rows.push(['startup with 100,000 objects after kill -9, ms', median(again), () => 1_000]);
  });
  yield* rows;

  const overwrites = Number(values.overwrites);
  yield [
    `after ${overwrites.toLocaleString('en-US')} overwrites of 5,000 keys and a compaction, MiB`,
    await withServer(launcher, async (member) => {
      await member.start();
      await put(member, overwrites, 5_000, 256);
      await compact(member);
      return idleMiB(member);
    }),
    () => 130 * MIB_PER_MB,
  ];
}

await using programs = TempDir.create('footprint-program');
const launchers: Launcher[] = [];
if (values.systems.includes('etcd')) launchers.push(etcdLauncher());
if (values.systems.includes('edgestore')) launchers.push(releaseLauncher(programs));
const table = new Map<string, Partial<Record<Launcher['kind'], number>> & { goal: Goal | undefined }>();
for (const launcher of launchers) {
  for await (const [row, value, goal] of measure(launcher)) {
    console.error(`${launcher.kind}: ${row}: ${value.toFixed(0)}`);
    table.set(row, { ...table.get(row), [launcher.kind]: value, goal });
  }
}
const rows = [...table].map(([row, { etcd = NaN, edgestore = NaN, goal }]) => {
  const most = goal?.(etcd);
  const excess = Math.round(100 * (edgestore / (most ?? NaN) - 1));
  const result = Number.isNaN(excess) ? '' : edgestore <= most! ? 'reached' : `**missed by ${excess} %**`;
  const cells = [row, etcd.toFixed(0), edgestore.toFixed(0), (edgestore / etcd).toFixed(2)];
  return `| ${[...cells, most?.toFixed(0) ?? '', result].join(' | ')} |`;
});
const markdown = [
  '| | etcd | EdgeStore | ratio | goal | result |',
  '|---|--:|--:|--:|--:|---|',
  ...rows,
].join('\n');
console.log(markdown);

if (values.report) {
  const machine = `${cpus().length} × ${cpus()[0]?.model.trim()}, ${Math.round(totalmem() / 2 ** 30)} GiB`;
  const commit = (await output('git', ['rev-parse', '--short=7', 'HEAD'])).trim();
  writeReport(
    'footprint.md',
    `# Memory and startup time

Written by \`npm run bench:footprint -- --report\` on ${machine}, with Node ${process.versions.node} and
etcd 3.7.3, on ${new Date().toISOString().slice(0, 10)} at commit ${commit}. Each system has one member.

Memory is the proportional set size (PSS) of all processes of the server, after 30 s without requests,
except for the peak. The goals are 75 MB when empty, 1.5 and 1.2 times etcd's memory with objects, and 130 MB
after the overwrites.
The startup time ends when the server is ready for clients; the table shows the median of ${starts}.

${markdown}
`,
  );
}
