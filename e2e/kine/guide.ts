/**
 * Runs docs/guides/moving-from-k3s.md with the real kine and Kubernetes' own programs. k3s.sh and systemctl.sh
 * stand in for K3s and systemd, and KWOK for the nodes. Needs root.
 *
 *   node e2e/kine/guide.ts [--show]
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { runGuide } from '../guides/guide.ts';
import { Machine, connect } from '../guides/machine.ts';
import { carryLine } from '../guides/site.ts';
import { cellNode, kwokCellConfig } from '../kubernetes/kwok.ts';
import { step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { tool } from '../tools/tools.ts';

const { values } = parseArgs({ options: { show: { type: 'boolean', default: false } } });

const SERVER = '/var/lib/rancher/k3s/server';
const KINDS = 'deployments,replicasets,statefulsets,pods,services,secrets,configmaps,tills,events';
const TILLS = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'tills.shop.example' },
  spec: {
    group: 'shop.example',
    scope: 'Namespaced',
    names: { plural: 'tills', kind: 'Till' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ],
  },
};
const DATABASE = {
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name: 'db' },
  spec: {
    replicas: 2,
    selector: { matchLabels: { app: 'db' } },
    template: {
      metadata: { labels: { app: 'db' } },
      spec: { containers: [{ name: 'db', image: 'registry.example/db:1' }] },
    },
  },
};

interface Item {
  readonly kind: string;
  readonly reason?: string;
  readonly metadata: { readonly name: string; resourceVersion?: string };
}

const kubectl = (machine: Machine, words: string): Promise<string> =>
  machine.mustRun(`k3s kubectl -n shop ${words}`);

const create = (machine: Machine, object: object): Promise<string> =>
  kubectl(machine, `create -f - <<'EOF'\n${JSON.stringify(object)}\nEOF`);

const eventually = (machine: Machine, words: string): Promise<string> =>
  until(words, 120, () => kubectl(machine, words), 1_000);

async function installK3s(machine: Machine, token = ''): Promise<void> {
  await machine.write('/etc/systemd/system/k3s.service', '[Service]\nExecStart=k3s server\n');
  await machine.mustRun(`K3S_TOKEN='${token}' systemctl start k3s`);
  await eventually(machine, 'get --raw /readyz');
}

/** Creates one object of each kind. The controllers, the scheduler and KWOK must all work for this. */
async function deploy(machine: Machine, name: string): Promise<void> {
  await eventually(machine, `create deployment ${name} --image registry.example/web:1 --replicas 3`);
  await kubectl(machine, `create secret generic ${name} --from-file=key=<(head -c 900 /dev/urandom)`);
  await create(machine, {
    apiVersion: 'shop.example/v1',
    kind: 'Till',
    metadata: { name },
    spec: { open: true },
  });
  await kubectl(machine, `expose deployment ${name} --port 80 --type NodePort`);
  await eventually(machine, `wait deployment/${name} --for jsonpath='{.status.availableReplicas}'=3`);
}

async function createShop(machine: Machine): Promise<void> {
  await installK3s(machine);
  await machine.write('/etc/kwok.yaml', kwokCellConfig('a', 40));
  await create(machine, cellNode('a', 0));
  await machine.mustRun(
    'kwok --kubeconfig /etc/rancher/k3s/k3s.yaml --config /etc/kwok.yaml >/var/log/kwok.log 2>&1 &',
  );
  await kubectl(machine, 'create namespace shop');
  await create(machine, TILLS);
  await eventually(machine, 'wait crd/tills.shop.example --for condition=Established');
  await create(machine, DATABASE);
  // Outside of the first server's share of the node ports.
  await kubectl(machine, 'create service nodeport till --tcp 80 --node-port 32000');
  await deploy(machine, 'web');
  await eventually(machine, "wait statefulset/db --for jsonpath='{.status.availableReplicas}'=2");
}

