/** The sentences in which a member says why its group does not serve, or not safely. Each is null if all is well. */
import type { GroupParts } from './parts.ts';
import type { QuorumView } from './quorum/view.ts';
import { slotOfTerm } from './terms.ts';

/** The text of the alarm `groupSplit`. A quorum group cannot split. */
export function splitProblem({ roster, store, name }: GroupParts): string | null {
  const names = roster.missing.map((member) => member.name);
  if (names.length === 0 || store.entries.isUsed) return null;
  return (
    `group "${name}" has lost contact with ${names.join(', ')}. A member that is cut off but ` +
    'still runs may accept writes and grant locks by itself. Restore the network, or start or remove the member'
  );
}

/** Why this replica may not have all acknowledged writes of its group. */
export function majorityProblem({ roster, store, name }: GroupParts, view: QuorumView): string | null {
  if (store.entries.isUsed) {
    if (view.reachesQuorum) return null;
    const voters = roster.namesOf(view.electorate).join(', ') || 'not known here yet';
    const problem = `no quorum: most voters of group "${name}" are out of reach, or have lost their data (voters: ${voters})`;
    const witnessProblem = view.witness.status?.problem ?? null;
    return witnessProblem === null ? problem : `${problem}, and ${witnessProblem}`;
  }
  const { hasMajority, fellows } = roster;
  if (hasMajority) return null;
  const reached = fellows.filter(({ isInReach }) => isInReach).length + 1;
  return `no majority: only ${reached} of the ${fellows.length + 1} members of group "${name}" in reach`;
}

/** Why a replica without a primary takes part in no election, or finds no quorum. */
export function quorumProblem(parts: GroupParts, view: QuorumView): string | null {
  const { roster, store, wishes } = parts;
  const remedy = 'or, if that is impossible, see "edgestore group continue --help"';
  const promise = store.history.state?.promise ?? null;
  const silent = [...roster.unmet, ...roster.fellows].filter(({ isInReach }) => !isInReach);
  if (promise !== null) {
    const proposer = silent.find(({ slot }) => slot === slotOfTerm(promise.number));
    return proposer
      ? `${proposer.name} failed while it changed the kind of the group. Start it, ${remedy}`
      : null;
  }
  const names = silent.map((member) => member.name).join(', ');
  if (wishes.isFounding && names !== '')
    return `a new quorum group needs all its members once, and this one waits for ${names}`;
  const evicted = wishes.isFounding ? roster.evictedQuorum.join(', ') : '';
  if (evicted !== '')
    return `the evicted voters ${evicted} may have newer writes, and have not returned. Start or reconnect them, ${remedy}`;
  if (!store.entries.isUsed || view.reachesQuorum || roster.inReach.some(({ standing }) => standing === null))
    return null;
  return `${majorityProblem(parts, view)}. Bring them back with their data, ${remedy}`;
}
