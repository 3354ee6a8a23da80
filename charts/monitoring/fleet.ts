/** The dashboard and the alerts of a fleet, from the metrics of its gateways. They are in the hub's chart. */
import type { Alert } from './alerts.ts';
import type { Dashboard } from './dashboard.ts';
import { lines, number, table } from './panel.ts';

/** Every gateway reports all sites. The job tells hubs apart. */
const HUB = 'namespace, job';
const SELECTED = '{namespace=~"$namespace", job=~"$job"}';
const ofSites = (name: string, matchers = ''): string =>
  `max by (${HUB}, site) (edgestore_fleet_site_${name}${matchers})`;
const shown = (name: string): string => ofSites(name, SELECTED);
const rateBy = (metric: string, by: string): string =>
  `sum by (${by}) (rate(${metric}${SELECTED}[$__rate_interval]))`;

export const fleet: Dashboard = {
  uid: 'edgestore-fleet',
  title: 'EdgeStore / Fleet',
  description: 'The sites of a fleet, as its hub sees them, and its gateways.',
  source: 'gateways',
  variables: [
    {
      name: 'namespace',
      label: 'Namespace',
      query: 'label_values(edgestore_fleet_gateway_ready, namespace)',
      several: true,
    },
    {
      name: 'job',
      label: 'Hub',
      query: 'label_values(edgestore_fleet_gateway_ready{namespace=~"$namespace"}, job)',
      several: true,
    },
  ],
  rows: [
    {
      title: 'Sites',
      panels: [
        number(
          'Gateways ready',
          'none',
          'Without one, no change crosses.',
          `sum(edgestore_fleet_gateway_ready${SELECTED}) or vector(0)`,
          { limits: [1, 0.5] },
        ),
        number(
          'Sites',
          'none',
          'EdgeSites, also those that have not joined.',
          `sum(max by (${HUB}) (edgestore_fleet_sites${SELECTED}))`,
        ),
        number('Connected', 'none', 'Sites with a link.', `sum(${shown('connected')})`),
        number('Disconnected', 'none', 'Sites that work on alone.', `sum(1 - ${shown('connected')})`, {
          limits: [1, 10],
        }),
        number('Pending', 'none', 'Objects that wait to cross.', `sum(${shown('pending')})`),
        number('Refused', 'none', 'Objects that cannot cross.', `sum(${shown('refused')})`, {
          limits: [1, 10],
        }),
        table(
          'Least connected',
          'percentunit',
          'The share of the last day in which a site had a link.',
          `bottomk(20, min by (site) (avg_over_time(edgestore_fleet_site_connected${SELECTED}[1d])))`,
          { width: 8 },
        ),
        table(
          'Most refused objects',
          'none',
          '"edgestore fleet status" names them.',
          `topk(20, ${shown('refused')})`,
          { width: 8 },
        ),
        table(
          'Most lost changes',
          'none',
          '"edgestore fleet conflicts" lists them.',
          `topk(20, ${shown('conflicts')})`,
          { width: 8 },
        ),
        lines('Links over time', 'none', 'Sites with a link, and those that have joined.', {
          connected: `sum(${shown('connected')})`,
          joined: `count(${shown('connected')})`,
        }),
        lines('Longest backlogs', 'none', 'Objects that wait to cross.', {
          '{{site}}': `topk(10, ${shown('pending')})`,
        }),
        lines('Stopped rollouts', 'none', 'Rollouts of applications that have stopped.', {
          '{{job}}': `max by (${HUB}) (edgestore_fleet_rollouts_stopped${SELECTED})`,
        }),
        lines('Changes by sites', 'ops', 'Objects that sites write at the hub.', {
          '{{verb}}': rateBy('edgestore_fleet_pushes_total', 'verb'),
        }),
      ],
    },
    {
      title: 'Gateways',
      panels: [
        lines('Links', 'none', 'Sites at each gateway.', {
          '{{instance}}': `edgestore_fleet_links${SELECTED}`,
        }),
        lines('Rejected requests', 'reqps', 'For example of removed sites, or with expired tokens.', {
          '{{reason}}': rateBy('edgestore_fleet_rejections_total', 'reason'),
        }),
        lines('Fresh starts', 'ops', 'A gateway ends all its links when its store fails.', {
          '{{instance}}': rateBy('edgestore_fleet_gateway_restarts_total', 'instance'),
        }),
        lines('Gateway memory', 'bytes', 'Resident memory.', {
          '{{instance}}': `process_resident_memory_bytes${SELECTED}`,
        }),
        lines('Gateway CPU', 'short', 'In cores. A gateway can use about one.', {
          '{{instance}}': rateBy('process_cpu_seconds_total', 'instance'),
        }),
      ],
    },
  ],
};

const CONNECTED = `${ofSites('connected')} == 1`;

export const fleetAlerts: readonly Alert[] = [
  {
    name: 'FleetHubDown',
    severity: 'critical',
    source: 'gateways',
    for: '5m',
    // The second part stands for gateways that no longer exist.
    value:
      `(sum by (${HUB}) (edgestore_fleet_gateway_ready) or ` +
      `sum by (${HUB}) (last_over_time(edgestore_fleet_gateway_ready[1d]) * 0))`,
    condition: '== 0',
    summary: 'No gateway of a fleet serves its sites.',
    description: 'No gateway of {{ $labels.job }} has been ready for 5 minutes. The sites work on alone.',
  },
  {
    name: 'FleetSiteDisconnected',
    severity: 'warning',
    source: 'gateways',
    for: '15m',
    value: ofSites('connected'),
    condition: '== 0',
    summary: 'A site has no link to its hub.',
    description: '{{ $labels.site }} has had no link for 15 minutes. The hub shows its last known objects.',
  },
  {
    name: 'FleetSiteBehind',
    severity: 'warning',
    source: 'gateways',
    for: '30m',
    value: ofSites('pending'),
    // Some changes of status are always waiting.
    condition: '> 100',
    where: CONNECTED,
    summary: 'The changes of a connected site do not get through.',
    description: '{{ $value }} objects of {{ $labels.site }} wait to cross, although it is connected.',
  },
  {
    name: 'FleetObjectsRefused',
    severity: 'warning',
    source: 'gateways',
    for: '15m',
    value: ofSites('refused'),
    condition: '> 0',
    summary: 'Objects cannot cross between a site and its hub.',
    description: '{{ $value }} objects of {{ $labels.site }} cannot cross. All its other objects do.',
  },
  {
    name: 'FleetRolloutStopped',
    severity: 'warning',
    source: 'gateways',
    for: '15m',
    value: `max by (${HUB}) (edgestore_fleet_rollouts_stopped)`,
    condition: '> 0',
    summary: 'The rollout of an application has stopped.',
    description: '{{ $value }} rollouts of {{ $labels.job }} have been stopped for 15 minutes.',
  },
];
