/**
 * Generates dashboards, alert rules and the index of runbooks: path (from the repository's root) → contents.
 */
import { dump } from 'js-yaml';
import { alertNames, alerts, ruleFile } from './alerts.ts';
import { dashboardJson } from './dashboard.ts';
import type { Dashboard } from './dashboard.ts';
import { operator } from './operator.ts';
import { overview } from './overview.ts';
import { replica } from './replica.ts';

/** Dashboards by file name. */
export const dashboards: Readonly<Record<string, Dashboard>> = {
  'edgestore-overview': overview,
  'edgestore-replica': replica,
  'edgestore-operator': operator,
};

export function monitoringFiles(): Map<string, string> {
  const files = new Map<string, string>();
  for (const [name, dashboard] of Object.entries(dashboards))
    files.set(
      `charts/edgestore/dashboards/${name}.json`,
      `${JSON.stringify(dashboardJson(dashboard), null, 1)}\n`,
    );
  const rules = dump(ruleFile(), { lineWidth: -1 });
  files.set(
    'charts/edgestore/rules/edgestore.yaml',
    `# Generated from charts/monitoring/alerts.ts by npm run generate. Do not edit.\n${rules}`,
  );
  files.set('docs/runbooks/README.md', runbookIndex());
  return files;
}

/** A Markdown table with padded columns, as prettier formats it. */
function markdownTable(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) =>
    Math.max(...rows.map((cells) => (cells[column] ?? '').length)),
  );
  const lines = rows.map((cells) => `| ${cells.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join(' | ')} |`);
  lines.splice(1, 0, `| ${widths.map((width) => '-'.repeat(width)).join(' | ')} |`);
  return lines.join('\n');
}

function runbookIndex(): string {
  const rows = alertNames.map((name) => {
    const rules = alerts.filter((alert) => alert.name === name);
    return [
      `[${name}](${name}.md)`,
      rules.map(({ severity }) => severity).join(', '),
      rules[0]?.summary ?? '',
    ];
  });
  return `<!-- Generated from charts/monitoring/alerts.ts by npm run generate. Do not edit. -->

# Runbooks

Each alert has a runbook. The [chart](../../charts/edgestore/README.md#monitoring) installs the alerts;
[its rule file](../../charts/edgestore/rules/edgestore.yaml) has their expressions.

${markdownTable([['alert', 'severity', 'summary'], ...rows])}

Since every replica serves reads and writes on its own, most alerts indicate reduced redundancy, and not that
requests fail. Requests fail when a replica does not serve, that is, when \`etcd_server_has_leader\` is 0.

## Commands

In Kubernetes, run \`edgestore\` commands in the pod of the replica:

    kubectl exec -n NAMESPACE POD -- edgestore status

For \`etcdctl\`, which is not in the image, forward the port. This also works while the pod is not ready:

    for f in ca.crt tls.crt tls.key; do
      kubectl get secret -n NAMESPACE NAME-client-tls \\
        -o go-template="{{index .data \\"$f\\" | base64decode}}" >$f
    done
    kubectl port-forward -n NAMESPACE POD 2379 &
    export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
    export ETCDCTL_CACERT=ca.crt ETCDCTL_CERT=tls.crt ETCDCTL_KEY=tls.key
`;
}
