/**
 * Stands in for a kubelet on a machine of a guide: runs the command of each static pod as a plain process,
 * and stops it when its file changes or is gone. In EdgeStore's image for kubeadm, `etcd` is `edgestore`.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { openSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { load } from 'js-yaml';
import { MANIFESTS } from '../../datastore/cli/site/layouts.ts';
import { EDGESTORE_VERSION } from '../../datastore/config/version.ts';
import { kubeadmName } from '../../hack/image/kubeadm.ts';

/** By the name of the pod's file. */
const running = new Map<string, { readonly text: string; readonly child: ChildProcess }>();

function read(file: string): string {
  try {
    return readFileSync(join(MANIFESTS, file), 'utf8');
  } catch {
    return '';
  }
}

function start(file: string, text: string): void {
  const pod = load(text) as { spec: { containers: [{ image: string; command: [string, ...string[]] }] } };
  const { image, command } = pod.spec.containers[0];
  const [program, ...args] = command;
  const log = openSync(`/var/log/${file}.log`, 'a');
  const child = spawn(image === kubeadmName(EDGESTORE_VERSION) ? 'edgestore' : program, args, {
    stdio: ['ignore', log, log],
  });
  running.set(file, { text, child });
  child.once('exit', () => running.delete(file));
}

for (;;) {
  for (const [file, { text, child }] of running) if (read(file) !== text && !child.killed) child.kill();
  for (const file of readdirSync(MANIFESTS)) {
    const text = read(file);
    if (text !== '' && !running.has(file)) start(file, text);
  }
  await sleep(200);
}
