/** The first things that a user does with the minimal sample. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { kubeconfigPath } from '../../../hack/cluster/kubeconfig.ts';
import { freePort } from '../../support/ports.ts';
import { Program, run } from '../../support/process.ts';
import type { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';
import { fetchOverview, pageAddress } from '../../ui/address.ts';
import { ROOT } from '../real-cluster.ts';
import type { DeployedStore } from '../store.ts';

const commandsIn = (page: string): string =>
  /for file in ca\.crt[^]*? put hello world\n/
    .exec(readFileSync(join(ROOT, page), 'utf8'))?.[0]
    .replace(/^ +/gm, '') ?? '';

/** Runs the commands of the README, and then the same put without a certificate. */
export async function firstPut(store: DeployedStore, dir: TempDir): Promise<void> {
  const commands = commandsIn('README.md');
  assert.equal(commandsIn('docs/operations/install.md'), commands);
  const script = commands
    .replaceAll('kubectl ', `kubectl -n ${store.namespace} `)
    .replaceAll('12379', String(await freePort()));
  const { stdout, stderr } = await run('bash', ['-c', `${script}kill $!`], {
    cwd: dir.mkdir('first-put'),
    env: {
      KUBECONFIG: kubeconfigPath(store.cluster.settings),
      PATH: [dirname(tool('kubectl')), dirname(tool('etcdctl')), process.env['PATH']].join(':'),
    },
  });
  assert.match(stdout, /^OK$/m, stdout + stderr);
  const get = [
    `--endpoints=${(await store.clientUrl()).replace('http', 'https')}`,
    '--insecure-skip-tls-verify',
    '--insecure-transport=false',
    'get',
    'hello',
  ];
  const certificate = [`--cert=${dir.join('first-put/tls.crt')}`, `--key=${dir.join('first-put/tls.key')}`];
  assert.equal((await run(tool('etcdctl'), [...certificate, ...get])).stdout, 'hello\nworld\n');
  const { header } = JSON.parse((await run(tool('etcdctl'), [...certificate, ...get, '-w=json'])).stdout) as {
    header: { revision: number };
  };
  assert.ok(header.revision < 100, `the revisions do not count by 1: ${header.revision}`);
  assert.equal((await run(tool('etcdctl'), ['--command-timeout=2s', ...get])).stdout, '');
  assert.equal((await store.condition('OpenToAll'))?.reason, 'Certificates');
}

export async function checkPage({ cluster, namespace, name }: DeployedStore, dir: TempDir): Promise<void> {
  const plugin = new Program({
    name: 'ui',
    command: process.execPath,
    args: [join(ROOT, 'operator/kubectl/main.ts'), 'ui', name, '-n', namespace],
    env: {
      KUBECONFIG: kubeconfigPath(cluster.settings),
      PATH: `${dirname(tool('kubectl'))}:${process.env['PATH']}`,
    },
    logFile: dir.join('ui.log'),
  });
  plugin.start();
  try {
    const { replicas, conflicts } = await fetchOverview(await pageAddress(plugin));
    assert.deepEqual(
      replicas.map(({ state, group }) => `${state} in ${group}`),
      Array(3).fill('ready in main'),
    );
    assert.equal(replicas.filter(({ isPrimary }) => isPrimary).length, 1);
    assert.deepEqual(conflicts.notes, []);
  } finally {
    await plugin.stop();
  }
}
