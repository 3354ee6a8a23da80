/** What etcd's /health and /readyz do: they ask a quorum, because what a member heard last can be out of date. */
import type { Clock } from '../../host/host.ts';
import { PrimaryChanged } from '../rounds.ts';
import type { Roles } from '../router.ts';

const RETRY_MS = 50;

/**
 * Like a linearizable read, it waits through a change of the primary. Otherwise each handover could take all
 * members out of their load balancer at once.
 * @returns why no quorum has confirmed a primary in time; null if one has
 */
export async function askQuorum(roles: Roles, clock: Clock, withinMs: number): Promise<string | null> {
  const endMs = clock.monotonicMs() + withinMs;
  const late = Promise.withResolvers<false>();
  const timer = clock.after(withinMs, () => late.resolve(false));
  try {
    while (!(await Promise.race([isConfirmed(roles), late.promise]))) {
      if (clock.monotonicMs() >= endMs) return 'no quorum confirms a primary';
      await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
    }
    return null;
  } finally {
    timer.cancel();
  }
}

async function isConfirmed({ primary, follower }: Roles): Promise<boolean> {
  if (primary?.isOpen !== true && follower?.isOpen !== true) return false;
  try {
    await (primary?.confirmation() ?? follower?.catchUp(0));
    return true;
  } catch (error) {
    if (!(error instanceof PrimaryChanged)) throw error;
    return false;
  }
}
