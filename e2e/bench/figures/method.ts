/**
 * The method of all comparisons. The speed of a machine drifts, so the systems are started and warmed up first,
 * and then take turns. A ratio's range comes from measurements of the same round.
 */

/** One quantity of one system, with a value for each round. */
export type Series = readonly number[];

/** The median; NaN for an empty list. */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  if (sorted.length === 0) return Number.NaN;
  return sorted.length % 2 === 1
    ? (sorted[middle] ?? 0)
    : ((sorted[middle - 1] ?? 0) + (sorted[middle] ?? 0)) / 2;
}

/** Reads the value of `--rounds`. */
export function roundsOf(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new Error('--rounds must be a whole number above 0');
  return Number(text);
}

/** For an event that needs new replicas in each round, such as a heal. */
export const EVENT_ROUNDS_MAX = 3;

/** Like `map`, but no step runs beside another. */
export async function oneByOne<T, R>(items: readonly T[], step: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (const item of items) results.push(await step(item));
  return results;
}

/**
 * Measures each system once in each round. Each round begins with another system.
 * @returns for each system, its results in the order of the rounds
 */
export async function inTurns<S, R>(
  systems: readonly S[],
  rounds: number,
  measure: (system: S, round: number) => R | Promise<R>,
): Promise<R[][]> {
  const results = systems.map((): R[] => []);
  for (let round = 0; round < rounds; round++)
    for (const turn of systems.keys()) {
      const index = (round + turn) % systems.length;
      results[index]!.push(await measure(systems[index]!, round));
    }
  return results;
}

export const seriesOf = <Name extends string>(
  results: readonly Readonly<Record<NoInfer<Name>, number>>[],
  name: Name,
): Series => results.map((result) => result[name]);
