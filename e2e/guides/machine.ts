/**
 * A machine for the commands of a guide: network, mount and process namespaces, with a private /etc, /var/lib
 * and /var/log, and a shell that keeps its state between commands. When the shell ends, the kernel ends all
 * its processes. Needs root.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { sh } from '../../hack/cluster/shell.ts';
import { ROOT } from '../support/edgestore.ts';
import { hasTool, tool } from '../tools/tools.ts';

export interface Printed {
  readonly code: number;
  readonly text: string;
}

/** The programs in $PATH, besides those of the system and `edgestore`. */
const PROGRAMS = [
  'etcd',
  'etcdctl',
  'etcdutl',
  'kubeadm',
  'kubectl',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kubelet',
  'kwok',
];

/** Runs before the first command. It mounts private directories over those of the host. */
const SETUP = (name: string, folder: string, disk?: string): string => `
mount --make-rprivate /
mount ${disk === undefined ? '-t tmpfs tmpfs' : `-o loop '${disk}'`} '${folder}' || exit 1
for at in /etc /var/lib /var/log /opt; do
  name=$(echo $at | tr / _); mkdir -p '${folder}'/$name/upper '${folder}'/$name/work
  own='${folder}'/$name
  mount -t overlay overlay -o lowerdir=$at,upperdir=$own/upper,workdir=$own/work $at || exit 1
done
mount -t tmpfs -o mode=755 tmpfs /run
mount --make-rshared /
ip link set lo up; hostname '${name}'
mkdir -p '${folder}/home'; export HOME='${folder}/home'; cd "$HOME"; unset KUBECONFIG
`;

export class Machine {
  readonly name: string;
  /** The process that owns the namespaces. */
  readonly pid: number;
  private readonly folder: string;
  private readonly shell: ChildProcess;
  private count = 0;

  private constructor(name: string, folder: string, shell: ChildProcess) {
    this.name = name;
    this.folder = folder;
    this.shell = shell;
    this.pid = shell.pid ?? 0;
  }

