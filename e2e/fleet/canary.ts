/**
 * Waves at two sites with real control planes. The store of the canary is a group, which loses its primary.
 *
 *   node e2e/fleet/canary.ts
 */
import assert from 'node:assert/strict';
import { SimulatedNode } from '../../datastore/cli/fleet/simulated-node.ts';
import { ControlPlane } from '../kubernetes/control-plane.ts';
import { fetch } from '../support/fetch.ts';
import type { EtcdLike } from '../support/member.ts';
import { step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { fleet, Hub, kubectl } from './hub.ts';
import { PATIENCE_SECONDS, SiteStore } from './site.ts';

await using dir = TempDir.create('fleet-canary');
await using hub = await Hub.start(dir);
await using running = new AsyncDisposableStack();

const membersOf = ({ replica, others }: SiteStore): EtcdLike[] => [replica, ...others];

async function startSite(name: string, flags: readonly string[], replicas: number): Promise<SiteStore> {
  const kubeconfig = dir.join(name, 'kubeconfig');
  const store = running.use(
    await SiteStore.start(hub, [`--fleet-kubeconfig=${kubeconfig}`, ...flags], replicas),
  );
  const etcd = membersOf(store)
    .map(({ endpoint }) => endpoint)
    .join();
  const alone = ['--leader-elect=false'];
  const options = { dir, name, etcd, controllerFlags: alone, schedulerFlags: alone, kwok: false } as const;
  await running.use(await ControlPlane.create(options)).start(PATIENCE_SECONDS);
  await store.join(hub, name, `--label=ring=${name}`);
  const node = running.adopt(new SimulatedNode(kubeconfig), (one) => one.stop());
  await node.run({ certPem: '', keyPem: '' });
  return store;
}

const [canary, later] = await Promise.all([
  startSite('canary', ['--group=canary'], 3),
  startSite('later', [], 1),
  hub.plane.start(PATIENCE_SECONDS),
]);

const SHARER = ['--as=admin', '--as-group=system:masters', '--as-group=edgestore:share'];
const sharing = (line: string): Promise<string> => hub.kubectl('-n', 'shop', ...line.split(' '), ...SHARER);
const atSite = (site: string, line: string): Promise<string> =>
  kubectl(dir, site, ['-n', 'shop', ...line.split(' ')]);
const versionAt = (site: string): Promise<string> =>
  atSite(site, 'get deployment web -o=jsonpath={..image}/{..env[*].name}/{.status.replicas}');
const rollout = (): Promise<string> => fleet(hub.etcd, 'rollout', 'shop', '--timeout=3m');
const eventually = (read: () => Promise<string>, expected: RegExp): Promise<unknown> =>
  until(
    expected.source,
    PATIENCE_SECONDS,
    () =>
      read()
        .then((text) => assert.match(text, expected))
        .then(() => true),
    1_000,
  );

await step('an application reaches both waves', async () => {
  await sharing('create namespace shop');
  await sharing('annotate namespace shop edgestore.dev/waves=ring=canary');
  await sharing('create deployment web --image=web:1');
  for (const site of ['canary', 'later']) await eventually(() => versionAt(site), /^web:1\/\/1$/);
  assert.match(await rollout(), /2 ready/);
});

await step('a bad image stops at the canary and is undone, while a disconnected site has a fix', async () => {
  later.uplink.cut();
  await atSite('later', 'set env deployment/web FIX=on');
  await sharing('set image deployment/web web=web:bad');
  await eventually(() => fleet(hub.etcd, 'status', 'canary'), /canary +failing .*ImagePullBackOff/);
  await fleet(hub.etcd, 'undo', 'shop');
  await eventually(() => versionAt('canary'), /^web:1\/\/1$/);
  later.uplink.heal();
  await eventually(() => fleet(hub.etcd, 'status'), /later +changed/);
  assert.equal(await versionAt('later'), 'web:1/FIX/1');
  assert.doesNotMatch(await atSite('later', 'get replicasets -o wide'), /web:bad/);
});

await step(
  "the link moves to the next primary of the canary's group, and the fix outlasts the next image",
  async () => {
    const primary = await Promise.any(
      membersOf(canary).map(async (member) => {
        assert.match(await (await fetch(`${member.endpoint}/metrics`)).text(), /^etcd_server_is_leader 1$/m);
        return member;
      }),
    );
    await primary.kill();
    await sharing('set image deployment/web web=web:2');
    await eventually(() => versionAt('canary'), /^web:2\/\/1$/);
    await eventually(() => versionAt('later'), /^web:2\/FIX\/1$/);
    assert.match(await rollout(), /is complete/);
  },
);
