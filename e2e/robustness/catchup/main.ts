/**
 * Measures how long replicas block their event loops when one joins or returns, when 100,000 keys are deleted
 * at once, at a compaction and at a snapshot.
 *
 *   node e2e/robustness/catchup/main.ts [--keys 100000] [--bytes 1024]
 *       [--only join,return,busy,compact,snapshot,delete] [--report FILE] [--verbose]
 *
 * etcd's `benchmark` writes to one replica, and a second replica joins it. For each phase it prints the time
 * until both are equal, and the longest turns of each event loop in CPU time with the garbage collections in
 * them (turns.ts). For comparison it also prints Node's event loop delay, and that of an idle process
 * (control.ts), which shows the influence of the machine. The limit applies to the CPU time.
 */
import { execFileSync, fork } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { edgestoreLauncher } from '../../support/edgestore.ts';
import { READY_LINE } from '../../support/member.ts';
import { freePorts, LOOPBACK } from '../../support/ports.ts';
import { Program, run } from '../../support/process.ts';
import { check } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';
import { Callers } from './callers.ts';
import type { Turn } from './turns.ts';

const { values } = parseArgs({
  options: {
    keys: { type: 'string', default: '100000' },
    bytes: { type: 'string', default: '1024' },
    only: { type: 'string', default: 'join,return,busy,compact,snapshot,delete' },
    report: { type: 'string' },
    verbose: { type: 'boolean', default: false },
  },
});
const phases = new Set(values.only.split(','));
/** The longest allowed turn (docs/limits.md). */
const HELD_MS = 100;
/** A deletion of many keys is one transaction, so it needs time in proportion to their number. */
const DELETE_MS_PER_1000 = 10;

await using dir = TempDir.create('catchup');
const [c0 = 0, c1 = 0, p0 = 0, p1 = 0] = await freePorts(4);
const TURNS = fileURLToPath(new URL('turns.ts', import.meta.url));
const control = fork(fileURLToPath(new URL('control.ts', import.meta.url)));
/** The longest delay of an idle event loop since the last call. */
const idle = (): Promise<number> =>
  new Promise((resolve) => {
    control.once('message', (ms: number) => resolve(ms));
    control.send('');
  });
const launcher = edgestoreLauncher();
const founder = `n0=http://${LOOPBACK}:${p0}`;
const problems: string[] = [];
/** The rows of the report's table. */
const rows: string[] = [];

/** A key that each replica has for itself. */
const LOCAL_KEY = Buffer.from('compact_rev_key').toString('base64');

interface Answer {
  count?: string;
  deleted?: string;
  header?: { revision: string };
  kvs?: { value: string }[];
}

class Replica {
  readonly endpoint: string;
  readonly dataDir: string;
  readonly #name: string;
  readonly #peer: number;
  #program: Program | null = null;
  #lives = 0;
  /** When it became ready, since the epoch. */
  #readyMs = Infinity;

  constructor(name: string, client: number, peer: number) {
    this.#name = name;
    this.#peer = peer;
    this.endpoint = `http://${LOOPBACK}:${client}`;
    this.dataDir = dir.join(`${name}.data`);
  }

