/** The alarms, each with its remedy. */
import { h, type ComponentChild } from 'preact';
import type { AlarmView, ReplicaView } from '../overview.ts';
import { badge, remark, section } from './parts.ts';

export function alarmsSection(
  alarms: readonly AlarmView[],
  replicas: readonly ReplicaView[],
): ComponentChild {
  const unknown = replicas.filter(({ state }) => state === 'unknown').map(({ name }) => name);
  return section(
    'Alarms',
    alarms.map(({ name, replicas: at, meaning, remedy }) =>
      h(
        'article',
        null,
        h('h3', null, badge(remedy === '' ? 'warn' : 'bad', name), ` at ${at.join(', ')}`),
        h('p', null, meaning),
        remedy !== '' && h('p', null, h('strong', null, 'Remedy: '), remedy),
      ),
    ),
    unknown.length > 0 && remark(`The alarms of ${unknown.join(', ')} are not known.`),
    alarms.length + unknown.length === 0 && remark('No replica has an alarm.'),
  );
}
