/** What the tests of `edgestore site` do with the machines of a shop. KWOK stands in for their kubelets. */
import { cellNode, kwokCellConfig } from '../kubernetes/kwok.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { Shop, type Host } from './shop.ts';
import { siteLogs, startSite, untilPrints } from './site.ts';
import type { Machine } from './machine.ts';

const PLACES = '-o custom-columns=STATUS:.status.phase,NODE:.spec.nodeName';

/** Runs `work` with new machines, and prints their logs if it fails. */
export async function inShop<T>(
  hosts: readonly Host[],
  work: (shop: Shop, dir: TempDir) => Promise<T>,
): Promise<T> {
  await using dir = TempDir.create('shop');
  await using shop = await Shop.create(dir);
  try {
    for (const host of hosts) await shop.unpack(host);
    return await work(shop, dir);
  } catch (error) {
    for (const machine of Object.values(shop.machines)) console.log(await siteLogs(machine).catch(String));
    throw error;
  }
}

/** The machine starts without a network. */
export async function reboot(shop: Shop, host: Host): Promise<void> {
  await shop.turnOn(host);
  await startSite(shop.at(host));
  await shop.at(host).mustRun('. /etc/edgestore/env');
}

async function startKwok(machine: Machine): Promise<void> {
  await machine.write('/etc/kwok.yaml', kwokCellConfig(machine.name, 40));
  await machine.mustRun('kwok --kubeconfig $KUBECONFIG --config /etc/kwok.yaml >>/var/log/kwok.log 2>&1 &');
}

const create = (machine: Machine, object: object): Promise<string> =>
  machine.mustRun(`echo '${JSON.stringify(object)}' | kubectl create -f -`);

/** The node has the name of the machine, which is also the value of its label `cell`. */
export async function addNode(machine: Machine): Promise<void> {
  const node = cellNode(machine.name, 0) as { metadata: object };
  await create(machine, { ...node, metadata: { ...node.metadata, name: machine.name } });
  await startKwok(machine);
}

export async function restartKubelet(machine: Machine): Promise<void> {
  const holder = (): Promise<string> =>
    machine.mustRun(
      `kubectl get lease -n kube-node-lease ${machine.name} -o jsonpath={.spec.holderIdentity}`,
    );
  await machine.mustRun('. /etc/edgestore/env');
  const before = await until('the apiserver answers', 240, holder, 1_000);
  await startKwok(machine);
  // Unlike a kubelet, KWOK waits until the old lease has ended, and skips changes of pods meanwhile.
  await until('KWOK has taken over the node', 120, async () => (await holder()) !== before, 2_000);
}

export const awaitPod = (machine: Machine, app: string): Promise<string> =>
  untilPrints(machine, `kubectl get pods -l app=${app} ${PLACES}`, new RegExp(`Running +${machine.name}\n`));

/** Starts one pod on the node of this machine, which may move later. @param spec more of the pod's spec */
export async function startWorkload(
  machine: Machine,
  kind: 'Deployment' | 'StatefulSet',
  app: string,
  spec: object = {},
): Promise<void> {
  const preference = { matchExpressions: [{ key: 'cell', operator: 'In', values: [machine.name] }] };
  const affinity = {
    nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] },
  };
  const containers = [{ name: app, image: `registry.example/${app}:1` }];
  await untilPrints(
    machine,
    `kubectl get node ${machine.name} -o 'jsonpath=taints:{.spec.taints}'`,
    /^taints:$/,
  );
  await create(machine, {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name: app },
    spec: {
      selector: { matchLabels: { app } },
      template: { metadata: { labels: { app } }, spec: { affinity, containers, ...spec } },
    },
  });
  await awaitPod(machine, app);
}

/** Waits until `edgestore site status` finds nothing wrong at any of the machines. */
export async function awaitSafe(shop: Shop, ...hosts: Host[]): Promise<void> {
  for (const host of hosts)
    await untilPrints(
      shop.at(host),
      '. /etc/edgestore/env; edgestore site status; echo "exit $?"',
      /Any one machine may die now.*exit 0/s,
    );
}
