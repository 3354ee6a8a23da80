/** What the parts of the benchmark have in common. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

export type Row = readonly [what: string, measured: string, goal: string, isReached: boolean | null];

export const whole = (value: number): string => Math.round(value).toLocaleString('en-US');

export const residentMib = (pid: number): number =>
  Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1_024;

/** Of all its threads. */
export function cpuSeconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

/** @returns the seconds until `isDone`; Infinity if that takes longer than `limitSeconds` */
export async function secondsUntil(
  limitSeconds: number,
  isDone: () => boolean | Promise<boolean>,
): Promise<number> {
  const fromMs = performance.now();
  while (!(await isDone())) {
    if (performance.now() - fromMs > limitSeconds * 1000) return Infinity;
    await sleep(50);
  }
  return (performance.now() - fromMs) / 1000;
}

/** Connects at most this many new sites at a time. */
const AT_ONCE = 32;

/** Calls `work` with the numbers from `first` to below `end`, and begins no more after `limitSeconds`. */
export async function forEach(
  first: number,
  end: number,
  limitSeconds: number,
  work: (i: number) => Promise<void>,
): Promise<void> {
  const endMs = performance.now() + limitSeconds * 1000;
  let next = first;
  const worker = async (): Promise<void> => {
    while (next < end && performance.now() < endMs) await work(next++);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
}
