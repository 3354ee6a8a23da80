/**
 * Two EdgeStores form one store: "north" founds it, and "south" joins it through peers. Both run in one
 * cluster, in separate namespaces. Between two clusters, only the host names differ. Their certificates come
 * from a common CA and are created late.
 *
 *   node e2e/operator/federation/main.ts [--name e2e-fed] [--keep]
 */
import assert from 'node:assert/strict';
import { request } from 'node:https';
import { parseArgs } from 'node:util';
import { issue, makeCa } from '../../../operator/certificates/issue.ts';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { fetch } from '../../support/fetch.ts';
import { hasFailed, step } from '../../support/steps.ts';
import { until } from '../../support/until.ts';
import { createStore, install, restrictedNamespace } from '../install.ts';
import { RealCluster } from '../real-cluster.ts';
import { DeployedStore } from '../store.ts';

const { values } = parseArgs({
  options: { name: { type: 'string', default: 'e2e-fed' }, keep: { type: 'boolean', default: false } },
});
const DATA = '/both/';
const KEYS = 50;
const host = (side: string, pod: string): string => `${pod}.${side}-headless.${side}.svc.cluster.local`;

await using cluster = await RealCluster.start(values.name, values.keep);
cluster.loadImage();
await install(cluster);
for (const side of ['north', 'south']) await restrictedNamespace(cluster, side);

const ca = await makeCa('federation', Date.now());
const base64 = (text: string): string => Buffer.from(text).toString('base64');
async function createCertificate(side: string): Promise<void> {
  const own = await issue(ca, side, [host(side, '*')], Date.now());
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'federation-peer', namespace: side },
    type: 'kubernetes.io/tls',
    data: { 'tls.crt': base64(own.certPem), 'tls.key': base64(own.keyPem), 'ca.crt': base64(ca.certPem) },
  });
}
const create = (
  side: string,
  slotBase: number,
  founder: boolean,
  peers: readonly { name: string; url: string }[],
): Promise<DeployedStore> =>
  createStore(cluster, side, side, {
    replicas: 2,
    slotBase,
    resources: { requests: { cpu: '50m', memory: '128Mi' } },
    tls: { peer: { source: 'Secret', secretName: 'federation-peer' } },
    federation: {
      token: 'federated-store',
      founder,
      peers,
      advertisePeerURL: `https://${host(side, '{pod}')}:2380`,
    },
  });
let north = new DeployedStore(cluster, 'north', 'north');
let south = new DeployedStore(cluster, 'south', 'south');
const all = async (): Promise<{ pod: string; url: string }[]> => [
  ...(await north.endpoints()),
  ...(await south.endpoints()),
];

/** Writes KEYS keys at each replica. The names contain `round` and the replica. */
async function write(round: string): Promise<number> {
  const endpoints = await all();
  await Promise.all(
    endpoints.map(async ({ pod, url }) => {
      const rpc = new Rpc(url);
      for (let i = 0; i < KEYS; i++) await rpc.put(`${DATA}${round}/${pod}/${i}`, pod);
      rpc.close();
    }),
  );
  return endpoints.length * KEYS;
}
const waitForKeys = (keys: number): Promise<unknown> =>
  until(`every replica has ${keys} keys`, 60, async () => {
    const sizes = await Promise.all(
      (await all()).map(async ({ url }) => (await DeployedStore.list(url, DATA)).size),
    );
    return sizes.every((size) => size === keys);
  });
let written = 0;

await step('without its certificate the founder reports what it waits for; then it starts', async () => {
  north = await create('north', 0, true, []);
  await until(
    'Degraded names the missing Secret',
    60,
    async () =>
      (await north.condition('Degraded'))?.message.includes(
        'waiting for the certificate of the peer port: Secret federation-peer does not exist',
      ) === true,
  );
  await createCertificate('north');
  await north.ready(2, 180);
});

