/** Uses each part of an installed package that is loaded late, or runs in a process or thread of its own. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { planReplicas } from '../../datastore/cli/dev.ts';
import { ControlPlane } from '../kubernetes/control-plane.ts';
import { deployment } from '../robustness/merge-tables/shared.ts';
import { ROOT } from '../support/edgestore.ts';
import { fetch } from '../support/fetch.ts';
import { Cluster } from '../support/member.ts';
import { freePort } from '../support/ports.ts';
import { Program, run } from '../support/process.ts';
import { BUCKET, S3_CREDENTIALS, startS3 } from '../support/s3.ts';
import { step } from '../support/steps.ts';
import type { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { tool } from '../tools/tools.ts';
import { checkPageFiles, pageAddress } from '../ui/address.ts';

type Environment = Readonly<Record<string, string>>;

async function succeed(command: string, args: readonly string[], env: Environment = {}): Promise<string> {
  const { code, stdout, stderr } = await run(command, args, { env, timeoutMs: 120_000 });
  assert.equal(code, 0, stderr + stdout);
  return stdout;
}

/** Calls the JSON gateway. */
async function call(endpoint: string, path: string, request: object): Promise<unknown> {
  const response = await fetch(`${endpoint}/v3/${path}`, { method: 'POST', body: JSON.stringify(request) });
  const body = await response.text();
  assert.equal(response.status, 200, body);
  return JSON.parse(body);
}

const put = (endpoint: string, key: string, value: string): Promise<unknown> =>
  call(endpoint, 'kv/put', { key: btoa(key), value: btoa(value) });

async function get(endpoint: string, key: string): Promise<string> {
  const { kvs } = (await call(endpoint, 'kv/range', { key: btoa(key) })) as { kvs?: { value: string }[] };
  return atob(kvs?.[0]?.value ?? '');
}

/** @param bin the directory with the commands */
export async function useInstalled(bin: string, dir: TempDir): Promise<void> {
  const command = `${bin}/edgestore`;
  const edgestore = (...args: string[]): Promise<string> => succeed(command, args);
  const launcher = { kind: 'edgestore', command, args: ['serve'] } as const;
  await using store = await Cluster.create(launcher, { dir, members: 2, peerDelayMs: 0 });
  await store.start();
  const [here = '', there = ''] = store.endpoints;

  await step('objects merge, and conflicts show a key that is not text', async () => {
    const [object, binary] = ['/registry/deployments/a/b', 'k\xff\n'];
    await put(here, object, deployment('b', {}));
    await until('both replicas have the object', 60, async () => (await get(there, object)) !== '');
    for (const proxy of store.peerProxies) proxy.cut();
    for (const [name, endpoint] of Object.entries({ here, there })) {
      await put(endpoint, object, deployment('b', { labels: { [name]: 'yes' } }));
      await put(endpoint, binary, name);
    }
    for (const proxy of store.peerProxies) proxy.heal();
    await until('the object has both labels', 60, async () =>
      (await get(here, object)).includes('{"here":"yes","there":"yes"}'),
    );
    await until('the conflict is listed', 60, async () =>
      (await edgestore('conflicts', '--endpoint', here)).includes('\nk\\xff\\x0a '),
    );
    const json = await edgestore('conflicts', '--endpoint', here, '--prefix=k', '-o', 'json');
    assert.ok(json.includes(`"keyBase64": "${btoa(binary)}"`), json);
    await call(here, 'kv/deleterange', { key: btoa(object) });
  });

  await step('a kube-apiserver, the operator and kubectl edgestore run', async () => {
    await using plane = await ControlPlane.create({ dir, name: 'plane', etcd: here, apiserverOnly: true });
    await plane.start(240);
    const env = { KUBECONFIG: dir.join('plane/kubeconfig'), PATH: `${bin}:${process.env['PATH']}` };
    const kubectl = (...args: string[]): Promise<string> => succeed(tool('kubectl'), args, env);
    await kubectl('create', '-f', `${ROOT}/crds`);
    await kubectl('wait', '--for=condition=Established', '--timeout=60s', 'crd', '--all');
    await kubectl('create', '-f', `${ROOT}/crds/samples/minimal.yaml`);
    const operator = new Program({
      name: 'edgestore-operator',
      command: `${bin}/edgestore-operator`,
      args: [`--kubeconfig=${env.KUBECONFIG}`, `--listen=127.0.0.1:${await freePort()}`],
      logFile: dir.join('operator.log'),
    });
    operator.start();
    try {
      await until('the operator has created the StatefulSet', 60, () =>
        plane.api.get('/apis/apps/v1/namespaces/default/statefulsets/minimal').then(() => true),
      );
    } finally {
      await operator.stop();
    }
    const { stdout } = await run(tool('kubectl'), ['edgestore', 'status'], { env });
    assert.match(stdout, /^default\/minimal: .*0 of 3 replicas ready/);
    await until('the other replica has the object', 60, async () =>
      (await get(there, '/registry/statefulsets/default/minimal')).includes('minimal'),
    );
  });

  await step('a checkpoint is made, and the thread for passwords runs', async () => {
    await call(here, 'maintenance/defragment', {});
    assert.match(readFileSync(store.members[0]!.logFile, 'utf8'), /made a checkpoint/);
    await call(here, 'auth/user/add', { name: 'user', password: 'password' });
  });

  await step('a backup reaches S3', async () => {
    await using s3 = await startS3(dir);
    const env = {
      ...S3_CREDENTIALS,
      AWS_REGION: 'us-east-1',
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_ENDPOINT_URL: s3.url,
      NODE_EXTRA_CA_CERTS: s3.caFile,
    };
    const args = ['backup', 'create', `s3://${BUCKET}/a.db`, '--s3-path-style', `--endpoints=${here}`];
    await succeed(command, args, env);
    assert.match(await edgestore('snapshot', 'status', `${s3.folder}/a.db`), /correct/);
  });

  await step('site and manifest write their files', async () => {
    const root = dir.mkdir('site');
    await edgestore('site', 'init', '--name=a', '--address=192.0.2.1', `--root=${root}`);
    assert.ok(existsSync(`${root}/etc/systemd/system/edgestore-replica.service`));
    const flags = ['--data-dir=/var/lib/edgestore', '--listen-metrics-urls=http://127.0.0.1:2381'];
    assert.match(await edgestore('manifest', '--image=edgestore', '--', ...flags), /^kind: Pod$/m);
  });

  await step('dev starts its replicas', async () => {
    await planReplicas(dir.join('dev'), [[await freePort(), await freePort()]]);
    const args = ['dev', '--replicas=1', `--data-dir=${dir.join('dev')}`];
    const dev = new Program({ name: 'dev', command, args, logFile: dir.join('dev.log') });
    dev.start();
    try {
      await dev.waitForLine('  edgestore status --endpoints', 60_000);
      await checkPageFiles(await pageAddress(dev));
      assert.match((await run(command, args)).stderr, /^edgestore: port \d+ is in use.*running already.*\n$/);
    } finally {
      await dev.stop(20_000);
    }
    assert.deepEqual(await dev.wait(), { code: 0, signal: null });
  });
}
