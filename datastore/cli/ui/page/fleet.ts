/** The rollouts and sites of a hub. Those with a problem come first, and the search finds the others. */
import { Component, h, type ComponentChild } from 'preact';
import type { FleetView, RolloutView, SiteView } from '../overview.ts';
import { badge, code, remark, section, table } from './parts.ts';

const ROWS = 15;

interface FleetProps {
  readonly fleet: FleetView;
  readonly chooseSite: (name: string) => void;
}

interface FleetState {
  readonly search?: string;
  readonly showsAll?: boolean;
}

const linkOf = ({ connected }: SiteView): string => (connected ? 'connected' : 'away');

const siteUrgency = ({ isFailing, refused, connected, pending, conflicts }: SiteView): number =>
  [conflicts > 0, pending > 0, !connected, refused > 0, isFailing].lastIndexOf(true);

const rolloutUrgency = ({ isFailing, ready, sites }: RolloutView): number =>
  [ready < sites, isFailing].lastIndexOf(true);

const rolloutRow = ({ name, ready, sites, isFailing, summary, note }: RolloutView): ComponentChild[] => [
  code(name),
  h('progress', { value: ready, max: sites }),
  badge(isFailing ? 'bad' : ready < sites ? 'warn' : 'good', summary),
  note,
];

export class Fleet extends Component<FleetProps, FleetState> {
  #siteRow(site: SiteView): ComponentChild[] {
    const { name, connected, labels, pending, refused, conflicts, note } = site;
    return [
      name,
      badge(connected ? 'good' : 'bad', linkOf(site)),
      code(labels),
      pending,
      refused,
      conflicts === 0
        ? 0
        : h('button', { class: 'link', onClick: () => this.props.chooseSite(name) }, `show ${conflicts}`),
      note,
    ];
  }

  #list(noun: string, heads: readonly string[], rows: readonly ComponentChild[][]): ComponentChild {
    if (rows.length === 0) return remark(`No ${noun} found.`);
    const shown = this.state.showsAll ? rows : rows.slice(0, ROWS);
    const onClick = (): void => this.setState({ showsAll: true });
    return h(
      'article',
      null,
      table(heads, shown),
      shown.length < rows.length &&
        h('button', { class: 'link', onClick }, `Show all ${rows.length} ${noun}`),
    );
  }

  override render({ fleet }: FleetProps, { search = '' }: FleetState): ComponentChild {
    const words = search.toLowerCase().split(/\s+/);
    const matches = (...texts: string[]): boolean =>
      words.every((word) => texts.some((text) => text.toLowerCase().includes(word)));
    const rollouts = fleet.rollouts
      .filter(({ name, summary, note }) => matches(name, summary, note))
      .sort((a, b) => rolloutUrgency(b) - rolloutUrgency(a));
    const sites = fleet.sites
      .filter((site) => matches(site.name, site.labels, site.note, linkOf(site)))
      .sort((a, b) => siteUrgency(b) - siteUrgency(a));
    const onInput = ({ target }: Event): void =>
      this.setState({ search: (target as HTMLInputElement).value, showsAll: false });
    return section(
      'Fleet',
      remark(
        `${fleet.sites.filter(({ connected }) => connected).length} of ${fleet.sites.length} sites are connected.`,
      ),
      h('input', {
        type: 'search',
        'aria-label': 'Search',
        placeholder: 'Search by name, label or state',
        onInput,
      }),
      this.#list('rollouts', ['Rollout', 'Progress', 'State', 'Note'], rollouts.map(rolloutRow)),
      this.#list(
        'sites',
        ['Site', 'Link', 'Labels', 'Pending', 'Refused', 'Conflicts', 'Note'],
        sites.map((site) => this.#siteRow(site)),
      ),
    );
  }
}
