/** What needs a person, the lost edits with both versions of each field, and what was reverted. */
import { h, type ComponentChild } from 'preact';
import type { ConflictsView, LostEdit, ShownValue } from '../overview.ts';
import { badge, code, remark, section, table } from './parts.ts';

const value = (shown: ShownValue, tone: string): ComponentChild =>
  typeof shown === 'string'
    ? h('code', { class: `value ${tone}` }, shown)
    : h('em', { class: 'remark' }, shown.remark);

const lostEdit = ({ key, time, writtenAt, rule, fields }: LostEdit): ComponentChild =>
  h(
    'article',
    { class: 'conflict' },
    h('h3', null, code(key)),
    remark(`${time === null ? 'Before the last restart' : new Date(time).toLocaleString()} · rule: ${rule}`),
    table(
      ['Field', `Lost, written at ${writtenAt}`, 'Current'],
      fields.map(({ path, lost, current }) => [
        path === '' ? 'the whole value' : code(path),
        value(lost, 'bad'),
        value(current, 'good'),
      ]),
    ),
  );

export const conflictsSection = ({ lost, needsPerson, reverted, notes }: ConflictsView): ComponentChild =>
  section(
    'Conflicts',
    notes.map(remark),
    needsPerson.map(({ key, what, cure }) =>
      h(
        'article',
        null,
        h('h3', null, badge('bad', 'needs a person'), ' ', code(key)),
        h('p', null, what),
        code(cure),
      ),
    ),
    lost.map(lostEdit),
    reverted.length > 0 &&
      table(
        ['Changed at a reconnection', 'Change'],
        reverted.map(({ key, what }) => [code(key), what]),
      ),
    [lost, needsPerson, reverted, notes].every(({ length }) => length === 0) &&
      remark('No lost edit is listed.'),
  );
