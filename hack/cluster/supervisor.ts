/**
 * Runs the programs of a cluster: `node supervisor.ts DIRECTORY`. A program that ends is restarted. With mode
 * full, `up` starts the supervisor in new network, mount and process namespaces, so that no program can
 * outlive it.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { appendFileSync, closeSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { KubeApi, type KubeObject } from '../../e2e/kubernetes/kube-api.ts';
import { fakeNode } from '../../e2e/kubernetes/kwok.ts';
import { until } from '../../e2e/support/until.ts';
import { tool } from '../../e2e/tools/tools.ts';
import { makeCertificates } from './certificates.ts';
import {
  apiserverCommand,
  controllerCommands,
  makeFolders,
  storeCommands,
  type Command,
} from './control-plane.ts';
import { adminToken, kubeconfigPath, writeKubeconfigs } from './kubeconfig.ts';
import { manifests } from './manifests.ts';
import { joinNetwork } from './network.ts';
import { PAUSE_IMAGE, addonCommands, containerdCommand, kubeletCommand, proxyCommand } from './node.ts';
import { pauseImage } from './pause.ts';
import { Provisioner } from './provisioner.ts';
import { apiserverUrl, readSettings, type Settings } from './settings.ts';

const READY_TIMEOUT_SECONDS = 240;
const RESTART_MS = 1_000;
const STOP_GRACE_MS = 10_000;

class Supervisor {
  private readonly folder: string;
  private readonly children = new Map<string, ChildProcess>();
  private stopping = false;

  constructor(folder: string) {
    this.folder = folder;
  }

  readonly log = (text: string): void =>
    appendFileSync(join(this.folder, 'log/supervisor.log'), `${new Date().toISOString()} ${text}\n`);

  /** Starts a program, and restarts it whenever it ends. */
  start(command: Command): void {
    if (this.stopping) return;
    const log = openSync(join(this.folder, `log/${command.name}.log`), 'a');
    // The kernel kills the program when this process ends.
    const child = spawn('setpriv', ['--pdeathsig', 'KILL', command.command, ...command.args], {
      stdio: ['ignore', log, log],
      env: { ...process.env, ...command.env },
    });
    closeSync(log);
    this.children.set(command.name, child);
    child.once('error', (error) => this.log(`${command.name}: ${error.message}`));
    child.once('exit', (code, signal) => {
      this.children.delete(command.name);
      if (this.stopping) return;
      this.log(`${command.name} ended: ${signal ?? code}`);
      setTimeout(() => this.start(command), RESTART_MS);
    });
  }

  /** Stops all programs, the last one first. */
  async stop(): Promise<void> {
    this.stopping = true;
    for (const child of [...this.children.values()].reverse()) {
      const exited = new Promise((resolve) => child.once('exit', resolve));
      child.kill('SIGTERM');
      const timer = setTimeout(() => child.kill('SIGKILL'), STOP_GRACE_MS);
      await exited;
      clearTimeout(timer);
    }
  }

  /** Runs a program to its end with `input`. Throws if it fails. */
  async run(command: string, args: readonly string[], input: Buffer | string): Promise<void> {
    const log = openSync(join(this.folder, 'log/supervisor.log'), 'a');
    const child = spawn(command, args, { stdio: ['pipe', log, log] });
    closeSync(log);
    child.stdin?.on('error', () => undefined); // it may end without reading its input
    child.stdin?.end(input);
    const code = await new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('exit', resolve);
    });
    if (code !== 0)
      throw new Error(`${command} ${args.join(' ')}: exit code ${String(code)}, see log/supervisor.log`);
  }
}

const isTrue = (object: unknown, type: string): boolean =>
  (
    (object as { status?: { conditions?: { type: string; status: string }[] } }).status?.conditions ?? []
  ).some((condition) => condition.type === type && condition.status === 'True');

async function startNode(settings: Settings, supervisor: Supervisor, api: KubeApi): Promise<void> {
  const { net } = settings;
  if (net === undefined) return;
  const certificates = makeCertificates(settings);
  await until('containerd is ready', READY_TIMEOUT_SECONDS, () =>
    supervisor.run('ctr', ['version'], '').then(() => true),
  );
  await supervisor.run('ctr', ['-n', 'k8s.io', 'image', 'import', '-'], pauseImage(PAUSE_IMAGE));
  supervisor.start(kubeletCommand(settings, certificates));
  supervisor.start(proxyCommand(settings, net));
  for (const command of addonCommands(settings, certificates)) supervisor.start(command);
  await until('the node is ready', READY_TIMEOUT_SECONDS, async () =>
    isTrue(await api.get(`/api/v1/nodes/${settings.name}`), 'Ready'),
  );
}

async function run(settings: Settings, supervisor: Supervisor): Promise<void> {
  const full = settings.mode === 'full';
  makeFolders(settings.folder);
  if (full) await joinNetwork(settings);
  const certificates = makeCertificates(settings);
  writeKubeconfigs(settings, certificates);
  if (full) supervisor.start(containerdCommand(settings));
  for (const command of storeCommands(settings)) supervisor.start(command);
  supervisor.start(apiserverCommand(settings, certificates));
  const api = new KubeApi(apiserverUrl(settings), adminToken(settings));
  await until(
    'kube-apiserver is ready',
    READY_TIMEOUT_SECONDS,
    async () => (await api.text('/readyz')) === 'ok',
  );
  for (const command of controllerCommands(settings, certificates)) supervisor.start(command);
  const list = { apiVersion: 'v1', kind: 'List', items: manifests(settings) };
  await supervisor.run(
    tool('kubectl'),
    ['--kubeconfig', kubeconfigPath(settings), 'apply', '--server-side', '-f', '-'],
    JSON.stringify(list),
  );
  if (full) await startNode(settings, supervisor, api);
  else await api.create('/api/v1/nodes', fakeNode(0));
  await until(
    'the default service account is ready',
    READY_TIMEOUT_SECONDS,
    async () =>
      ((await api.get('/api/v1/namespaces/default/serviceaccounts/default')) as KubeObject).metadata.name ===
      'default',
  );
  if (full)
    await until('the metrics API is ready', READY_TIMEOUT_SECONDS, async () =>
      isTrue(
        await api.get('/apis/apiregistration.k8s.io/v1/apiservices/v1beta1.metrics.k8s.io'),
        'Available',
      ),
    );
  writeFileSync(join(settings.folder, 'ready'), '');
  supervisor.log('ready');
  const provisioner = new Provisioner(api, join(settings.folder, 'volumes'), supervisor.log);
  for (;;) {
    if (full) await provisioner.reconcile().catch((error: unknown) => supervisor.log(String(error)));
    await sleep(1_000);
  }
}

const settings = readSettings(process.argv[2] ?? '');
if (settings === undefined)
  throw new Error('usage: supervisor.ts DIRECTORY, which must contain settings.json');
const supervisor = new Supervisor(settings.folder);
for (const signal of ['SIGTERM', 'SIGINT'] as const) {
  process.once(signal, () => void supervisor.stop().then(() => process.exit(0)));
}
try {
  await run(settings, supervisor);
} catch (error) {
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  supervisor.log(text);
  writeFileSync(join(settings.folder, 'failed'), text);
  await supervisor.stop();
  process.exit(1);
}
