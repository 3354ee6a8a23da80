/** What etcd's /health does: it asks a quorum, because what a member heard last can be out of date. */
import type { Clock } from '../../host/host.ts';
import { PrimaryChanged } from '../rounds.ts';
import type { Roles } from '../router.ts';

/** @returns why no quorum has confirmed the primary in time; null if one has */
export async function askQuorum(
  { primary, follower }: Roles,
  clock: Clock,
  withinMs: number,
): Promise<string | null> {
  if (primary?.isOpen !== true && follower?.isOpen !== true) return 'the group has no primary';
  const late = Promise.withResolvers<string>();
  const timer = clock.after(withinMs, () => late.resolve('no quorum confirms the primary'));
  try {
    const confirmed = primary?.confirmation() ?? follower?.catchUp(0);
    return await Promise.race([Promise.resolve(confirmed).then(() => null), late.promise]);
  } catch (error) {
    if (!(error instanceof PrimaryChanged)) throw error;
    return 'the primary of the group has changed';
  } finally {
    timer.cancel();
  }
}
