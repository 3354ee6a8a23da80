/** What the sections of the page share. Preact makes text nodes of all strings, so none is read as HTML. */
import { h, type ComponentChild } from 'preact';

export const section = (title: string, ...children: ComponentChild[]): ComponentChild =>
  h('section', { 'aria-label': title }, h('h2', null, title), ...children);

export const table = (
  heads: readonly string[],
  rows: readonly (readonly ComponentChild[])[],
): ComponentChild =>
  h(
    'table',
    null,
    h(
      'thead',
      null,
      h(
        'tr',
        null,
        heads.map((head) => h('th', null, head)),
      ),
    ),
    h(
      'tbody',
      null,
      rows.map((cells) =>
        h(
          'tr',
          null,
          cells.map((cell) => h('td', null, cell)),
        ),
      ),
    ),
  );

export const badge = (tone: 'good' | 'warn' | 'bad', text: string): ComponentChild =>
  h('span', { class: `badge ${tone}` }, text);

export const remark = (text: string): ComponentChild => h('p', { class: 'remark' }, text);

export const code = (text: string): ComponentChild => h('code', null, text);
