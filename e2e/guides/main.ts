/**
 * Runs the guides in docs/guides.
 *
 *   node e2e/guides/main.ts [--only NAME[,NAME]] [--show]
 *
 * Without --only it runs those that need no kubelet. Each machine of a guide is a set of
 * namespaces on this one. --show prints the output of all commands.
 */
import { parseArgs } from 'node:util';
import { makeCgroups, removeCgroups } from '../../hack/cluster/cgroups.ts';
import { cellNode, kwokCellConfig } from '../kubernetes/kwok.ts';
import { step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { runGettingStarted } from './getting-started.ts';
import { runGuide } from './guide.ts';
import { runWithKubelets, runWithoutKubelet } from './kubeadm.ts';
import { nodeImages, startNode } from './node.ts';
import { Machine, connect } from './machine.ts';
import { carryLine, podCommand, siteLogs, startSite } from './site.ts';
import { runSitePods } from './site-pods.ts';
import { verifyUnits } from './units.ts';

const { values } = parseArgs({
  options: { only: { type: 'string' }, show: { type: 'boolean', default: false } },
});
const chosen = values.only?.split(',');
const wanted = (name: string): boolean => chosen === undefined || chosen.includes(name);

/** Runs a guide with two sites. The action `cut` takes the link between them down without a reset. */
async function twoSites(
  name: string,
  [a, addressesA]: readonly [string, readonly string[]],
  [b, addressesB]: readonly [string, readonly string[]],
): Promise<void> {
  await step(`docs/guides/${name}.md`, async () => {
    await using dir = TempDir.create(`guide-${name}`);
    const one = await Machine.create(a, dir.path);
    const other = await Machine.create(b, dir.path);
    const machines = { [a]: one, [b]: other };
    try {
      await connect(one, addressesA, other, addressesB);
      const count = await runGuide({
        name,
        machines,
        show: values.show,
        actions: {
          cut: () => one.mustRun('ip link set eth0 down'),
          heal: () => one.mustRun('ip link set eth0 up'),
          start: (at) => startSite(machines[at]!),
          units: (at) => verifyUnits(machines[at]!),
          line: (from, to) => carryLine(machines[from]!, machines[to]!),
          // The guide asks for real nodes. KWOK simulates them here.
          nodes: () => Promise.all([one, other].map((machine) => simulateNodes(machine, 2))),
          carry: (path, from, to) => machines[from ?? '']!.carry(path ?? '', machines[to ?? '']!),
        },
      });
      return `${count} blocks`;
    } catch (error) {
      for (const machine of [one, other]) console.log(await siteLogs(machine).catch(String));
      throw error;
    } finally {
      await one.stop();
      await other.stop();
    }
  });
}

/** Creates `count` nodes, and starts KWOK, which simulates all nodes of the cell. */
async function simulateNodes(machine: Machine, count: number): Promise<void> {
  await machine.write('/etc/kwok.yaml', kwokCellConfig(machine.name, 40));
  for (let i = 0; i < count; i++) {
    const node = cellNode(machine.name, i);
    await machine.write(`/tmp/node-${machine.name}-${i}.json`, JSON.stringify(node));
    await machine.mustRun(`kubectl create -f /tmp/node-${machine.name}-${i}.json`);
  }
  await machine.mustRun(
    'kwok --kubeconfig /etc/kubernetes/admin.conf --config /etc/kwok.yaml >/var/log/kwok.log 2>&1 &',
  );
}

/** The name that the guide uses. The image contains the program that e2e/tools has built. */
const APISERVER = 'registry.k8s.io/kube-apiserver:v1.36.3';

/** Runs the container of a static pod on a node without a kubelet. */
async function runPod(machine: Machine, file: string): Promise<void> {
  await machine.mustRun(`${await podCommand(machine, file)} >/var/log/pod.log 2>&1 &`);
}

/** Two nodes, of which the first has a kubelet. */
async function staticPods(): Promise<void> {
  await step('docs/guides/static-pods.md', async () => {
    await using dir = TempDir.create('guide-pods');
    const machines = {
      'node-1': await Machine.create('node-1', dir.path),
      'node-2': await Machine.create('node-2', dir.path),
    };
    const cgroup = `/edgestore-guide-${process.pid}`;
    const machineOf = (name = ''): Machine => machines[name as keyof typeof machines];
    try {
      await connect(machines['node-1'], ['192.0.2.31'], machines['node-2'], ['192.0.2.32']);
      makeCgroups(cgroup);
      const count = await runGuide({
        name: 'static-pods',
        show: values.show,
        machines,
        actions: {
          kubelet: (name, address) =>
            startNode(machineOf(name), dir.path, cgroup, address ?? '', nodeImages(APISERVER)),
          pod: (name, file) => runPod(machineOf(name), file ?? ''),
          carry: (path, from, to) => machineOf(from).carry(path ?? '', machineOf(to)),
        },
      });
      return `${count} blocks`;
    } finally {
      for (const machine of Object.values(machines)) await machine.stop();
      await removeCgroups(cgroup);
    }
  });
}

const addresses = (...last: number[]): string[] => last.map((n) => `192.0.2.${n}`);

if (wanted('getting-started')) await step('docs/getting-started.md', () => runGettingStarted(values.show));
if (wanted('federation'))
  await twoSites('federation', ['north', addresses(11, 12, 13)], ['south', addresses(21, 22, 23)]);
if (wanted('cells')) await twoSites('cells', ['a', addresses(1)], ['b', addresses(2)]);
if (wanted('fleet')) await twoSites('fleet', ['hub', addresses(1)], ['berlin', addresses(2)]);
if (wanted('moving-from-etcd'))
  await step('docs/guides/moving-from-etcd.md', () => runWithoutKubelet(values.show));
if (chosen?.includes('kubeadm') === true)
  await step('docs/guides/kubeadm.md', () => runWithKubelets(values.show));
if (chosen?.includes('static-pods') === true) await staticPods();
if (chosen?.includes('site-pods') === true) await runSitePods();
process.exit();
