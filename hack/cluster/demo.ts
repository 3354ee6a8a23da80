/** From a checkout to an autoscaled EdgeStore on the local cluster. It can be run again after a failure. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { load as parseYaml } from 'js-yaml';
import { tool } from '../../e2e/tools/tools.ts';
import { CLIENT_PORT, credentialsSecretName, selectorLabels } from '../../operator/desired/names.ts';
import { mergeFields } from '../../operator/desired/pod-template.ts';
import { ROOT } from '../files.ts';
import { defaultName, edgestoreImage, versionOf } from '../image/main.ts';
import { quoted, writeEnvironment } from './demo-environment.ts';
import { kubeconfigPath } from './kubeconfig.ts';
import { load, up } from './lifecycle.ts';
import { folderOf, type Settings, type StoreKind } from './settings.ts';

const STORE = 'autoscaled';
const HEARTBEAT_MS = 20_000;
const STAGES = 6;

/** Runs a program with its output on the terminal. */
async function show(command: string, ...args: string[]): Promise<void> {
  const [code] = await once(
    spawn(command, args, { cwd: ROOT, stdio: ['ignore', 'inherit', 'inherit'] }),
    'exit',
  );
  if (code !== 0) throw new Error(`failed: ${[command, ...args].join(' ')}`);
}

/** Compilers and waits are silent for minutes, so it says that the work goes on. */
async function stage<T>(number: number, title: string, work: () => Promise<T> | T): Promise<T> {
  console.log(`\n[${number}/${STAGES}] ${title}`);
  const fromMs = Date.now();
  const timer = setInterval(
    () => console.log(`      still working, for ${Math.round((Date.now() - fromMs) / 1_000)} s`),
    HEARTBEAT_MS,
  );
  try {
    return await work();
  } finally {
    clearInterval(timer);
  }
}

function loadImage(settings: Settings): void {
  const [version, file] = [versionOf(ROOT), join(settings.folder, 'edgestore-image.tar')];
  writeFileSync(file, edgestoreImage(ROOT, defaultName(version), version).archive);
  load(settings, file);
}

/**
 * Creates the sample. This machine reaches Services but cannot resolve their names, so the store also gets one
 * with a fixed address, for which its certificate is valid.
 * @returns the URL of that Service
 */
async function createStore({ folder, net }: Settings): Promise<string> {
  const clusterIP = net!.services.replace('.0/18', '.12');
  const address = `${clusterIP}:${CLIENT_PORT}`;
  const store = mergeFields(
    parseYaml(readFileSync(join(ROOT, `crds/samples/${STORE}.yaml`), 'utf8')) as Record<string, unknown>,
    {
      spec: { tls: { client: { extraNames: [clusterIP] } }, service: { aliases: [address] } },
    },
  );
  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: `${STORE}-host` },
    spec: { clusterIP, selector: selectorLabels(STORE), ports: [{ port: CLIENT_PORT }] },
  };
  const file = join(folder, 'demo.json');
  writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [store, service] }));
  await show(tool('kubectl'), 'apply', '-f', file);
  await show(tool('kubectl'), 'wait', 'edgestore', STORE, '--for=condition=Ready', '--timeout=5m').catch(
    async (error: unknown) => {
      await show(tool('kubectl'), 'describe', 'edgestore', STORE);
      throw error;
    },
  );
  return `https://${address}`;
}

/** Saves the client's certificate. @returns a script that sets up a shell for kubectl and etcdctl */
function setUpClients(settings: Settings, endpoint: string): string {
  const secret = execFileSync(tool('kubectl'), ['get', 'secret', credentialsSecretName(STORE), '-o', 'json']);
  const { data } = JSON.parse(secret.toString()) as { data: Record<string, string> };
  const saved = (key: string): string => {
    const path = join(settings.folder, `${STORE}-${key}`);
    writeFileSync(path, Buffer.from(data[key]!, 'base64'), { mode: 0o600 });
    return path;
  };
  return writeEnvironment(settings.folder, kubeconfigPath(settings), {
    endpoints: endpoint,
    cacert: saved('ca.crt'),
    cert: saved('tls.crt'),
    key: saved('tls.key'),
  });
}

const nextSteps = (name: string, script: string): string => `
The EdgeStore "${STORE}" is ready. Make your first put:

  . ${quoted(script)}
  demo-etcdctl put hello world
  kubectl edgestore status

demo-etcdctl is etcdctl with the address and the certificate of this store. To see the store grow,
start readers, and watch:

  demo-benchmark range hello --conns=32 --clients=32 --total=2000000 >/dev/null 2>&1 &
  kubectl get est --watch

To remove the cluster with all its data:

  npm run cluster -- down${name === 'dev' ? '' : ` --name ${name}`}`;

export async function demo(name: string, store: StoreKind): Promise<void> {
  // Both would otherwise fail only after the long build.
  folderOf(name);
  if (process.getuid?.() !== 0)
    throw new Error('the cluster runs a kubelet, which needs root. Without root, try "npm start"');
  await stage(1, 'Installing containerd and network tools', () =>
    show('bash', 'e2e/tools/debian.sh', 'containers', 'tunnels'),
  );
  await stage(
    2,
    'Building Kubernetes, Helm and etcdctl. Only the first time, this may take half an hour',
    () => show('bash', 'e2e/tools/setup.sh', 'etcd', 'k8s', 'kubelet', 'cluster', 'helm'),
  );
  const settings = await stage(3, 'Starting the cluster', () => up(name, 'full', store, console.log));
  process.env['KUBECONFIG'] = kubeconfigPath(settings);
  await stage(4, 'Building and loading the image of EdgeStore', () => loadImage(settings));
  await stage(5, 'Installing the operator', () =>
    show(
      tool('helm'),
      'upgrade',
      '--install',
      'edgestore',
      'charts/edgestore',
      '--namespace=edgestore',
      '--create-namespace',
      '--wait',
      '--hide-notes',
    ),
  );
  const endpoint = await stage(6, `Creating the store of crds/samples/${STORE}.yaml`, () =>
    createStore(settings),
  );
  console.log(nextSteps(name, setUpClients(settings, endpoint)));
}
