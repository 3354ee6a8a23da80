/** Runs the static pods that `edgestore site` writes, on two machines with a real kubelet each. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { makeCgroups, removeCgroups } from '../../hack/cluster/cgroups.ts';
import { defaultName, versionOf } from '../../hack/image/main.ts';
import { PAUSE_IMAGE } from '../../hack/cluster/node.ts';
import { LAST_RELEASE, buildRelease, isShallowClone } from '../operator/release/last-release.ts';
import { ROOT } from '../support/edgestore.ts';
import { skip, step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { BACKGROUND_OUTPUT } from './blocks.ts';
import { Machine, connect } from './machine.ts';
import { kubernetesImage, nodeImages, startNode } from './node.ts';
import { carryLine, expectWrites, startWriter, untilPrints } from './site.ts';

const WITHIN_S = 120;
/** The exit code also covers the StatefulSet controller, which the verdict does not. */
const STATUS = 'edgestore site status; echo "exit $?"';
const SAFE = /Any one machine may die now.*exit 0/s;
const REPLICA = "pgrep -af 'edgestore serve'";
const imageOf = (program: string): string => `registry.k8s.io/${program}:v1.36.3`;

/** A pod at b. It needs all programs of the control plane, but no network plugin. */
const STATEFUL_SET = {
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name: 'db' },
  spec: {
    selector: { matchLabels: { app: 'db' } },
    template: {
      metadata: { labels: { app: 'db' } },
      spec: {
        hostNetwork: true,
        nodeSelector: { 'kubernetes.io/hostname': 'b' },
        tolerations: [{ operator: 'Exists' }],
        containers: [{ name: 'db', image: PAUSE_IMAGE, command: ['/bin/sleep', '1d'] }],
      },
    },
  },
};

const untilReady = (machine: Machine, pod: string): Promise<string> =>
  untilPrints(machine, `kubectl get pod -n kube-system ${pod}`, / 1\/1 +Running /);

async function init(a: Machine): Promise<void> {
  await a.mustRun(`edgestore site init --name a --layout static-pods >${BACKGROUND_OUTPUT} 2>&1 &`);
  await untilPrints(a, `cat ${BACKGROUND_OUTPUT}`, /site join /);
  await a.mustRun('. /etc/edgestore/env');
}

async function join(a: Machine, b: Machine): Promise<void> {
  await carryLine(a, b);
  const { code, text } = await b.run('edgestore site join $TOKEN --name b && . /etc/edgestore/env', WITHIN_S);
  assert.equal(code, 0, text);
  for (const machine of [b, a]) await untilPrints(machine, STATUS, SAFE);
}

/** Starts a pod at b. @returns a function that fails if its container has been restarted since */
async function startWorkload(a: Machine, b: Machine): Promise<() => Promise<void>> {
  await a.mustRun(`echo '${JSON.stringify(STATEFUL_SET)}' | kubectl create -f -`);
  await untilPrints(a, 'kubectl get statefulset db', / 1\/1 /);
  const pid = (): Promise<string> => b.mustRun("pgrep -f '^/bin/sleep 1d'");
  const before = await pid();
  return async () => assert.equal(await pid(), before, 'the container of the workload has been restarted');
}

/** Writes at `machine` during `work`. @returns the longest time without an acknowledged write, in seconds */
async function whileWriting(machine: Machine, file: string, work: () => Promise<void>): Promise<number> {
  const times = (): number[] =>
    [...readFileSync(file, 'utf8').matchAll(/ (\d+)\n/g)].map(([, seconds]) => Number(seconds));
  await startWriter(machine, file, 0.5, 2);
  await work();
  const count = times().length;
  await until(`${machine.name} accepts writes again`, WITHIN_S, async () => times().length > count);
  await machine.mustRun('kill $writer');
  return Math.max(...times().map((time, i, all) => time - (all[i - 1] ?? time)));
}

const haveWrites = (machines: readonly Machine[], file: string): Promise<boolean> =>
  until('both machines have the acknowledged writes', WITHIN_S, async () => {
    for (const machine of machines) await expectWrites(machine, file);
    return true;
  });

/** @returns the longest time without an acknowledged write, in seconds */
async function changeImage(site: Machine, other: Machine, writes: string): Promise<number> {
  const image = defaultName(versionOf(ROOT));
  const pod = `kubectl get pod -n kube-system edgestore-${site.name} -o jsonpath={.metadata.uid}`;
  const podBefore = await site.mustRun(pod);
  const pid = parseInt(await site.mustRun(REPLICA), 10);
  const pause = await whileWriting(site, writes, async () => {
    await site.mustRun(
      `ctr -n k8s.io image tag ${image} ${image}-next && edgestore site apply --image ${image}-next`,
    );
    await untilPrints(site, REPLICA, new RegExp(`^(?!${pid} )\\d+ `));
    await untilPrints(site, STATUS, SAFE);
  });
  assert.equal(await site.mustRun(pod), podBefore, `the pod was replaced: no write for ${pause} s`);
  await haveWrites([site, other], writes);
  return pause;
}

