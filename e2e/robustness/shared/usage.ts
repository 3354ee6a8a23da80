/** What a process has used, as Linux tells. */
import { readFileSync } from 'node:fs';

/** The most resident memory so far. */
export const peakBytes = (pid: number): number =>
  1_024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]);

/** The time of its main thread. Unlike that on the clock, it does not depend on what else runs. */
export function processorSeconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/task/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return (Number(fields[11]) + Number(fields[12])) / 100;
}
