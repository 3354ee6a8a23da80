/** The indexes of an Indexed Job, as its status lists them: `0-2,5`. */

/** First and last index. */
type IndexRange = readonly [number, number];
/** Ascending, and none touches the next. */
export type IndexRanges = readonly IndexRange[];

/** The indexes below `end` that any of the texts lists. Like Kubernetes, it skips what is malformed. */
export function parseIndexes(texts: readonly string[], end = Infinity): IndexRanges {
  const listed = texts
    .flatMap((text) => text.split(','))
    .flatMap((part): IndexRange[] => {
      const [, first, last = first] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(part) ?? [];
      return first === undefined ? [] : [[Number(first), Math.min(Number(last), end - 1)]];
    })
    .filter(([first, last]) => first <= last)
    .sort((a, b) => a[0] - b[0]);
  const ranges: [number, number][] = [];
  for (const [first, last] of listed) {
    const previous = ranges.at(-1);
    if (previous !== undefined && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last);
    else ranges.push([first, last]);
  }
  return ranges;
}

export function withoutIndexes(ranges: IndexRanges, removed: IndexRanges): IndexRanges {
  const rest: IndexRange[] = [];
  let next = 0;
  for (const [first, last] of ranges) {
    let from = first;
    for (; next < removed.length && removed[next]![0] <= last; next++) {
      const [gapFirst, gapLast] = removed[next]!;
      if (gapFirst > from) rest.push([from, gapFirst - 1]);
      from = Math.max(from, gapLast + 1);
      if (gapLast > last) break;
    }
    if (from <= last) rest.push([from, last]);
  }
  return rest;
}

export const hasIndex = (ranges: IndexRanges, index: number): boolean =>
  ranges.some(([first, last]) => first <= index && index <= last);

export const countIndexes = (ranges: IndexRanges): number =>
  ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0);

/** As the Job controller writes them, which gives two neighbours no dash. */
export const formatIndexes = (ranges: IndexRanges): string =>
  ranges
    .map(([first, last]) =>
      first === last ? `${first}` : `${first}${last === first + 1 ? ',' : '-'}${last}`,
    )
    .join(',');
