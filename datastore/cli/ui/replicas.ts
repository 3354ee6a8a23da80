/** Turns what replicas report about themselves into the picture and the alarms of the page. */
import { alarmAdvice } from '../../base/alarm-table.ts';
import { printable } from '../../base/printable.ts';
import type { GroupStatus, SplitStatus } from '../../group/status.ts';
import { groupLines, isLearner } from '../group-text.ts';
import type { AlarmView, Overview, ReplicaView } from './overview.ts';

export interface ReplicaReport extends ReplicaView {
  readonly alarms?: readonly string[] | undefined;
  /** Sentences with the particulars, such as the member that is missing. */
  readonly problems?: readonly string[] | undefined;
  readonly splits?: readonly SplitStatus[] | undefined;
  readonly groupStatus?: GroupStatus | null | undefined;
}

function alarmsOf(reports: readonly ReplicaReport[]): AlarmView[] {
  const byText = (field: 'alarms' | 'problems'): [text: string, replicas: string[]][] =>
    [...new Set(reports.flatMap((report) => report[field] ?? []))].map((text) => [
      text,
      reports.filter((report) => report[field]?.includes(text)).map(({ name }) => name),
    ]);
  return [
    ...byText('alarms').map(([name, replicas]) => {
      const { meaning, remedy, runbook } = alarmAdvice(name);
      return { name, replicas, meaning, remedy: `${remedy} See ${runbook}.` };
    }),
    ...byText('problems').map(([text, replicas]) => ({
      name: 'reported',
      replicas,
      meaning: printable(text),
      remedy: '',
    })),
  ];
}

/** Peers that have not been asked are in the picture, too. */
export function replicasAndAlarms(
  reports: readonly ReplicaReport[],
): Pick<Overview, 'replicas' | 'groups' | 'alarms'> {
  const peers = new Set(reports.flatMap(({ links }) => links.map(({ peer }) => peer)));
  const replicas = new Map<string, ReplicaView>();
  for (const name of peers)
    replicas.set(name, { name, state: 'unknown', reason: 'known only through its peers', links: [] });
  for (const { alarms: _alarms, problems: _problems, splits: _splits, groupStatus, ...replica } of reports)
    replicas.set(
      replica.name,
      groupStatus ? { ...replica, isLearner: isLearner(replica.name, groupStatus) } : replica,
    );
  const groups = groupLines(reports.map(({ name, groupStatus }) => ({ name, group: groupStatus })));
  return {
    replicas: [...replicas.values()].sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true })),
    ...(groups.length > 0 && { groups }),
    alarms: alarmsOf(reports),
  };
}
