/**
 * The directory with the programs for the suite: `etcd`, which may be EdgeStore, and the real `etcdctl` and
 * `etcdutl`.
 */
import { chmodSync, existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { etcdLauncher } from '../../support/etcd.ts';
import { edgestoreLauncher } from '../../support/edgestore.ts';
import type { Launcher } from '../../support/member.ts';
import type { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';

/** `quorum` and `group` are EdgeStore with each cluster as a quorum group, or as a merging group. */
export const TARGETS = ['edgestore', 'quorum', 'group', 'etcd'] as const;
export type TargetName = (typeof TARGETS)[number];

/** A tested program, with a wrapper so that the suite can start it as `etcd`. */
export interface SuiteTarget {
  readonly name: TargetName;
  readonly binDir: string;
  /** Kills the servers that a crashed test binary has left, by their PIDs. */
  killLeftovers(): void;
}

function quote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

/**
 * What a user of EdgeStore does where a test only starts `etcd`; docs/etcd-suite.md says so. etcd's proxies
 * are the real ones, in front of EdgeStore. A directory that `etcdutl snapshot restore` has made is converted
 * with the command that EdgeStore names when it refuses the directory, at the revision that etcdutl has set.
 * A proxy that is to discover other members needs the flag for that.
 */
function stepsOfAUser({ command, args }: Launcher): string {
  const edgestore = [command, ...args.filter((arg) => arg !== 'serve')].map(quote).join(' ');
  return `case "$1" in grpc-proxy | gateway) exec ${quote(tool('etcd'))} "$@" ;; esac
case "$*" in *--name=TestGrpcProxyAutoSync*) set -- "$@" --client-discovery=all ;; esac
for arg; do case "$arg" in --data-dir=*) dir="\${arg#*=}" ;; esac; done
if [ -f "$dir/member/snap/db" ]; then
  mv "$dir" "$dir.etcd"
  ${edgestore} snapshot restore "$dir.etcd/member/snap/db" --skip-hash-check --bump-revision 0 \\
    --data-dir "$dir" || exit
fi
`;
}

/** Tests of one member expect revisions to count by 1, so it gets a merging group only where others join later. */
const GROUP_STEP = `for arg; do case "$arg" in --initial-cluster=*,* | [!-]*=*://*,*) export EDGESTORE_GROUP=main ;; esac; done
case "$*" in *--name=TestAuthCluster* | *--name=TestRuntimeReconfig*) export EDGESTORE_GROUP=main ;; esac
`;

const QUORUM_STEP = 'export EDGESTORE_GROUP=main EDGESTORE_WITHOUT_QUORUM=stop\n';

/** Writes the wrapper. With `exec`, the PID is the one that the suite knows. */
export function makeTarget(name: TargetName, dir: TempDir): SuiteTarget {
  const launcher: Launcher = name === 'etcd' ? etcdLauncher() : edgestoreLauncher();
  const binDir = dir.mkdir(`bin-${name}`);
  const pidFile = `${binDir}/pids`;
  const command = [launcher.command, ...launcher.args].map(quote).join(' ');
  const steps =
    name === 'etcd'
      ? ''
      : stepsOfAUser(launcher) + { edgestore: '', quorum: QUORUM_STEP, group: GROUP_STEP }[name];
  writeFileSync(`${binDir}/etcd`, `#!/bin/sh\necho $$ >>${quote(pidFile)}\n${steps}exec ${command} "$@"\n`);
  chmodSync(`${binDir}/etcd`, 0o755);
  for (const binary of ['etcdctl', 'etcdutl']) symlinkSync(tool(binary), `${binDir}/${binary}`);
  const target = {
    name,
    binDir,
    killLeftovers: (): void =>
      killLeftovers(pidFile, [launcher.args[0] ?? launcher.command, 'edgestore serve', tool('etcd')]),
  };
  // After an interruption, remaining servers would occupy the ports of the next run.
  process.on('exit', target.killLeftovers);
  return target;
}

function killLeftovers(pidFile: string, markers: readonly string[]): void {
  if (!existsSync(pidFile)) return;
  for (const pid of readFileSync(pidFile, 'utf8')
    .split('\n')
    .filter((line) => line !== '')) {
    try {
      // The PID may belong to another program by now.
      const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8');
      if (markers.some((marker) => command.includes(marker))) process.kill(Number(pid), 'SIGKILL');
    } catch {
      // The process has ended.
    }
  }
  writeFileSync(pidFile, '');
}
