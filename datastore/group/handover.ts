/** What a primary does before it resigns (group rule 10). */
import { rethrowBug } from '../base/assert.ts';
import type { Clock } from '../host/host.ts';
import type { GroupParts } from './parts.ts';
import type { Primary } from './primary.ts';
import { isVoter } from './quorum/voters.ts';

/** The slots of the followers that could take over, the most advanced first. */
export function successorsOf({ roster, store: { entries } }: GroupParts, primary: Primary): number[] {
  return roster.heard
    .filter((other) => !other.isReluctant && (!entries.isUsed || isVoter(entries.lineage.voters, other)))
    .flatMap(({ slot }) => (primary.roundOf(slot) > 0 ? slot : []))
    .sort((a, b) => primary.roundOf(b) - primary.roundOf(a));
}

/**
 * Finishes the calls that have begun, and waits until the followers hold everything.
 * @returns whether all members do
 */
export async function windDown(parts: GroupParts, primary: Primary): Promise<boolean> {
  const { clock, store, timeoutMs, mesh } = parts;
  const waitFor = (isMet: () => boolean): Promise<void> =>
    until(clock, () => primary.hasEnded || isMet(), timeoutMs);
  primary.isHandingOver = true;
  await waitFor(() => [...primary.evaluations].every(({ waitsInQueue }) => waitsInQueue));
  if (primary.hasEnded) return false;

  // From here on not even the writes of other sites get revisions, so the successor can have them all.
  store.history.follow();
  let isFlushed = false;
  store.disk.flushed().then(() => (isFlushed = true), rethrowBug);
  await waitFor(() => isFlushed);

  // Every follower needs this round to answer the calls that it has passed on.
  const last = primary.nextRound();
  const isDone = (slot: number): boolean =>
    primary.roundOf(slot) === 0 || primary.roundOf(slot) >= last || !mesh.hasRoute(slot);
  await waitFor(() => primary.round >= last && [...primary.followers].every(isDone));
  return isFlushed && parts.roster.fellows.every(({ slot }) => primary.roundOf(slot) >= last);
}

/** Resolves when the condition is met, or the time is up. */
export async function until(clock: Clock, isMet: () => boolean, withinMs: number): Promise<void> {
  const endMs = clock.monotonicMs() + withinMs;
  while (!isMet() && clock.monotonicMs() < endMs)
    await new Promise<void>((resolve) => clock.after(1, resolve));
}
