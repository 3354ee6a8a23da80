/** Limits the memory of a program as the kubelet does, with cgroups of version 1 or 2. Needs root. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Launcher } from '../../support/member.ts';

const isV2 = existsSync('/sys/fs/cgroup/cgroup.controllers');

/**
 * With version 1 the cgroup of this process, whose limits then hold, too. Version 2 gives no controller to
 * the children of a cgroup that has processes.
 */
function parent(): string {
  if (isV2) return '/sys/fs/cgroup';
  const own = /\bmemory\b[^:]*:(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '/';
  return join('/sys/fs/cgroup/memory', own);
}

/** A cgroup without swap. The page cache counts towards its limit. */
export class MemoryGroup implements Disposable {
  readonly #path: string;

  constructor(name: string, bytes: number) {
    this.#path = join(parent(), `edgestore-${name}-${process.pid}`);
    if (isV2) writeFileSync(join(parent(), 'cgroup.subtree_control'), '+memory');
    mkdirSync(this.#path);
    writeFileSync(join(this.#path, isV2 ? 'memory.max' : 'memory.limit_in_bytes'), String(bytes));
    const swap = join(this.#path, isV2 ? 'memory.swap.max' : 'memory.swappiness');
    if (existsSync(swap)) writeFileSync(swap, '0');
  }

  /** The program enters before it starts, because Node chooses the size of its heap by the limit. */
  around({ command, args, ...rest }: Launcher): Launcher {
    const script = 'echo $$ >"$0" && exec "$@"';
    return {
      ...rest,
      command: 'sh',
      args: ['-c', script, join(this.#path, 'cgroup.procs'), command, ...args],
    };
  }

  /** How many processes the kernel has killed for lack of memory. */
  get kills(): number {
    const events = readFileSync(join(this.#path, isV2 ? 'memory.events' : 'memory.oom_control'), 'utf8');
    return Number(/^oom_kill (\d+)$/m.exec(events)?.[1]);
  }

  /** Its processes must have ended. */
  [Symbol.dispose](): void {
    rmdirSync(this.#path);
  }
}
