/**
 * A bug in the program. Assertions stay on in production: a replica whose state is wrong must stop before its
 * peers receive that state.
 */
export class InvariantError extends Error {
  constructor(what: string) {
    super(`invariant broken: ${what}`);
    this.name = 'InvariantError';
  }
}

/** @param what the condition that should hold, in words */
export function assert(holds: boolean, what: string): asserts holds {
  if (!holds) throw new InvariantError(what);
}