  async start(state: 'new' | 'existing', wait = true): Promise<void> {
    const peerUrl = `http://${LOOPBACK}:${this.#peer}`;
    this.#program = new Program({
      name: this.#name,
      command: launcher.command,
      args: [
        ...launcher.args,
        '--name',
        this.#name,
        '--data-dir',
        this.dataDir,
        '--listen-client-urls',
        this.endpoint,
        '--advertise-client-urls',
        this.endpoint,
        '--listen-peer-urls',
        peerUrl,
        '--initial-advertise-peer-urls',
        peerUrl,
        '--initial-cluster',
        state === 'new' ? founder : `${founder},${this.#name}=${peerUrl}`,
        '--initial-cluster-token',
        'catchup',
        '--initial-cluster-state',
        state,
      ],
      logFile: dir.join(`${this.#name}-${this.#lives++}.log`),
      env: {
        NODE_OPTIONS: `--import ${TURNS} ${process.env['CATCHUP_NODE_OPTIONS'] ?? ''}`,
        EDGESTORE_TURNS: dir.join(`${this.#name}.turns`),
      },
    });
    this.#readyMs = Infinity;
    this.#program.start();
    if (wait) await this.ready();
  }

  async ready(): Promise<void> {
    await this.#program?.waitForLine(READY_LINE, 120_000);
    this.#readyMs = Date.now();
  }

  /**
   * The turns since the last call, the longest first. Turns before the replica became ready are left out,
   * because no client waits for them.
   */
  async turns(): Promise<Turn[]> {
    const pid = this.#program?.pid;
    if (pid === undefined) return [];
    const file = `${dir.join(`${this.#name}.turns`)}.${pid}`;
    // Node reports garbage collections a moment later.
    await sleep(400);
    process.kill(pid, 'SIGUSR2');
    while (!existsSync(file)) await sleep(20);
    const turns = JSON.parse(await readFile(file, 'utf8')) as Turn[];
    await rm(file);
    return turns.filter(({ at, ms }) => at - ms >= this.#readyMs).sort((x, y) => y.ms - x.ms);
  }

  async stop(): Promise<void> {
    await this.#program?.stop();
    this.#program = null;
  }

  async metrics(): Promise<(name: string) => number> {
    const text = await (await fetch(`${this.endpoint}/metrics`)).text();
    return (name) => Number(new RegExp(`^${name}(?:\\{[^}]*\\})? (.*)$`, 'm').exec(text)?.[1] ?? NaN);
  }

  async call(path: string, body: object): Promise<Answer> {
    const response = await fetch(`${this.endpoint}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
    return (await response.json()) as Answer;
  }

  /** The number of replicated keys. */
  async count(): Promise<number> {
    const count = async (range: object): Promise<number> =>
      Number((await this.call('kv/range', { ...range, count_only: true })).count ?? 0);
    return (await count({ key: 'AA==', range_end: 'AA==' })) - (await count({ key: LOCAL_KEY }));
  }
}

const a = new Replica('n0', c0, p0);
const b = new Replica('n1', c1, p1);

/** The length of a turn, with its garbage collections in brackets if they took long. */
const describeTurn = ({ ms, gc }: Turn): string => ms.toFixed(0) + (gc >= 2 ? ` (${gc.toFixed(0)})` : '');

interface LoopDelay {
  max: number;
  p99: number;
}
async function loopDelay(replica: Replica): Promise<LoopDelay> {
  const read = await replica.metrics();
  const ms = (name: string): number => read(name) * 1000;
  return { max: ms('nodejs_eventloop_lag_max_seconds'), p99: ms('nodejs_eventloop_lag_p99_seconds') };
}

/**
 * Runs `work` and measures each event loop. Metrics are read only twice, because that takes time itself.
 * @param limitMs the longest allowed turn of each replica. There is no limit for a replica that reads its
 *   disk at its start, or that serves 200 clients in one turn
 */
async function measure(
  name: string,
  replicas: readonly [Replica, ...Replica[]],
  work: () => Promise<void>,
  limitMs: readonly number[] = [HELD_MS],
): Promise<void> {
  for (const replica of replicas) await loopDelay(replica).catch(() => undefined);
  await Promise.all(replicas.map((replica) => replica.turns()));
  await idle();
  const from = performance.now();
  await work();
  const ms = performance.now() - from;
  const stalled = await idle();
  const figures = await Promise.all(
    replicas.map((replica) => loopDelay(replica).catch(() => ({ max: NaN, p99: NaN }))),
  );
  console.log(`${name}: ${ms.toFixed(0)} ms; maximum delay of an idle event loop: ${stalled.toFixed(0)} ms`);
  for (const [i, replica] of replicas.entries()) {
    const turns = await replica.turns();
    if (values.verbose)
      for (const { at, ms } of turns.slice(0, 12))
        console.log(`    ${ms.toFixed(0)} ms, ended at ${at.toFixed(0)}`);
    const longest = turns[0]?.ms ?? 0;
    const role = replicas.length === 1 ? 'the replica' : i === 0 ? 'donor' : 'receiver';
    console.log(
      `  ${role}: longest turns ${turns.slice(0, 8).map(describeTurn).join(', ')} ms of CPU; ` +
        `delay at most ${figures[i]!.max.toFixed(0)} ms, p99 ${figures[i]!.p99.toFixed(0)} ms`,
    );
    rows.push(
      `| ${[
        name,
        role,
        `${(ms / 1_000).toFixed(1)} s`,
        `${turns.slice(0, 3).map(describeTurn).join(', ')} ms`,
        `${figures[i]!.max.toFixed(0)} ms`,
        `${stalled.toFixed(0)} ms`,
      ].join(' | ')} |`,
    );
    if (longest > (limitMs[i] ?? Infinity))
      problems.push(
        `${name}: ${role} blocked its event loop for ${longest.toFixed(1)} ms; allowed: ${limitMs[i]}`,
      );
  }
}

async function benchmark(replica: Replica, ...args: string[]): Promise<void> {
  const { code, stdout, stderr } = await run(
    tool('benchmark'),
    ['--endpoints', replica.endpoint, '--conns', '20', '--clients', '200', ...args],
    { timeoutMs: 900_000 },
  );
  if (code !== 0) throw new Error(`benchmark: ${stdout}${stderr}`);
}
const fill = (total: number) => [
  'put',
  '--total',
  String(total),
  '--key-space-size',
  String(total),
  '--sequential-keys',
  '--val-size',
  values.bytes,
];
const overwrite = (total: number) => [
  'put',
  '--total',
  String(total),
  '--key-space-size',
  '5000',
  '--val-size',
  '256',
];

/** Waits until `b` has the last write of `a` and as many keys. */
async function waitUntilEqual(): Promise<void> {
  const key = Buffer.from('a mark').toString('base64');
  const value = Buffer.from(String(performance.now())).toString('base64');
  await a.call('kv/put', { key, value });
  for (;;) {
    const { kvs = [] } = await b.call('kv/range', { key }).catch(() => ({ kvs: [] }));
    if (kvs[0]?.value === value && (await b.count()) === (await a.count())) return;
    await sleep(20);
  }
}

/** Runs `work` while one client reads and another writes at a replica, and prints their slowest requests. */
async function measureClients(replica: Replica, work: () => Promise<void>): Promise<void> {
  const callers = new Callers(replica.endpoint);
  await work();
  const { read, write } = await callers.stop();
  const slowest = `slowest read ${read.toFixed(0)} ms, write ${write.toFixed(0)} ms (one client each)`;
  console.log(`  its clients: ${slowest}`);
  rows.push(`| | its clients | | ${slowest} | | |`);
}

const keys = Number(values.keys);
const everything = { key: 'AA==', range_end: 'AA==' };
await a.start('new');
try {
  await benchmark(a, ...fill(keys));
  await measure(`an empty disk joins, ${keys} keys of ${values.bytes} bytes`, [a, b], async () => {
    await b.start('existing', false);
    // It must refuse requests until it has caught up.
    let refused = 0;
    const ready = b.ready().then(() => true);
    while (!(await Promise.race([ready, sleep(50).then(() => false)]))) {
      const count = await b.count().catch(() => null);
      if (count === null) refused++;
      else if (count !== (await a.count()))
        problems.push(`before it had caught up, the joining replica returned ${count} keys`);
    }
    console.log(`  refused ${refused} reads before it was ready`);
    if ((await b.count()) !== (await a.count()))
      problems.push('the joining replica became ready before it had caught up');
  });
  if (phases.has('return')) {
    await b.stop();
    await benchmark(a, ...fill(keys));
    await measure(`a replica returns, ${keys} writes of ${values.bytes} bytes behind`, [a, b], async () => {
      await b.start('existing');
      // It serves clients at once, with the data on its disk.
      await measureClients(b, waitUntilEqual);
    });
  }
  if (phases.has('busy')) {
    await b.stop();
    await benchmark(a, ...overwrite(100_000));
    const load = benchmark(a, ...overwrite(150_000));
    await measure(
      'a replica returns while clients write at the other one',
      [a, b],
      async () => {
        await b.start('existing');
        await measureClients(b, async () => {
          await load;
          await waitUntilEqual();
        });
      },
      [],
    );
  }
  if (phases.has('compact')) {
    await benchmark(a, ...overwrite(100_000));
    await measure('a compaction after 100000 overwrites', [a], async () => {
      const { header } = await a.call('kv/range', { ...everything, limit: 1 });
      await a.call('kv/compaction', { revision: header?.revision, physical: true });
      await sleep(2_000);
    });
  }
  if (phases.has('snapshot'))
    await measure('a snapshot', [a], async () => void (await a.call('maintenance/defragment', {})));
  if (phases.has('delete')) {
    const count = await a.count();
    await measure(
      `one DeleteRange of ${count} keys`,
      [a, b],
      async () => {
        const { deleted } = await a.call('kv/deleterange', everything);
        if (Number(deleted) < count - 1)
          problems.push(`DeleteRange deleted ${deleted} keys; expected: ${count}`);
        await waitUntilEqual();
      },
      [0, 1].map(() => (DELETE_MS_PER_1000 * count) / 1_000),
    );
  }
} finally {
  await Promise.all([a.stop(), b.stop()]);
  control.disconnect();
}

if (values.report !== undefined) {
  const commit = execFileSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).trim();
  writeFileSync(
    values.report,
    [
      `# How long replicas block their event loops, ${new Date().toISOString().slice(0, 10)}`,
      '',
      `Commit ${commit}, Node ${process.versions.node}: \`node e2e/robustness/catchup/main.ts\`.`,
      'The longest turns are in CPU time, with garbage collections in brackets. The delay is that of ' +
        'Node, by the wall',
      'clock, so other work on the machine increases it. The last column is the delay of an idle process.',
      '',
      '| phase | replica | duration | longest turns | maximum delay | idle process |',
      '|---|---|---|---|---|---|',
      ...rows,
      '',
    ].join('\n'),
  );
}
await check(`${values.keys} keys of ${values.bytes} bytes`, () => problems);
