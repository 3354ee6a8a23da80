/** What the replicas did while the slowest writes waited. A profile of the whole run hides what is rare. */
import { globSync, readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { markdownTable } from '../figures/pages.ts';

/** In microseconds of the monotonic clock, which all processes and their CPU profiles share. */
export interface Span {
  readonly fromUs: number;
  readonly toUs: number;
}

export const nowUs = (): number => Number(process.hrtime.bigint() / 1_000n);

/** Those of the main threads. A process writes its profile when it ends. */
export const profilesOf = (pids: readonly number[], dir: string): Profiler.Profile[] =>
  globSync(
    pids.map((pid) => `CPU.*.${pid}.0.*.cpuprofile`),
    { cwd: dir },
  ).map((file) => JSON.parse(readFileSync(`${dir}/${file}`, 'utf8')) as Profiler.Profile);

const ROWS = 12;

const slowestHundredth = (writes: readonly Span[]): Span[] =>
  writes.toSorted((a, b) => b.toUs - b.fromUs - (a.toUs - a.fromUs)).slice(0, Math.ceil(writes.length / 100));

/** @returns by the id of each node, the names of the functions on its stack */
function stacksOf({ nodes }: Profiler.Profile): Map<number, ReadonlySet<string>> {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const stacks = new Map<number, ReadonlySet<string>>([[nodes[0]!.id, new Set()]]);
  for (const [id, callers] of stacks)
    for (const child of byId.get(id)!.children ?? []) {
      const { functionName } = byId.get(child)!.callFrame;
      stacks.set(child, functionName === '' ? callers : new Set(callers).add(functionName));
    }
  return stacks;
}

/** @returns for each function, the share of the time within the spans for which it was on the stack */
function sharesWithin(spans: readonly Span[], profiles: readonly Profiler.Profile[]): Map<string, number> {
  const sorted = spans.toSorted((a, b) => a.fromUs - b.fromUs);
  const timesUs = new Map<string, number>();
  let totalUs = 0;
  for (const profile of profiles) {
    const stacks = stacksOf(profile);
    let [atUs, next] = [profile.startTime, 0];
    for (const [i, id] of profile.samples!.entries()) {
      const tookUs = profile.timeDeltas![i]!;
      atUs += tookUs;
      while (next < sorted.length && sorted[next]!.toUs < atUs) next++;
      if (next === sorted.length || sorted[next]!.fromUs >= atUs) continue;
      totalUs += tookUs;
      for (const name of stacks.get(id)!) timesUs.set(name, (timesUs.get(name) ?? 0) + tookUs);
    }
  }
  return new Map([...timesUs].map(([name, us]) => [name, us / totalUs]));
}

/** The functions whose share grows most during the slowest hundredth of the writes. */
export function slowestTable(
  corner: string,
  writes: readonly Span[],
  profiles: readonly Profiler.Profile[],
): string {
  const usual = sharesWithin(writes, profiles);
  const percent = (share: number): string => `${(100 * share).toFixed(1)} %`;
  const rows = [...sharesWithin(slowestHundredth(writes), profiles)]
    .sort(([a, ofA], [b, ofB]) => ofB - usual.get(b)! - (ofA - usual.get(a)!))
    .slice(0, ROWS)
    .map(([name, share]) => [`\`${name}\``, percent(share), percent(usual.get(name)!)]);
  return markdownTable([corner, 'during the slowest writes', 'during all'], rows);
}
