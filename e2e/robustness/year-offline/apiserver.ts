/**
 * A real kube-apiserver replaces pods and lets Events expire on a replica whose only peer is away. The
 * replica must not keep their deletions, and the peer must get the remaining pods when it returns.
 *
 *   node e2e/robustness/year-offline/apiserver.ts
 */
import assert from 'node:assert/strict';
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import { edgestoreLauncher } from '../../support/edgestore.ts';
import { Cluster, type EtcdLike } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { Rpc } from '../shared/rpc.ts';

const NAMESPACE = '/api/v1/namespaces/default';
const PODS = 6_000;
const RUNNING = 20;
const ROUNDS = 6;

await using dir = TempDir.create('cut-off-apiserver');
await using cluster = await Cluster.create(edgestoreLauncher(), { dir, members: 2 });
const [site, hub] = cluster.members as [EtcdLike, EtcdLike];
await cluster.start();
await using plane = await ControlPlane.create({
  dir,
  name: 'site',
  etcd: site.endpoint,
  apiserverOnly: true,
  apiserverFlags: ['--event-ttl=2s'],
});
await plane.start();
const { api } = plane;
await until('the namespace exists', 60, () =>
  api.create(`${NAMESPACE}/serviceaccounts`, { metadata: { name: 'default' } }).catch(() => false),
);
await hub.kill();

async function replacePod(n: number): Promise<void> {
  const name = `web-${n}`;
  await api.create(`${NAMESPACE}/pods`, {
    metadata: { name },
    spec: { containers: [{ name: 'web', image: 'web' }] },
  });
  await api.create(`${NAMESPACE}/events`, {
    metadata: { name },
    involvedObject: { kind: 'Pod', namespace: 'default', name },
  });
  if (n >= RUNNING) await api.remove(`${NAMESPACE}/pods/web-${n - RUNNING}`);
}

async function keptDeletions(): Promise<number> {
  const metrics = await (await fetch(`${site.endpoint}/metrics`)).text();
  return Number(/^edgestore_tombstones (.*)$/m.exec(metrics)![1]);
}

for (let n = 0; n < PODS; n += RUNNING) {
  await Promise.all(Array.from({ length: RUNNING }, (_, i) => replacePod(n + i)));
  if ((n + RUNNING) % (PODS / ROUNDS) === 0)
    console.log(`${n + RUNNING} pods: ${await keptDeletions()} deletions kept`);
}
// Each pod leaves two deletions. The newest segments of the log are not collected.
await until('most deletions are gone', 60, async () => (await keptDeletions()) < PODS / 3);

await hub.start();
const rpc = new Rpc(hub.endpoint);
try {
  const pods = () => rpc.range('/registry/pods/', '/registry/pods0');
  await until('the peer has the last pod', 60, async () =>
    (await pods()).kvs.some(({ key }) =>
      Buffer.from(key)
        .toString()
        .endsWith(`web-${PODS - 1}`),
    ),
  );
  assert.equal((await pods()).count, BigInt(RUNNING));
} finally {
  rpc.close();
}
console.log('healed: the peer has the running pods, and no others');
