/** docs/metrics.md. */
import { metricDefinitions, metricGroups } from './definitions.ts';
import type { MetricDefinition } from './definitions.ts';

const definitions: readonly MetricDefinition[] = Object.values(metricDefinitions);

function tableRow({ name, type, labels, help, buckets }: MetricDefinition): string {
  const range =
    buckets === undefined ? '' : ` ${buckets.length} buckets from ${buckets[0]} to ${buckets.at(-1)}.`;
  return `| \`${name}\` | ${type} | ${labels.map((label) => `\`${label}\``).join(' ')} | ${help}${range} |`;
}

export function metricsMarkdown(): string {
  const tables = metricGroups.map((group) => {
    const rows = definitions.filter((definition) => definition.group === group).map(tableRow);
    return `## ${group}\n\n| metric | type | labels | description |\n|---|---|---|---|\n${rows.join('\n')}\n`;
  });
  return `<!-- Generated from datastore/telemetry/definitions.ts by npm run generate. Do not edit. -->
# Metrics

Every replica serves its metrics at \`/metrics\` on the client URLs and on \`--listen-metrics-urls\`. Those
under Gateway come from \`edgestore fleet hub\`, on \`--listen-metrics\`.

Metrics whose names begin with \`etcd_\` or \`grpc_\` mean the same as in etcd, so dashboards and alerts for
etcd work. Metrics of etcd that have no meaning here, such as those of Raft proposals, do not exist. The label
\`peer\` is the name of another member.

The usual metrics of a Node process are there, too (\`process_*\` and \`nodejs_*\`): CPU, memory, file
descriptors, garbage collection, and the delay of the event loop (\`nodejs_eventloop_lag_*\`). The delay is
sampled every 10 ms under load and every 250 ms otherwise, so a single short pause of an idle replica may not
show.

${tables.join('\n')}`;
}