await step('the other site joins through one of its peers, with its own slots', async () => {
  await createCertificate('south');
  // The first of the two peers does not exist.
  south = await create('south', 64, false, [
    { name: 'north-7', url: `https://${host('north', 'north-7')}:2380` },
    { name: 'north-0', url: `https://${host('north', 'north-0')}:2380` },
  ]);
  await south.ready(2, 180);
  const [one, other] = [await north.get(), await south.get()];
  assert.equal(
    one.status?.clusterId,
    other.status?.clusterId,
    `the cluster IDs differ: ${one.status?.clusterId} and ${other.status?.clusterId}`,
  );
  const slots = [one, other].map(({ status }) =>
    (status?.replicaStatus ?? []).map(({ name, slot }) => `${name}:${slot}`).join(),
  );
  assert.equal(
    slots.join(' '),
    'north-0:0,north-1:1 south-0:64,south-1:65',
    `wrong slots: ${slots.join(' ')}`,
  );
});

await step('all four replicas receive the writes of each', async () => {
  written += await write('all');
  await waitForKeys(written);
  return `${written} keys`;
});

await step('while one site is down, the other one accepts writes; then they converge', async () => {
  await cluster.kubectl([
    'delete',
    'pod',
    '-n',
    'north',
    'north-0',
    'north-1',
    '--grace-period=0',
    '--force',
  ]);
  const rpc = new Rpc((await south.endpoints())[0]?.url ?? '');
  for (let i = 0; i < KEYS; i++) await rpc.put(`${DATA}alone/${i}`, 'south');
  rpc.close();
  written += KEYS;
  await north.ready(2, 180);
  await waitForKeys(written);
});

await step('a site can be scaled in without losing writes', async () => {
  written += await write('before');
  await south.scale(1);
  await south.ready(1, 180);
  await waitForKeys(written);
  await north.ready(2, 60);
  const { configuration } = (await (
    await fetch(`${(await north.endpoints())[0]?.url}/admin/status`)
  ).json()) as { configuration: { members: { name: string; standing: string }[] } };
  const members = configuration.members
    .filter(({ standing }) => standing === 'voting')
    .map(({ name }) => name)
    .sort()
    .join();
  assert.equal(members, 'north-0,north-1,south-0', `wrong members: ${members}`);
});

await step('with TLS, clients need a certificate only if clientCertAuth is set', async () => {
  const sealed = await createStore(cluster, 'north', 'sealed', {
    replicas: 1,
    tls: { client: { source: 'SelfSigned' } },
    resources: { requests: { cpu: '50m', memory: '128Mi' } },
  });
  await sealed.ready(1, 120);
  const secret = (await cluster.api.get('/api/v1/namespaces/north/secrets/sealed-client-tls')) as unknown as {
    data: Record<string, string>;
  };
  const file = (name: string): string => Buffer.from(secret.data[name] ?? '', 'base64').toString();
  const version = async (own: object): Promise<string> => {
    const [pod] = await sealed.pods();
    return new Promise((resolve, reject) => {
      request(
        {
          host: pod?.status.podIP,
          port: 2379,
          path: '/version',
          servername: 'sealed-0.sealed-headless.north.svc',
          ca: file('ca.crt'),
          agent: false,
          ...own,
        },
        (response) => {
          let text = '';
          response
            .setEncoding('utf8')
            .on('data', (chunk: string) => (text += chunk))
            .on('end', () => resolve(text));
        },
      )
        .on('error', reject)
        .end();
    });
  };
  assert.ok(
    (await version({})).includes('etcdserver'),
    'a client without a certificate cannot read the version',
  );
  await sealed.patch({ tls: { client: { clientCertAuth: true } } });
  await until(
    'clients without a certificate are refused',
    120,
    async () =>
      (await sealed.pods()).length === 1 &&
      (await version({ cert: file('tls.crt'), key: file('tls.key') }).then(
        () =>
          version({}).then(
            () => false,
            () => true,
          ),
        () => false,
      )),
  );
  assert.ok(
    (await version({ cert: file('tls.crt'), key: file('tls.key') })).includes('etcdserver'),
    'a client with a certificate cannot read the version',
  );
});

if (hasFailed()) {
  await cluster.diagnose('north');
  await cluster.diagnose('south');
}
await cluster[Symbol.asyncDispose]();
process.exit();
