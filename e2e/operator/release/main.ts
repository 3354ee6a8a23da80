/**
 * Builds a release for this machine's architecture, and uses each file as docs/operations/install.md says.
 *
 *   node e2e/operator/release/main.ts [--dist DIRECTORY] [--from COMMIT]
 *
 * --dist uses an existing release. --from upgrades the fleet from another release than the last one.
 */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { defaultName, versionOf } from '../../../hack/image/main.ts';
import { librariesOf } from '../../../hack/image/runtime.ts';
import { ROOT } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import { NotifySocket } from '../../support/notify-socket.ts';
import { freePort } from '../../support/ports.ts';
import { Program } from '../../support/process.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';
import { CleanRoot } from './clean-root.ts';
import { fleetUpgrade } from './fleet-upgrade.ts';
import { LAST_RELEASE } from './last-release.ts';
import { output } from '../../support/output.ts';

const { values } = parseArgs({
  options: { dist: { type: 'string' }, from: { type: 'string', default: LAST_RELEASE } },
});
await using dir = TempDir.create('release');
const dist = values.dist ?? dir.join('dist');
const version = versionOf(ROOT);
const architecture = process.arch === 'arm64' ? 'arm64' : 'amd64';

if (values.dist === undefined)
  await step('npm run release builds all files', async () => {
    await output(process.execPath, ['hack/release/main.ts', '--out', dist, '--arch', architecture]);
  });

await step('the checksums are right', async () => {
  await output('sha256sum', ['--check', '--quiet', 'SHA256SUMS'], dist);
});

const root = new CleanRoot(dir.mkdir('root'));
const inside = (command: string): Promise<string> => output('unshare', root.args(command));

await step('the archive runs on a machine without Node, also through a symbolic link', async () => {
  await root.extract(join(dist, `edgestore-${version}-linux-${architecture}.tar.gz`));
  for (const library of librariesOf(join(root.path, 'usr/local/lib/edgestore/node'))) root.copy(library);
  assert.ok(
    (await inside('/usr/local/bin/edgestore version')).includes(`EdgeStore Version: ${version}`),
    'version',
  );
  await output('ln', ['-s', '../usr/local/bin/kubectl-edgestore', join(root.path, 'bin/kubectl-edgestore')]);
  assert.ok((await inside('/bin/kubectl-edgestore --help')).includes('kubectl edgestore status'), 'help');
});

await step('a replica of the archive stores data with one command, and notifies systemd', async () => {
  const socketName = `@archive-${process.pid}`;
  using socket = new NotifySocket(socketName);
  const [client, peer] = [await freePort(), await freePort()];
  const url = `http://127.0.0.1:${client}`;
  const flags =
    `--data-dir /tmp/data --listen-client-urls ${url} --advertise-client-urls ${url} ` +
    `--listen-peer-urls http://127.0.0.1:${peer} --initial-advertise-peer-urls http://127.0.0.1:${peer} ` +
    `--initial-cluster default=http://127.0.0.1:${peer}`;
  const program = new Program({
    name: 'the archive',
    command: 'unshare',
    args: root.args(`NOTIFY_SOCKET=${socketName} exec /usr/local/bin/edgestore ${flags}`),
    logFile: dir.join('serve.log'),
  });
  program.start();
  try {
    await until('the replica is ready', 60, async () => (await fetch(`${url}/readyz`)).ok);
    const body = JSON.stringify({ key: 'YQ==', value: 'Yg==' });
    const put = await fetch(`${url}/v3/kv/put`, { method: 'POST', body });
    assert.ok(put.ok, await put.text());
    assert.equal(socket.receive()?.text, 'READY=1', `systemd was not notified: ${program.tail()}`);
  } finally {
    await program.stop();
  }
});

await step('bash completes commands and flags', async () => {
  const file = join(root.path, 'usr/local/share/bash-completion/completions/edgestore');
  const complete = (...words: readonly string[]): Promise<string> =>
    output('bash', [
      '-c',
      `source '${file}'; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _edgestore; echo "\${COMPREPLY[*]}"`,
      'bash',
      'edgestore',
      ...words,
    ]);
  assert.equal((await complete('mem')).trim(), 'member', await complete('mem'));
  assert.equal((await complete('--data')).trim(), '--data-dir', await complete('--data'));
});

await step('containerd imports the image and runs it', async () => {
  const folder = dir.mkdir('containerd');
  const address = join(folder, 'c.sock');
  const config = `version = 2
root = "${folder}/root"
state = "${folder}/state"
disabled_plugins = ["io.containerd.grpc.v1.cri"]
[grpc]
  address = "${address}"
`;
  mkdirSync(join(folder, 'root'));
  writeFileSync(join(folder, 'config.toml'), config);
  const containerd = new Program({
    name: 'containerd',
    command: 'containerd',
    args: ['--config', join(folder, 'config.toml')],
    logFile: dir.join('containerd.log'),
  });
  containerd.start();
  const ctr = (...args: readonly string[]): Promise<string> => output('ctr', ['--address', address, ...args]);
  try {
    await until('containerd answers', 30, () => ctr('version').then(() => true));
    await ctr('images', 'import', join(dist, 'edgestore-image.tar'));
    const command = ['release', '/usr/local/bin/edgestore', 'version'];
    const text = await ctr('run', '--rm', '--read-only', defaultName(version), ...command);
    assert.ok(text.includes(`EdgeStore Version: ${version}`), text);
  } finally {
    await containerd.stop();
  }
});

await step('Helm reads the chart, and install.yaml has the same objects', async () => {
  const text = await output(tool('helm'), [
    'template',
    'edgestore',
    join(dist, `edgestore-${version}.tgz`),
    '--namespace=edgestore',
    '--no-hooks',
  ]);
  const manifest = await output('cat', [join(dist, 'install.yaml')]);
  assert.ok(manifest.endsWith(text), 'install.yaml differs from the output of helm template');
});

await fleetUpgrade(dir, dist, version, values.from);
await dir[Symbol.asyncDispose]();
// Connections to pods that no longer exist would keep the process alive.
process.exit();
