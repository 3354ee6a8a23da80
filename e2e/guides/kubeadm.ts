/** Runs the guides for clusters of kubeadm, with the real kubeadm. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { makeCgroups, removeCgroups } from '../../hack/cluster/cgroups.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { runGuide } from './guide.ts';
import { INIT_CONFIG, kubeadmImages, prepareKubelet, prepareNodes } from './kubeadm-node.ts';
import { Machine } from './machine.ts';

/** Kinds whose objects do not change by themselves. */
const KINDS = 'secrets,serviceaccounts,namespaces,clusterroles,clusterrolebindings,priorityclasses';
const LOGS = 'tail -n 8 /var/log/{kubelet,*.yaml}.log /var/log/pods/*/*/*.log 2>/dev/null | cut -c 1-400';
const WITHIN_S = 240;

type Nodes = Readonly<Record<'node-1' | 'node-2', Machine>>;
type Actions = Record<string, (...words: string[]) => Promise<unknown>>;

const untilSucceeds = (machine: Machine, command: string): Promise<boolean> =>
  until(`${machine.name}: ${command}`, WITHIN_S, async () => (await machine.mustRun(command), true));

async function onTwoNodes(work: (nodes: Nodes, folder: string) => Promise<number>): Promise<string> {
  await using dir = TempDir.create('guide-kubeadm');
  const nodes = {
    'node-1': await Machine.create('node-1', dir.path),
    'node-2': await Machine.create('node-2', dir.path),
  };
  try {
    await prepareNodes(nodes['node-1'], nodes['node-2']);
    return `${await work(nodes, dir.path)} blocks`;
  } catch (error) {
    for (const node of Object.values(nodes)) console.log(await node.mustRun(LOGS).catch(String));
    throw error;
  } finally {
    for (const node of Object.values(nodes)) await node.stop();
  }
}

/** Checks that objects keep their contents and their resourceVersion across a move. */
function objectChecks(node: Machine): Actions {
  const objects = (): Promise<string> =>
    node.mustRun(`kubectl get ${KINDS} -A -o yaml --show-managed-fields`);
  let before = '';
  return {
    remember: async () => (before = await objects()),
    async unchanged() {
      assert.ok(before.length > 1_000, 'no objects were found');
      assert.equal(await objects(), before);
    },
  };
}

/** Runs a command that must renew the certificates of a node's replica, which must then present them. */
function certificateChecks(nodes: Nodes): Actions {
  const PORTS = { server: 2379, peer: 2380 };
  const stored = (name: string): string =>
    `openssl x509 -noout -serial -in /etc/kubernetes/pki/etcd/${name}.crt`;
  const before = new Map<string, string>();
  return {
    async certificates(at) {
      for (const name of Object.keys(PORTS))
        before.set(`${at} ${name}`, await nodes[at as keyof Nodes].mustRun(stored(name)));
    },
    async renewed(at) {
      const node = nodes[at as keyof Nodes];
      for (const [name, port] of Object.entries(PORTS)) {
        const old = before.get(`${at} ${name}`);
        assert.ok(
          old !== undefined && old !== (await node.mustRun(stored(name))),
          `${name}.crt is the old one`,
        );
        const presented = `openssl s_client -connect ${at}:${port} 2>/dev/null | openssl x509 -noout -serial`;
        await untilSucceeds(node, `[ "$(${presented})" = "$(${stored(name)})" ]`);
      }
    },
  };
}

/** The guide to moving from etcd. kubeadm writes the pods, whose commands run as plain processes. */
export const runWithoutKubelet = (show: boolean): Promise<string> =>
  onTwoNodes(async (nodes) => {
    const node = nodes['node-1'];
    for (const phase of ['certs all', 'kubeconfig all', 'etcd local', 'control-plane apiserver'])
      await node.mustRun(`kubeadm init phase ${phase} --config ${INIT_CONFIG}`);
    await node.mustRun(`'${process.execPath}' '${join(import.meta.dirname, 'run-static-pods.ts')}' &`);
    await untilSucceeds(node, 'kubectl --kubeconfig /etc/kubernetes/super-admin.conf get --raw /readyz');
    await node.mustRun(`kubeadm init phase upload-config all --config ${INIT_CONFIG}`);
    const actions = { ...objectChecks(node), ...certificateChecks(nodes), kubelets: async () => {} };
    return await runGuide({ name: 'moving-from-etcd', machines: nodes, actions, show });
  });

/** Freezes one of the two voters. The other node must take no write until it is back, and then both must agree. */
async function freeze(from: Machine, to: Machine): Promise<void> {
  const kubectl = (node: Machine): string =>
    `kubectl --server https://${node.name}:6443 --request-timeout 5s`;
  const object = `configmap without-${from.name}`;
  const pid = /pid=(\d+)/.exec(await from.mustRun("ss -Hltnp 'sport = :2380'"))![1];
  await from.mustRun(`kill -STOP ${pid}`);
  const alone = await to.run(`${kubectl(to)} create ${object}`, WITHIN_S);
  await from.mustRun(`kill -CONT ${pid}`);
  assert.notEqual(alone.code, 0, 'a write has succeeded without a quorum');
  await untilSucceeds(to, `${kubectl(to)} create ${object} || ${kubectl(to)} get ${object}`);
  await untilSucceeds(from, `${kubectl(from)} get ${object}`);
  const shownAt = (node: Machine): Promise<string> => node.mustRun(`${kubectl(node)} get ${object} -o yaml`);
  assert.equal(await shownAt(from), await shownAt(to));
}

/** The controllers create service accounts and fill in roles, which the move must find complete. */
function untilControllersRest(node: Machine): Promise<unknown> {
  const kubectl = 'kubectl --kubeconfig /etc/kubernetes/admin.conf';
  const objects = `$(${kubectl} get ${KINDS} -A -o yaml)`;
  return untilSucceeds(
    node,
    `${kubectl} get sa default && seen=${objects} && sleep 10 && [ "$seen" = "${objects}" ]`,
  );
}

/** Both guides, on a cluster that `kubeadm init` has created with etcd. */
export async function runWithKubelets(show: boolean): Promise<string> {
  const images = kubeadmImages();
  const cgroupOf = (name: string): string => `/edgestore-kubeadm-${process.pid}-${name}`;
  try {
    return await onTwoNodes(async (nodes, folder) => {
      const { 'node-1': first, 'node-2': second } = nodes;
      await Promise.all(
        [first, second].map((node) => {
          makeCgroups(cgroupOf(node.name));
          return prepareKubelet(node, folder, cgroupOf(node.name), images);
        }),
      );
      await first.mustRun(`kubeadm init --config ${INIT_CONFIG}`);
      await untilControllersRest(first);
      let count = 0;
      const actions: Actions = {
        ...objectChecks(first),
        ...certificateChecks(nodes),
        kubelets: async (name) => (count += await runGuide({ name, machines: nodes, actions, show })),
        line: async () => second.mustRun(`JOIN='${(await first.mustRun('echo $JOIN')).trim()}'`),
        freeze: (from, to) => freeze(nodes[from as keyof Nodes], nodes[to as keyof Nodes]),
        // kubeadm would otherwise run a Job before an upgrade, which needs a pod network.
        cordon: () =>
          first.mustRun(
            'kubectl cordon -l kubernetes.io/os && kubectl wait node --all --for condition=Ready',
          ),
      };
      return (await runGuide({ name: 'moving-from-etcd', machines: nodes, actions, show })) + count;
    });
  } finally {
    for (const name of ['node-1', 'node-2']) await removeCgroups(cgroupOf(name));
  }
}
