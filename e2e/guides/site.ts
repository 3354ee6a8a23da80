/** Actions for the guides that use `edgestore site`. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { load } from 'js-yaml';
import { MANIFESTS, TARGET, UNITS } from '../../datastore/cli/site/layouts.ts';
import { until } from '../support/until.ts';
import { BACKGROUND_OUTPUT } from './blocks.ts';
import type { Machine } from './machine.ts';

/** Enough for Kubernetes to move a pod off a dead node. */
const WITHIN_S = 240;

/** Repeats a command until its output matches. @returns the output */
export const untilPrints = (machine: Machine, command: string, expected: RegExp): Promise<string> =>
  until(
    `${machine.name}: "${command}" prints ${String(expected)}`,
    WITHIN_S,
    async () => {
      const { text } = await machine.run(command, WITHIN_S);
      assert.ok(expected.test(text), text);
      return text;
    },
    2_000,
  );

/**
 * Does what systemd and the kubelet would do with the files of a site: runs the commands of its units and
 * static pods, and restarts them when they exit. Those that are running already are left alone.
 */
export async function startSite(machine: Machine): Promise<void> {
  const keepRunning = (name: string, command: string): Promise<string> =>
    machine.mustRun(
      `if mkdir /run/${name}; then (set -f; while :; do ${command}; sleep 1; done) ` +
        `>>/var/log/${name}.log 2>&1 & fi`,
    );
  const target = await machine.mustRun(`cat ${UNITS}/${TARGET}`);
  for (const [, name = ''] of target.matchAll(/^Wants=(.*\.service)$/gm)) {
    const unit = (await machine.mustRun(`cat ${UNITS}/${name}`)).replaceAll('\\\n', '');
    const command = /^ExecStart=(.*)$/m.exec(unit)![1]!;
    await (unit.includes('Restart=always') ? keepRunning(name, command) : machine.mustRun(command));
  }
  const manifests = await machine.mustRun(`ls ${MANIFESTS} 2>/dev/null || true`);
  for (const name of manifests.match(/\S+/g) ?? [])
    await keepRunning(name, await podCommand(machine, `${MANIFESTS}/${name}`));
}

/** The command of a static pod's container, for a shell. */
export async function podCommand(machine: Machine, file: string): Promise<string> {
  const pod = load(await machine.mustRun(`cat '${file}'`)) as {
    spec: { containers: { command?: string[]; args?: string[] }[] };
  };
  const { command = [], args = [] } = pod.spec.containers[0]!;
  return [...command, ...args].map((word) => `'${word}'`).join(' ');
}

/** Sets $TOKEN to the join token that the other machine has printed. */
export async function carryLine(from: Machine, to: Machine): Promise<void> {
  const printed = await from.mustRun(`cat ${BACKGROUND_OUTPUT}`);
  await to.mustRun(`TOKEN=${/site join (\S+)/.exec(printed)![1]}`);
}

/** Joins and starts `guest`. @param command `init` with its flags, or `invite` */
export async function joinSite(host: Machine, command: string, guest: Machine): Promise<void> {
  await host.mustRun(`: >${BACKGROUND_OUTPUT}; edgestore site ${command} >${BACKGROUND_OUTPUT} 2>&1 &`);
  if (command !== 'invite') {
    await untilPrints(host, `cat ${BACKGROUND_OUTPUT}`, /To start the site/);
    await startSite(host);
  }
  await untilPrints(host, `cat ${BACKGROUND_OUTPUT}`, /site join /);
  await carryLine(host, guest);
  // A machine that has just died counts as connected for some seconds, and cannot be replaced yet.
  await untilPrints(guest, 'edgestore site join $TOKEN', /shows when the site is ready/);
  await startSite(guest);
}

/**
 * Creates ConfigMaps until the process $writer ends, and appends the name and time of those that were
 * acknowledged to a file. Returns after the first `count` of them.
 */
export async function startWriter(
  machine: Machine,
  file: string,
  pauseSeconds: number,
  count: number,
): Promise<void> {
  await machine.mustRun(`
pki=/etc/kubernetes/pki; : >${file}
for i in $(seq 5000); do
  curl -sf -o /dev/null --cacert $pki/ca.crt --cert $pki/admin.pem -H 'Content-Type: application/json' \\
    -d '{"metadata":{"name":"${machine.name}-'$i'"}}' \\
    https://127.0.0.1:6443/api/v1/namespaces/kube-public/configmaps &&
    echo configmap/${machine.name}-$i $EPOCHSECONDS >>${file}
  sleep ${pauseSeconds}
done &
writer=$!
until [ $(wc -l <${file}) -ge ${count} ]; do sleep 0.2; done`);
}

/** Checks that the machine has all writes in the file of a writer. @returns their number */
export async function expectWrites(machine: Machine, file: string): Promise<number> {
  const acknowledged = readFileSync(file, 'utf8').match(/^\S+/gm) ?? [];
  const listed = await machine.mustRun('kubectl get configmaps -n kube-public -o name');
  const lost = acknowledged.filter((write) => !listed.includes(`${write}\n`));
  assert.equal(lost.length, 0, `${machine.name} lacks acknowledged writes: ${lost.join(', ')}`);
  return acknowledged.length;
}

/** The last lines of each program's log. */
export async function siteLogs(machine: Machine): Promise<string> {
  const { text } = await machine.run('tail -n 8 /var/log/{edgestore,kube}*.log | cut -c 1-300', 60);
  return `${machine.name}:\n${text}`;
}
