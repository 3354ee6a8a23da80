/** Runs the guide to two machines. They have disks of their own, so that their power can be cut. */
import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { sh } from '../../hack/cluster/shell.ts';
import { until } from '../support/until.ts';
import { runGuide } from './guide.ts';
import { Machine, connect } from './machine.ts';
import { carryLine, expectWrites, siteLogs, startSite, startWriter } from './site.ts';

const WRITES_BEFORE_CUT = 50;
/** Written just before the power is cut, and never flushed. */
const UNFLUSHED = '/var/lib/unflushed';
const WORKLOADS =
  'kubectl get nodes,pods -o custom-columns=NAME:.metadata.name,UID:.metadata.uid,NODE:.spec.nodeName';

/**
 * @param simulateNodes creates `count` nodes, and starts what stands for the kubelets of a machine
 * @returns a summary
 */
export async function runTwoMachines(
  folder: string,
  show: boolean,
  simulateNodes: (machine: Machine, count: number) => Promise<void>,
): Promise<string> {
  const machines: Record<string, Machine> = {};
  const disks = new Map<string, string>();
  const acknowledgedFile = join(folder, 'acknowledged');
  let writes = 0;
  let workloads = '';
  const plugIn = (): Promise<void> => connect(machines['a']!, ['192.0.2.1'], machines['b']!, ['192.0.2.2']);
  const unplug = (name: string): Promise<string> => machines[name]!.mustRun('ip link delete eth0 || true');

  /** Turns on a machine without a network. It gets a copy of its old disk, which may still be mounted. */
  async function turnOn(name: string, oldDisk?: string): Promise<Machine> {
    const own = mkdtempSync(join(folder, 'boot-'));
    const disk = join(own, 'disk');
    if (oldDisk === undefined) sh('mkfs.ext4', '-q', disk, '2G');
    else sh('cp', '--sparse=always', oldDisk, disk);
    disks.set(name, disk);
    return (machines[name] = await Machine.create(name, own, 'own', disk));
  }

  const actions: Record<string, (name: string, other: string) => Promise<unknown>> = {
    start: (name) => startSite(machines[name]!),
    line: (from, to) => carryLine(machines[from]!, machines[to]!),
    nodes: (name) => simulateNodes(machines[name]!, 1),
    kubelets: async (name) => {
      const holder = (): Promise<string> =>
        machines[name]!.mustRun(
          `kubectl get lease -n kube-node-lease node-${name}-0 -o jsonpath={.spec.holderIdentity}`,
        );
      const before = await holder();
      await simulateNodes(machines[name]!, 0);
      // Unlike a kubelet, KWOK waits until the old lease has ended, and skips changes of pods meanwhile.
      await until('KWOK has taken over the node', 120, async () => (await holder()) !== before, 2_000);
    },
    'note-pods': async (name) => (workloads = await machines[name]!.mustRun(WORKLOADS)),
    'same-pods': async (name) => {
      const found = await machines[name]!.mustRun(WORKLOADS);
      assert.equal(found, workloads, `${name} has other nodes or pods:\n${found}instead of:\n${workloads}`);
    },
    unplug,
    'plug-in': plugIn,
    write: (name) => startWriter(machines[name]!, acknowledgedFile, 0, WRITES_BEFORE_CUT),
    'power-cut': async (name) => {
      await unplug(name);
      await machines[name]!.mustRun(`echo data >${UNFLUSHED}`);
      await machines[name]!.cutPower();
    },
    reboot: async (name) => {
      const machine = await turnOn(name, disks.get(name));
      const { code } = await machine.run(`grep data ${UNFLUSHED}`, 60);
      assert.notEqual(code, 0, 'data that was not flushed has survived the power cut');
      await startSite(machine);
    },
    'new-machine': (name) => turnOn(name).then(plugIn),
    'has-writes': async (name) => (writes = await expectWrites(machines[name]!, acknowledgedFile)),
  };
  try {
    await turnOn('a');
    await turnOn('b');
    await plugIn();
    const count = await runGuide({ name: 'two-machines', machines, actions, show });
    return `${count} blocks; all ${writes} writes before the power cut were kept`;
  } catch (error) {
    for (const machine of Object.values(machines)) console.log(await siteLogs(machine).catch(String));
    throw error;
  } finally {
    for (const machine of Object.values(machines)) await machine.stop();
  }
}
