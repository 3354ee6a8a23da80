/** What an end-to-end suite needs, and how it is started. */

export interface Suite {
  readonly name: string;
  readonly description: string;
  /** Groups of programs that e2e/tools/setup.sh builds. */
  readonly tools: readonly string[];
  /** Groups of packages that e2e/tools/debian.sh installs, which requires root. */
  readonly debian: readonly string[];
  /** Whether the suite itself needs root, for mounts or network namespaces. */
  readonly root: boolean;
  /** Whether it only runs with --long. */
  readonly long: boolean;
  /**
   * The first and the second lane run at the same time; the second has suites that mostly wait, and then
   * takes over the last ones of the first. Suites that measure time or CPU usage, or that keep all processors
   * busy, run alone after both.
   */
  readonly lane: 'first' | 'second' | 'alone';
  readonly limitMinutes: number;
  /** The arguments for node, which runs in the root of the checkout. */
  readonly args: readonly string[];
}

export const suite = (
  name: string,
  description: string,
  args: readonly string[],
  limitMinutes: number,
  more: Partial<Suite> = {},
): Suite => ({
  name,
  description,
  args,
  limitMinutes,
  tools: [],
  debian: [],
  root: false,
  long: false,
  lane: 'first',
  ...more,
});

/**
 * Divides the long suites into parts whose time limits add up to about the same.
 * @param part as "2/8"
 */
export function partOf(suites: readonly Suite[], part: string): Suite[] {
  const [number = 0, count = 0] = /^\d+\/\d+$/.test(part) ? part.split('/').map(Number) : [];
  if (number < 1 || number > count) throw new Error(`'${part}' is no part; write the second of eight as 2/8`);
  const minutes = Array<number>(count).fill(0);
  const longestFirst = suites.filter(({ long }) => long).sort((a, b) => b.limitMinutes - a.limitMinutes);
  return longestFirst.filter(({ limitMinutes }) => {
    const shortest = minutes.indexOf(Math.min(...minutes));
    minutes[shortest]! += limitMinutes;
    return shortest === number - 1;
  });
}