  /**
   * @param folder for scripts and their output
   * @param network `host` to use the network of this machine, for example to reach a cluster
   * @param disk an ext4 image for the private directories, which are otherwise in memory
   */
  static async create(
    name: string,
    folder: string,
    network: 'own' | 'host' = 'own',
    disk?: string,
  ): Promise<Machine> {
    const own = join(folder, name);
    mkdirSync(join(own, 'inside'), { recursive: true });
    mkdirSync(join(own, 'bin'));
    for (const [command, main] of [
      ['edgestore', 'datastore/main.ts'],
      ['kubectl-edgestore', 'operator/kubectl/main.ts'],
    ] as const) {
      writeFileSync(
        join(own, 'bin', command),
        `#!/bin/sh\nexec '${process.execPath}' '${ROOT}/${main}' "$@"\n`,
        { mode: 0o755 },
      );
    }
    for (const name of PROGRAMS) if (hasTool(name)) symlinkSync(tool(name), join(own, 'bin', name));
    const shell = spawn(
      'unshare',
      [
        ...(network === 'own' ? ['--net'] : []),
        '--mount',
        '--uts',
        '--pid',
        '--fork',
        '--kill-child',
        '--mount-proc',
        'bash',
        '--noprofile',
        '--norc',
      ],
      {
        stdio: ['pipe', 'ignore', 'inherit'],
        env: {
          PATH: `${own}/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
          LANG: 'C.UTF-8',
        },
      },
    );
    process.on('exit', () => shell.kill('SIGKILL'));
    const machine = new Machine(name, own, shell);
    const { code, text } = await machine.run(SETUP(name, join(own, 'inside'), disk), 30);
    if (code !== 0) throw new Error(`cannot set up ${name}: ${text}`);
    return machine;
  }

  /**
   * Runs a script in the shell. Background processes continue after it. Throws if the script takes too long
   * or ends the shell.
   */
  async run(script: string, timeoutSeconds: number): Promise<Printed> {
    const base = join(this.folder, `${String(++this.count).padStart(3, '0')}`);
    writeFileSync(`${base}.sh`, script);
    // The script runs in the shell itself, so that variables are kept. The exit code is written to a file
    // that is renamed when complete.
    this.shell.stdin?.write(
      `{ eval "$(cat '${base}.sh')"; } </dev/null >'${base}.out' 2>&1; ` +
        `echo $? >'${base}.part'; mv '${base}.part' '${base}.code'\n`,
    );
    const printed = (): string => (existsSync(`${base}.out`) ? readFileSync(`${base}.out`, 'utf8') : '');
    const deadline = Date.now() + timeoutSeconds * 1000;
    while (!existsSync(`${base}.code`)) {
      if (this.shell.exitCode !== null || this.shell.signalCode !== null)
        throw new Error(`${this.name}: the shell has ended\n${printed()}`);
      if (Date.now() > deadline)
        throw new Error(`${this.name}: still running after ${timeoutSeconds} s\n${printed()}`);
      await sleep(20);
    }
    return { code: Number(readFileSync(`${base}.code`, 'utf8')), text: printed() };
  }

  async write(path: string, text: string): Promise<void> {
    const from = join(this.folder, 'file');
    writeFileSync(from, text);
    await this.mustRun(`mkdir -p "$(dirname '${path}')" && cat '${from}' >'${path}'`);
  }

  /** Runs a command of the test itself, which must not fail. */
  async mustRun(script: string): Promise<string> {
    const { code, text } = await this.run(script, 240);
    if (code !== 0) throw new Error(`${this.name}: exit code ${code}: ${script}\n${text}`);
    return text;
  }

  /** Copies a file or directory to the same path on another machine. */
  async carry(path: string, to: Machine): Promise<void> {
    const archive = join(this.folder, 'carried.tar');
    await this.mustRun(`tar -C / -cf '${archive}' '${path.replace(/^\//, '')}'`);
    await to.mustRun(`tar -C / -xf '${archive}'`);
  }

  /** Ends all processes of a machine with a disk, which keeps only what was flushed. */
  async cutPower(): Promise<void> {
    const mount = join(this.folder, 'inside');
    // EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH. It must never reach a file system of the host.
    const shutdown =
      'open(my $f, "<", shift) or die $!; ioctl($f, 0x8004587d, my $how = pack("L", 2)) or die $!';
    await this.mustRun(`mountpoint -q '${mount}'`);
    // Programs cannot be started afterwards, so the shell only exits.
    const ended = once(this.shell, 'exit');
    this.shell.stdin?.write(`perl -e '${shutdown}' '${mount}'; exit\n`);
    const [code] = await ended;
    if (code !== 0) throw new Error(`${this.name}: cannot shut down the disk`);
  }

  async stop(): Promise<void> {
    if (this.shell.exitCode !== null || this.shell.signalCode !== null) return;
    const ended = new Promise((resolve) => this.shell.once('exit', resolve));
    this.shell.kill('SIGKILL');
    await ended;
  }
}

/** Connects two machines with a virtual cable. All addresses are in 192.0.2.0/24. */
export async function connect(
  a: Machine,
  addressesA: readonly string[],
  b: Machine,
  addressesB: readonly string[],
): Promise<void> {
  sh(
    'ip',
    'link',
    'add',
    'name',
    'eth0',
    'netns',
    String(a.pid),
    'type',
    'veth',
    'peer',
    'name',
    'eth0',
    'netns',
    String(b.pid),
  );
  for (const [machine, addresses] of [
    [a, addressesA],
    [b, addressesB],
  ] as const) {
    await machine.mustRun(
      [...addresses.map((address) => `ip addr add ${address}/24 dev eth0`), 'ip link set eth0 up'].join(
        ' && ',
      ),
    );
  }
}
