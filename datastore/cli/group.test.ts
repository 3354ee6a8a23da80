/** `edgestore group continue`, and what status, page and metrics say about a group, with real processes. */
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { shellWord } from '../base/printable.ts';
import { compiledProgram } from '../testing/compiled-program.ts';
import { get, metrics, put, ReplicaProcesses } from '../testing/replica-processes.ts';
import { replicaUrls, type ReplicaUrls } from '../testing/replica-urls.ts';
import { group } from './group.ts';
import { status } from './status.ts';
import { localTarget } from './ui/demo.ts';
import { storeOverview } from './ui/store.ts';

const program = compiledProgram();
const QUORUM = ['--group=main', '--without-quorum=stop'];

let replicas: ReplicaProcesses;
beforeEach(() => void (replicas = new ReplicaProcesses()));
afterEach(() => replicas.close());

const newTrio = async (): Promise<[ReplicaUrls, ReplicaUrls, ReplicaUrls]> => [
  await replicaUrls('a'),
  await replicaUrls('b'),
  await replicaUrls('c'),
];

async function statusOf(...all: ReplicaUrls[]): Promise<string> {
  let text = '';
  await status([`--endpoints=${all.map(({ client }) => client).join()}`], {}, (part) => (text += part));
  return text;
}

const untilStatus = (at: ReplicaUrls, part: string): Promise<void> =>
  replicas.until(async () => (await statusOf(at)).includes(part));

const untilPut = (at: ReplicaUrls, key: string): Promise<void> =>
  replicas.until(async () => (await put(at, key, 'yes')).code === undefined);

const override = (at: ReplicaUrls, print: (text: string) => void = () => {}): Promise<number> =>
  group(['continue', '--yes', `--endpoint=${at.client}`], {}, print);

/** @param answer what is typed at a terminal, which script(1) provides; null: there is no terminal */
async function ask(at: ReplicaUrls, answer: string | null): Promise<{ code: number; text: string }> {
  const words = [process.execPath, program, 'group', 'continue', `--endpoint=${at.client}`];
  const child =
    answer === null
      ? spawn(words[0]!, words.slice(1))
      : spawn('script', ['-qec', words.map(shellWord).join(' '), '/dev/null']);
  let text = '';
  let typed = answer;
  for (const output of [child.stdout, child.stderr])
    output.on('data', (chunk) => {
      text += String(chunk);
      if (typed === null || !text.includes('Type "yes"')) return;
      child.stdin.write(typed);
      typed = null;
    });
  const [code] = (await once(child, 'close')) as [number];
  return { code, text };
}

test('the survivor goes on after a yes, and what the others had acknowledged returns with them', async () => {
  const all = await newTrio();
  const [a, b, c] = all;
  await replicas.startAll(all, QUORUM);
  await expect(override(a)).rejects.toThrow('a reaches a quorum, so group main goes on by itself');
  await untilPut(a, 'before');
  await replicas.kill(a);
  await untilPut(b, 'without a');
  await replicas.killAll();

  const started = replicas.start(a, all, QUORUM);
  await untilStatus(a, 'edgestore group continue');
  expect(await statusOf(a)).toContain('without a quorum');
  expect(await metrics(a)).toMatch(/^etcd_server_has_leader 0$/m);
  expect(await ask(a, null)).toEqual({ code: 1, text: expect.stringContaining('add --yes') });
  for (const answer of ['y\n', '\x03', '\x04'])
    expect(await ask(a, answer)).toEqual({ code: 1, text: expect.stringContaining('Nothing was changed') });
  expect(await statusOf(a)).toContain('Voters: a, b, c.');

  const { code, text } = await ask(a, 'yes\n');
  expect(text).toMatch(/only voter of group main, without b, c\..*two primaries.*a serves as the primary/s);
  expect(code).toBe(0);
  await started;
  expect(await statusOf(a)).toContain('Voters: a.');
  expect((await put(a, 'alone', 'yes')).code).toBeUndefined();
  expect([await get(a, 'before'), await get(a, 'without a')]).toEqual(['yes', undefined]);

  await Promise.all([b, c].map((at) => replicas.start(at, all, QUORUM)));
  await untilStatus(a, 'Voters: a, b, c.');
  for (const at of all)
    for (const key of ['alone', 'without a'])
      await replicas.until(async () => (await get(at, key)) === 'yes');
});

test('a learner is shown as one, and may not go on while a member with newer writes is in reach', async () => {
  const all = await newTrio();
  const [a, b, c] = all;
  const flags = [...QUORUM, '--group-voters=2'];
  await replicas.startAll(all, flags);
  for (const at of all) await untilStatus(at, 'Voters: a, b.');
  const text = await statusOf(...all);
  expect(text.match(/^Group .*/gm)).toEqual(['Group main is a quorum group. Voters: a, b.']);
  expect(text.match(/.*learner.*/g)).toEqual([expect.stringContaining(' c ')]);
  const pages = await Promise.all(all.map(metrics));
  expect(pages.map((page) => /^etcd_server_is_learner (.*)/m.exec(page)?.[1])).toEqual(['0', '0', '1']);
  const targets = all.map(({ client }) => ({
    ...localTarget(Number(new URL(client).port)),
    timeoutMs: 30_000,
  }));
  expect(await storeOverview(targets)(null)).toMatchObject({
    groups: ['Group main is a quorum group. Voters: a, b.'],
    replicas: [{ isLearner: false }, { isLearner: false }, { isLearner: true }],
  });

  await replicas.kill(c);
  await untilPut(a, 'without c');
  await replicas.kill(b);
  await untilStatus(a, 'electing in group');
  const started = replicas.start(c, all, flags);
  await untilStatus(c, 'edgestore group continue');
  await expect(override(c)).rejects.toThrow('a has newer writes; run the command there');
  expect(await override(a)).toBe(0);
  await started;
  expect(await get(c, 'without c')).toBe('yes');
});

test.each([
  [[], 'a is in no group'],
  [['--group=main'], 'group main is a merging group'],
])('a replica with the flags %j has no quorum to override, so nobody is asked', async (flags, refusal) => {
  const a = await replicaUrls('a');
  await replicas.start(a, [a], flags);
  const printed: string[] = [];
  await expect(override(a, (text) => printed.push(text))).rejects.toThrow(refusal);
  expect(printed).toEqual([]);
  expect((await statusOf(a)).includes('Group main is a merging group')).toBe(flags.length > 0);
});

test('a lost witness raises an alarm, but the voters stay healthy and ready', async () => {
  const [a, b, witness] = await newTrio();
  await replicas.startAll([witness], []);
  await replicas.startAll([a, b], ['--group=main', `--witness=${witness.client}`]);
  await untilStatus(a, 'In sync: a, b. Either voter may fail.');
  expect(await metrics(a)).toMatch(/^edgestore_group_no_failover 0$/m);

  await replicas.kill(witness);
  await untilStatus(a, '(out of reach)');
  expect(await statusOf(a)).toContain('noFailover');
  expect(await statusOf(a)).toContain('the witness cannot be used');
  expect(await metrics(a)).toMatch(/^edgestore_group_no_failover 1$/m);
  for (const path of ['/health', '/readyz']) expect((await fetch(a.client + path)).status).toBe(200);
});
