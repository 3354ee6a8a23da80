/** The memory of a process and of all processes that it has started. */
import { readFileSync, readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

function withChildren(pid: number): number[] {
  const children = readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
    readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').split(' ').filter(Boolean).map(Number),
  );
  return [pid, ...children.flatMap(withChildren)];
}

function sumMiB(pid: number, field: RegExp): number {
  const sizes = withChildren(pid).map((one) =>
    Number(field.exec(readFileSync(`/proc/${one}/smaps_rollup`, 'utf8'))?.[1]),
  );
  return sizes.reduce((sum, kib) => sum + kib, 0) / 1_024;
}

/**
 * The proportional set size: memory that several processes use counts in parts. Program files count, too, so
 * no other process may run the same file.
 */
export const memoryMiB = (pid: number): number => sumMiB(pid, /^Pss:\s+(\d+)/m);

/** With the program's files in full, whoever else runs them. */
export const residentMiB = (pid: number): number => sumMiB(pid, /^Rss:\s+(\d+)/m);

/** The memory that no file backs, which the kernel cannot take back. */
export const anonymousMiB = (pid: number): number => sumMiB(pid, /^Pss_Anon:\s+(\d+)/m);

/** The most anonymous memory during `work`, and for some seconds more, in which a checkpoint may follow. */
export async function peakMiB(pid: number, work: () => Promise<unknown>): Promise<number> {
  let peak = 0;
  const timer = setInterval(() => {
    try {
      peak = Math.max(peak, anonymousMiB(pid));
    } catch {
      // A process has ended meanwhile.
    }
  }, 250);
  try {
    await work();
    await sleep(3_000);
  } finally {
    clearInterval(timer);
  }
  return peak;
}
