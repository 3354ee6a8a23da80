/**
 * The method of all comparisons. The speed of a machine drifts, so the systems are started and warmed up first,
 * and then take turns. A ratio's range comes from measurements of the same round.
 */

/** One quantity of one system, with a value for each round. */
export type Series = readonly number[];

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
  measure: (system: S) => R | Promise<R>,
): Promise<R[][]> {
  const results = systems.map((): R[] => []);
  for (let round = 0; round < rounds; round++)
    for (const turn of systems.keys()) {
      const index = (round + turn) % systems.length;
      results[index]!.push(await measure(systems[index]!));
    }
  return results;
}

export const seriesOf = <Name extends string>(
  results: readonly Readonly<Record<NoInfer<Name>, number>>[],
  name: Name,
): Series => results.map((result) => result[name]);
