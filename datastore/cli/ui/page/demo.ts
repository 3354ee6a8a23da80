/** The buttons that provoke a merge, and the object as each side has it. */
import { Component, h, type ComponentChild } from 'preact';
import type { DemoView } from '../overview.ts';
import { call } from './api.ts';
import { badge, code, remark, section, table } from './parts.ts';

interface DemoProps {
  readonly demo: DemoView;
  readonly refresh: () => Promise<void>;
}

interface DemoState {
  readonly chosen?: string;
  readonly isBusy?: boolean;
  readonly failure?: string;
}

function copiesTable({ object, copies }: DemoView): ComponentChild {
  const names = [...new Set(copies.flatMap(({ data }) => Object.keys(data ?? {})))];
  const rows = names.map((name) => {
    const values = copies.map(({ data }) => data?.[name] ?? '–');
    const tone = new Set(values).size > 1 ? 'warn' : '';
    return [code(name), ...values.map((text) => h('code', { class: `value ${tone}` }, text))];
  });
  return names.length > 0 && table([object, ...copies.map(({ at }) => `at ${at}`)], rows);
}

export class Demo extends Component<DemoProps, DemoState> {
  async #press(action: string, name: string): Promise<void> {
    this.setState({ isBusy: true, failure: '' });
    await call('POST', action, { name }).catch((error: Error) => this.setState({ failure: error.message }));
    await this.props.refresh();
    this.setState({ isBusy: false });
  }

  override render({ demo }: DemoProps, { chosen, isBusy = false, failure }: DemoState): ComponentChild {
    const isApart = demo.disconnected !== null;
    const name = demo.disconnected ?? chosen ?? demo.choices.at(-1)!;
    const button = (action: string, label: string, isPossible: boolean): ComponentChild =>
      h('button', { disabled: isBusy || !isPossible, onClick: () => this.#press(action, name) }, label);
    const onChange = ({ target }: Event): void =>
      this.setState({ chosen: (target as HTMLSelectElement).value });
    return section(
      'Try a merge',
      remark(
        'Each side changes a field of its own, and both change the discount. After the reconnection, all have the same object.',
      ),
      h(
        'div',
        { class: 'buttons' },
        demo.choices.length > 1 &&
          h(
            'select',
            { 'aria-label': 'What to disconnect', value: name, disabled: isApart, onChange },
            demo.choices.map((choice) => h('option', null, choice)),
          ),
        button('disconnect', `1. Disconnect ${name}`, !isApart),
        button('edit', '2. Edit on both sides', isApart),
        button('reconnect', '3. Reconnect', isApart),
      ),
      failure && h('p', { role: 'alert' }, badge('bad', failure)),
      copiesTable(demo),
    );
  }
}
