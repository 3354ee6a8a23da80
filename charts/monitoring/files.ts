/**
 * Generates dashboards, alert rules and the index of runbooks, by path from the repository's root.
 */
import { dump } from 'js-yaml';
import { alerts, ruleFile } from './alerts.ts';
import { dashboardJson, type Dashboard } from './dashboard.ts';
import { fleet, fleetAlerts } from './fleet.ts';
import { operator } from './operator.ts';
import { overview } from './overview.ts';
import { replica } from './replica.ts';

/** Dashboards by file name. */
export const dashboards: Readonly<Record<string, Dashboard>> = {
  'edgestore-overview': overview,
  'edgestore-replica': replica,
  'edgestore-operator': operator,
};

/** What each chart has: its dashboards, the name of its rule file, and its alerts. */
export const monitoredCharts = [
  { chart: 'edgestore', dashboards, rules: 'edgestore', alerts },
  {
    chart: 'edgestore-hub',
    dashboards: { 'edgestore-fleet': fleet },
    rules: 'edgestore-fleet',
    alerts: fleetAlerts,
  },
] as const;

export function monitoringFiles(): Map<string, string> {
  const files = new Map<string, string>();
  for (const { chart, dashboards, rules, alerts } of monitoredCharts) {
    for (const [name, dashboard] of Object.entries(dashboards))
      files.set(
        `charts/${chart}/dashboards/${name}.json`,
        `${JSON.stringify(dashboardJson(dashboard), null, 1)}\n`,
      );
    files.set(
      `charts/${chart}/rules/${rules}.yaml`,
      '# Generated from charts/monitoring/ by npm run generate. Do not edit.\n' +
        dump(ruleFile(alerts), { lineWidth: -1 }),
    );
  }
  files.set('docs/runbooks/README.md', runbookIndex());
  return files;
}

function runbookIndex(): string {
  const names = new Set([...alerts, ...fleetAlerts].map(({ name }) => name));
  return `<!-- Generated from charts/monitoring/alerts.ts by npm run generate. Do not edit. -->

# Runbooks

Each alert has a runbook. [Monitoring](../operations/monitoring.md) says how to install the alerts;
[the rule file](../../charts/edgestore/rules/edgestore.yaml) has their expressions. Those of a fleet come with
[the chart of its hub](../../charts/edgestore-hub/rules/edgestore-fleet.yaml).

${[...names].map((name) => `- [${name}](${name}.md)`).join('\n')}

Most alerts indicate reduced redundancy, and not that requests fail. [ReplicaNotServing](ReplicaNotServing.md)
and [EdgeStoreNoPrimary](EdgeStoreNoPrimary.md) mean that they do, for example in a group that has
[lost its quorum](../groups.md#without-a-quorum).

## Commands

In Kubernetes, run \`edgestore\` commands in the pod of the replica:

    kubectl exec -n NAMESPACE POD -- edgestore status

For \`etcdctl\`, which is not in the image, forward the port. This also works while the pod is not ready:

    for f in ca.crt tls.crt tls.key; do
      kubectl get secret -n NAMESPACE NAME-client-credentials \\
        -o go-template="{{index .data \\"$f\\" | base64decode}}" >$f
    done
    kubectl port-forward -n NAMESPACE POD 2379 &
    export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
    export ETCDCTL_CACERT=ca.crt ETCDCTL_CERT=tls.crt ETCDCTL_KEY=tls.key
`;
}
