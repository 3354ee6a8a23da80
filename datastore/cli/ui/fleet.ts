/** Shortens the overview of a fleet to one row for each site and each rollout. */
import { printable } from '../../base/printable.ts';
import type { FleetOverview, RolloutOverview, SiteOverview } from '../../fleet/hub/overview.ts';
import type { FleetView, RolloutView, SiteView } from './overview.ts';

const NOTES_MAX = 3;

function noteOf(lines: readonly string[]): string {
  const all = lines.filter((line) => line !== '');
  const rest = all.length > NOTES_MAX ? [`and ${all.length - NOTES_MAX} more`] : [];
  return [...all.slice(0, NOTES_MAX).map(printable), ...rest].join('\n');
}

/** What keeps the copies of a rollout from being ready, failures first. */
const troublesOf = ({ sites }: RolloutOverview): { site: string; text: string }[] =>
  sites
    .toSorted((a, b) => Number(b.state === 'failing') - Number(a.state === 'failing'))
    .flatMap(({ name, copies: [worst] }) =>
      worst
        ? [{ site: name, text: `${worst.object} is ${worst.state}${worst.message && `: ${worst.message}`}` }]
        : [],
    );

const rolloutView = (rollout: RolloutOverview): RolloutView => ({
  name: printable(rollout.namespace || '(no namespace)'),
  ready: rollout.counts.ready,
  sites: rollout.sites.length,
  isFailing: rollout.phase === 'stopped' || rollout.counts.failing > 0,
  summary: `${rollout.phase}: ${rollout.summary}`,
  note: noteOf([rollout.reason, ...troublesOf(rollout).map(({ site, text }) => `${site}: ${text}`)]),
});

function siteView(site: SiteOverview, troubles: readonly string[], isFailing: boolean): SiteView {
  const {
    name,
    labels,
    connected,
    pending,
    conflicts,
    refused,
    message = '',
    held,
    refusedObjects = [],
  } = site;
  return {
    name,
    labels: Object.entries(labels)
      .map((label) => label.join('='))
      .join(' '),
    connected,
    isFailing,
    pending,
    conflicts,
    refused,
    note: noteOf([
      message,
      held,
      ...troubles,
      ...refusedObjects.map(({ key, reason }) => `${key}: ${reason}`),
    ]),
  };
}

export function fleetView({ sites, rollouts }: FleetOverview): FleetView {
  const troubles = Map.groupBy(rollouts.flatMap(troublesOf), ({ site }) => site);
  const failing = new Set(
    rollouts
      .flatMap((rollout) => rollout.sites.filter(({ state }) => state === 'failing'))
      .map(({ name }) => name),
  );
  return {
    sites: sites.map((site) =>
      siteView(site, troubles.get(site.name)?.map(({ text }) => text) ?? [], failing.has(site.name)),
    ),
    rollouts: rollouts.map(rolloutView),
  };
}
