/** Explains alarms in a terminal. */
import { alarmAdvice } from '../base/alarm-table.ts';
import { printable } from '../base/printable.ts';
import { wrapText } from '../base/text.ts';

export interface ReplicaAlarms {
  readonly name: string;
  readonly alarms: readonly string[];
}

/** A paragraph for each alarm: where it is raised, what it means, and what to do. */
export function alarmParagraphs(replicas: readonly ReplicaAlarms[]): string[] {
  return [...new Set(replicas.flatMap(({ alarms }) => alarms))].map((alarm) => {
    const names = replicas.filter(({ alarms }) => alarms.includes(alarm)).map(({ name }) => name);
    const { meaning, remedy, runbook } = alarmAdvice(alarm);
    const lines = [meaning, remedy, `See ${runbook}`].map((text) => wrapText(text, 98, '  '));
    return [printable(`Alarm ${alarm} at ${names.join(', ')}`), ...lines].join('\n');
  });
}
