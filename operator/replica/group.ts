/** The state of a group, according to the reports of its replicas. */
import type { GroupReport, ReplicaReport, WitnessReport } from './replica-api.ts';

/** The primary of the latest election; undefined if no replica has one. Reports differ in age. */
export function electedPrimary(reports: readonly ReplicaReport[]): string | undefined {
  const groups = reports.flatMap(({ group }) => (group?.primary == null ? [] : [group]));
  return groups.sort((a, b) => b.term - a.term)[0]?.primary ?? undefined;
}

/**
 * Whether all these replicas share the history of one primary of the group `name`.
 * @param reports undefined for a replica that has not answered
 */
export function hasFormed(name: string, reports: readonly (ReplicaReport | undefined)[]): boolean {
  const groups = reports.map((report) => report?.group);
  return (
    groups.length > 0 &&
    groups.every(
      (group) =>
        group?.name === name &&
        (group.role === 'primary' || group.role === 'follower') &&
        group.primary === groups[0]?.primary,
    )
  );
}

/** undefined if no replica can tell: one with an empty disk says that it merges until it has a primary. */
export function reportedKind(reports: readonly ReplicaReport[]): 'Quorum' | 'Merging' | undefined {
  if (reports.some(({ group }) => group?.kind === 'quorum')) return 'Quorum';
  return electedPrimary(reports) === undefined ? undefined : 'Merging';
}

const leads = ({ role }: GroupReport): number => Number(role === 'primary');
const primaryFirst = (a: GroupReport, b: GroupReport): number => leads(b) - leads(a) || b.term - a.term;

/** The voters, as the primary of the latest term or else another member knows them; undefined if none does. */
export function reportedVoters(reports: readonly ReplicaReport[]): readonly string[] | undefined {
  const groups = reports.flatMap(({ group }) => (group?.voters?.length ? [group] : []));
  return groups.sort(primaryFirst)[0]?.voters;
}

/** The witness as the primary knows it, with the problem of either voter; undefined if no voter has one. */
export function reportedWitness(reports: readonly ReplicaReport[]): WitnessReport | undefined {
  const views = reports
    .flatMap(({ name, group }) => (group?.voters?.includes(name) === true ? [group] : []))
    .sort(primaryFirst)
    .flatMap(({ witness }) => witness ?? []);
  return views[0] && { ...views[0], problem: views.find(({ problem }) => problem !== null)?.problem ?? null };
}

/** Whether the replica runs, and is not ready only because it reaches too few voters. */
export const lacksQuorum = (report: ReplicaReport | undefined): boolean =>
  report?.group?.kind === 'quorum' && report.group.hasMajority === false;
