/** The state of a group, according to the reports of its replicas. */
import type { ReplicaReport } from './replica-api.ts';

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
