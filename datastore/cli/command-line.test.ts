/** What all commands have in common: help, flags for endpoints, errors, and users' text in their output. */
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { commands } from '../config/help.ts';
import { compiledProgram } from '../testing/compiled-program.ts';
import { freePort, replicaUrls } from '../testing/replica-urls.ts';
import { parseCommandLine } from './command-line.ts';

const program = compiledProgram();
const plugin = join(dirname(program), 'kubectl-edgestore.js');
const folder = mkdtempSync(join(tmpdir(), 'edgestore-commands-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

const run = (file: string, ...args: string[]): Promise<Outcome> =>
  new Promise((resolve) =>
    execFile(process.execPath, [file, ...args], (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), stdout, stderr }),
    ),
  );

test.each([
  ['', 'serve'],
  ['--name status', 'serve --name status'],
  ['--help', 'serve --help'],
  ['help', 'help'],
  ['help member add', 'member add --help'],
  ['--help drain', 'drain --help'],
  ['snapshot help', 'snapshot --help'],
  ['--endpoints a:1 --user=b:c member list', 'member --endpoints a:1 --user=b:c list'],
])('"edgestore %s" means "%s"', (given, meant) => {
  const { command, args } = parseCommandLine(given === '' ? [] : given.split(' '));
  expect([command, ...args].join(' ')).toBe(meant);
});

test.concurrent.each(Object.keys(commands).filter((name) => !['serve', 'help'].includes(name)))(
  '"help %s" describes that command',
  async (name) => {
    const stdout = expect.stringMatching(`^Usage: edgestore ${name}`);
    expect(await run(program, 'help', name)).toEqual({ code: 0, stdout, stderr: '' });
  },
);

test.concurrent.each([
  ['fleet status', '--output', '--ttl'],
  ['site status', '--root', '--new-keys'],
  ['member list', '--output', '--peer-urls'],
  ['backup list', '--s3-path-style', '--keep'],
  ['snapshot save', '--endpoints', '--data-dir'],
])('the help of "%s" lists %s, but not %s', async (command, own, foreign) => {
  const { stdout } = await run(program, ...command.split(' '), '--help');
  expect(stdout).toContain(`Usage: edgestore ${command}`);
  expect(stdout).toContain(own);
  expect(stdout).not.toContain(foreign);
});

test('"help" lists the commands on one screen', async () => {
  const { stdout } = await run(program, 'help');
  for (const name of Object.keys(commands)) expect(stdout).toContain(`\n  ${name} `);
  expect(stdout.split('\n').length).toBeLessThan(40);
});

test('"kubectl edgestore help repair" describes only that command', async () => {
  const { code, stdout } = await run(plugin, 'help', 'repair');
  expect([code, stdout.match(/^kubectl edgestore \w+/gm)]).toEqual([0, ['kubectl edgestore repair']]);
});

describe('an error is one line', () => {
  const cluster = async (name: string, replicas: number): Promise<string> => {
    const plan = [];
    while (plan.length < replicas) plan.push({ clientPort: await freePort(), peerPort: await freePort() });
    mkdirSync(join(folder, name));
    writeFileSync(join(folder, name, 'cluster.json'), JSON.stringify(plan));
    return `--data-dir=${join(folder, name)}`;
  };

  test.concurrent.each<[string, () => Promise<Outcome>]>([
    ['unknown command "a\\n\\u001b[2J"', () => run(program, 'a\n\x1b[2J')],
    [`Unknown option '--x'. See "edgestore help member"`, () => run(program, 'member', '--x')],
    ['argument is ambiguous. Did you forget', () => run(program, 'status', '--timeout', '-o')],
    ['has the data of 2 replicas', async () => run(program, 'dev', await cluster('two', 2))],
    ['unknown command "a\\nb"', () => run(plugin, 'a\nb')],
  ])('%s', async (expected, start) => {
    const { code, stderr } = await start();
    expect(stderr).toMatch(/^(kubectl )?edgestore: [!-~][ -~]+\n$/);
    expect(stderr).toContain(expected);
    expect(code).toBe(1);
  });
});

describe('with a replica whose name has quotes and a control character', () => {
  const name = 'a"$(echo no)\u202eb';
  const shown = 'a"$(echo no)\\u202eb';
  const log = join(folder, 'log');
  let replica: ChildProcess;
  let endpoint: string;

  beforeAll(async () => {
    const { client, peer } = await replicaUrls(name);
    endpoint = client;
    writeFileSync(log, '');
    const flags = {
      name,
      'data-dir': join(folder, 'data'),
      'listen-client-urls': client,
      'advertise-client-urls': client,
      'listen-peer-urls': peer,
      'initial-advertise-peer-urls': peer,
      'log-outputs': log,
      'log-format': 'console',
    };
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    replica = spawn(process.execPath, [program, ...args], { stdio: 'inherit' });
    while (!readFileSync(log, 'utf8').includes('ready to serve') && replica.exitCode === null)
      await sleep(20);
  });
  afterAll(async () => {
    if (replica.kill('SIGKILL')) await once(replica, 'exit');
  });

  test('the log and the tables show it as text, and JSON has its value', async () => {
    expect(readFileSync(log, 'utf8')).toContain('\\u202eb');
    expect(readFileSync(log, 'utf8')).not.toContain('\u202e');
    expect((await run(program, 'member', 'list', '--endpoint', endpoint)).stdout).toContain(shown);
    expect((await run(program, 'status', '--endpoint', endpoint)).stdout).toContain(shown);
    const { stdout } = await run(program, 'status', '--endpoints', endpoint, '-o', 'json');
    expect(stdout).not.toContain('\u202e');
    expect(JSON.parse(stdout)).toMatchObject([{ name }]);
    const list = await run(program, 'member', 'list', '--endpoint', endpoint, '-o', 'json');
    expect(JSON.parse(list.stdout)).toMatchObject({ members: [{ name, standing: 'voting' }] });
  });

  test('member uses the first of several endpoints that responds, and drain refuses to choose', async () => {
    const list = `--endpoints=127.0.0.1:${await freePort()},${endpoint}`;
    expect(await run(program, 'member', 'list', list)).toMatchObject({ code: 0, stderr: '' });
    expect((await run(program, 'drain', list)).stderr).toContain('acts on one replica');
    expect((await run(program, 'drain', '--state', '--endpoints', endpoint)).code).toBe(0);
  });

  test('a shell reads the settings of an added member as they are meant', async () => {
    const url = `http://127.0.0.1:${await freePort()}`;
    const add = (added: string) =>
      run(program, 'member', 'add', added, '--peer-urls', url, '--endpoint', endpoint);
    expect((await add('c\nd')).stderr).toContain('cannot be a name');
    const added = "it's `echo no`";
    const settings = (await add(added)).stdout.split('\n\n')[1];
    const script = `${settings}printf '%s\\n' "$ETCD_NAME" "$ETCD_INITIAL_CLUSTER"`;
    const [first, second] = execFileSync('sh', ['-c', script], { encoding: 'utf8' }).split('\n');
    expect(first).toBe(added);
    expect(second).toContain(`${added}=${url}`);
    expect(second).toContain(`${shown}=`);
  });
});