/** The shop's objects without their revisions, and those revisions. */
async function stateOf(machine: Machine): Promise<{ objects: Map<string, Item>; revisions: number[] }> {
  const { items } = JSON.parse(await eventually(machine, `get ${KINDS} -o json --show-managed-fields`)) as {
    items: Item[];
  };
  const revisions = items.map(({ metadata }) => Number(metadata.resourceVersion));
  for (const { metadata } of items) delete metadata.resourceVersion;
  return { objects: new Map(items.map((item) => [`${item.kind}/${item.metadata.name}`, item])), revisions };
}

await step('docs/guides/moving-from-k3s.md', async () => {
  await using dir = TempDir.create('kine-guide');
  const [a, b] = [await Machine.create('a', dir.path), await Machine.create('b', dir.path)];
  const machines: Record<string, Machine> = { a, b };
  let before: Awaited<ReturnType<typeof stateOf>>;
  const compared: number[] = [];

  async function expectUnchanged(at: string): Promise<void> {
    const machine = machines[at]!;
    const { revisions } = await stateOf(machine);
    if (machine === a) assert.ok(Math.min(...revisions) > Math.max(...before.revisions), 'revisions go back');
    // After this, the controllers have had their chance to replace a pod.
    const name = `later-${compared.length}`;
    await deploy(machine, name);
    const { objects } = await stateOf(machine);
    for (const kind of ['Pod', 'Secret', 'Till', 'Event', 'StatefulSet'])
      assert.ok(
        [...before.objects.values()].some((item) => item.kind === kind),
        `there is no ${kind}`,
      );
    for (const [id, object] of before.objects)
      // The apiserver repeats this Event for the node ports outside of its share.
      if (object.reason !== 'PortOutOfRange') assert.deepEqual(objects.get(id), object, id);
    const added = [...objects.keys()].filter((id) => !before.objects.has(id) && id.startsWith('Pod/'));
    assert.deepEqual(
      added.filter((id) => !id.startsWith('Pod/later-')),
      [],
    );
    compared.push(before.objects.size);
  }

  try {
    await connect(a, ['192.0.2.1'], b, ['192.0.2.2']);
    for (const machine of [a, b])
      await machine.mustRun(`
        mkdir -p /run/systemd/system && mount -t tmpfs tmpfs /usr/local/sbin &&
        ln -s '${import.meta.dirname}/k3s.sh' /usr/local/sbin/k3s &&
        ln -s '${import.meta.dirname}/systemctl.sh' /usr/local/sbin/systemctl &&
        ln -s '${tool('kine')}' "$(command -v edgestore)" /usr/local/sbin/ && hash -r`);
    await createShop(a);
    const refusal = await a.run('edgestore site init --name a --layout k3s', 60);
    assert.match(refusal.text, /K3s is running/);
    await a.mustRun('test ! -e /etc/edgestore/site/settings.json');
    const blocks = await runGuide({
      name: 'moving-from-k3s',
      machines,
      show: values.show,
      actions: {
        remember: async () => (before = await stateOf(a)),
        unchanged: expectUnchanged,
        line: () => carryLine(a, b),
        install: async () => {
          await installK3s(b, (await a.mustRun(`cat ${SERVER}/token`)).trim());
          const ca = `cat ${SERVER}/tls/server-ca.crt`;
          assert.equal(await b.mustRun(ca), await a.mustRun(ca), 'the bootstrap data has not arrived');
          for (const machine of [a, b]) await machine.mustRun('! pgrep -x kine');
        },
      },
    });
    await a.mustRun('pgrep -x kine && test ! -e /run/edgestore-replica.pid');
    return `${blocks} blocks; equal objects at each stage: ${compared.join(', ')}`;
  } catch (error) {
    for (const machine of [a, b])
      console.log(
        (await machine.run('tail -n 15 /var/log/{k3s,edgestore-replica}.log | cut -c 1-300', 60)).text,
      );
    throw error;
  } finally {
    await a.stop();
    await b.stop();
  }
});
process.exit();