async function initAndJoin(a: Machine, b: Machine, dir: TempDir): Promise<string> {
  await init(a);
  for (const pod of ['edgestore', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'])
    await untilReady(a, `${pod}-a`);
  const before = await untilPrints(a, REPLICA, /--initial-cluster-state=new/);
  const writes = dir.join('acknowledged');
  const pause = await whileWriting(a, writes, () => join(a, b));
  assert.equal(await a.mustRun(REPLICA), before, `the replica of a was restarted: no write for ${pause} s`);
  await haveWrites([a, b], writes);
  for (const { name } of [a, b]) {
    await untilReady(b, `edgestore-${name}`);
    await untilPrints(b, `kubectl logs -n kube-system edgestore-${name}`, /serving client traffic/);
  }
  // After a crash it must have the new flags: the old ones would create a new cluster on an empty disk.
  await a.mustRun(`kill -9 ${parseInt(before, 10)}`);
  await untilPrints(a, REPLICA, /--initial-cluster-state=existing/);
  await untilPrints(a, STATUS, SAFE);
  const imagePause = await changeImage(b, a, dir.join('acknowledged-image'));
  await startWorkload(a, b);

  await a.mustRun('edgestore site apply --statefulsets off');
  await b.mustRun('edgestore site apply --statefulsets on');
  await untilPrints(a, "pgrep -cf -- '--controllers=statefulset-controller'", /^0\n/);
  await a.mustRun('kubectl scale statefulset db --replicas 2');
  await untilPrints(a, 'kubectl get statefulset db', / 2\/2 /);
  await untilPrints(a, STATUS, SAFE);
  return `no write for at most ${pause} s at a during the join, ${imagePause} s at b for a new image`;
}

/** The procedure of docs/operations/upgrades.md. */
async function upgrade(a: Machine, b: Machine, dir: TempDir, release: string): Promise<string> {
  for (const machine of [a, b])
    await machine.mustRun(`edgestore() { '${process.execPath}' '${release}/datastore/main.ts' "$@"; }`);
  await init(a);
  // With 0.3.0, the kubelet replaces the only replica while b asks it for the data, so this join is slow.
  await join(a, b);
  const keptRunning = await startWorkload(a, b);
  const hasVersion = (machine: Machine, version: string): Promise<string> =>
    untilPrints(
      machine,
      'curl -s --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT https://127.0.0.1:2379/version',
      new RegExp(`"${version}"`),
    );
  const pauses: number[] = [];
  for (const machine of [a, b]) {
    await hasVersion(machine, versionOf(release));
    const writes = dir.join(`acknowledged-${machine.name}`);
    const pause = await whileWriting(machine, writes, async () => {
      await machine.mustRun(
        `unset -f edgestore; edgestore site apply --image ${defaultName(versionOf(ROOT))}`,
      );
      await hasVersion(machine, versionOf(ROOT));
      const status = await untilPrints(machine, 'edgestore site status', /^a .* yes\s+^b .* yes *$/m);
      assert.doesNotMatch(status, /^Alarm: (?!MERGE-TABLES)/m);
    });
    pauses.push(pause);
    await haveWrites([a, b], writes);
  }
  for (const machine of [a, b]) await untilPrints(machine, STATUS, SAFE);
  await keptRunning();
  return `from ${versionOf(release)}; the sites accepted no write for ${pauses.join(' and ')} s`;
}

async function onTwoNodes(
  images: readonly Buffer[],
  work: (a: Machine, b: Machine, dir: TempDir) => Promise<string>,
): Promise<string> {
  await using dir = TempDir.create('site-pods');
  const machines = [await Machine.create('a', dir.path), await Machine.create('b', dir.path)] as const;
  const cgroupOf = ({ name }: Machine): string => `/edgestore-site-${process.pid}-${name}`;
  try {
    await connect(machines[0], ['192.0.2.1'], machines[1], ['192.0.2.2']);
    await Promise.all(
      machines.map((machine, i) => {
        makeCgroups(cgroupOf(machine));
        return startNode(machine, dir.path, cgroupOf(machine), `192.0.2.${i + 1}`, images);
      }),
    );
    return await work(...machines, dir);
  } catch (error) {
    const logs = 'tail -n 12 /var/log/kubelet.log /var/log/pods/*/*/*.log | cut -c 1-400';
    for (const machine of machines) console.log(await machine.mustRun(logs).catch(String));
    throw error;
  } finally {
    for (const machine of machines) await machine.stop();
    for (const machine of machines) await removeCgroups(cgroupOf(machine));
  }
}

export async function runSitePods(): Promise<void> {
  const images = [
    ...nodeImages(imageOf('kube-apiserver')),
    ...['kube-controller-manager', 'kube-scheduler'].map((name) => kubernetesImage(name, imageOf(name))),
  ];
  await step('kubelets run the pods of two sites, and the first goes on while the second joins', () =>
    onTwoNodes(images, initAndJoin),
  );
  const name = 'two sites with static pods are upgraded from the last release, and no write is lost';
  if (await isShallowClone()) return skip(name, 'a shallow clone does not have the last release');
  await step(name, async () => {
    await using release = TempDir.create('last-release');
    const image = readFileSync(await buildRelease(LAST_RELEASE, release.path));
    return await onTwoNodes([...images, image], (a, b, dir) => upgrade(a, b, dir, release.path));
  });
}
