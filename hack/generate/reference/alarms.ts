/** docs/reference/alarms.md. */
import { alarmAdvice, alarmNames } from '../../../datastore/base/alarm-table.ts';
import { code, page, prose, table } from './markdown.ts';

export function alarmsMarkdown(): string {
  const rows = alarmNames.toSorted(new Intl.Collator('en').compare).map((name) => {
    const { meaning, remedy, runbook } = alarmAdvice(name);
    return [`[${code(name)}](${runbook.replace('docs/', '../')})`, prose(meaning), prose(remedy)];
  });
  return page('Alarms', 'datastore/base/alarm-table.ts', [
    `A replica raises an alarm when it needs an administrator. \`edgestore status\` shows the alarms with their
remedies, and the metric \`edgestore_alarm\` has their names in the label \`type\`. \`etcdctl alarm list\` shows
only the two that etcd has, \`NOSPACE\` and \`CORRUPT\`.`,
    'An alarm ends with its cause, unless the table says otherwise. Each name links to the page that says more.',
    table(['Alarm', 'Meaning', 'Remedy'], rows),
  ]);
}
