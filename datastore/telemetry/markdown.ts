/** docs/reference/metrics.md. */
import { metricDefinitions, metricGroups } from './definitions.ts';
import type { MetricDefinition } from './definitions.ts';

const definitions: readonly MetricDefinition[] = Object.values(metricDefinitions);

function item({ name, type, labels, help, buckets }: MetricDefinition): string {
  const series = labels.length === 0 ? name : `${name}{${labels.join(',')}}`;
  const range = buckets === undefined ? '' : `, ${buckets[0]} to ${buckets.at(-1)}`;
  return `- \`${series}\` (${type}${range}): ${help}`;
}

export function metricsMarkdown(): string {
  const sections = metricGroups.map((group) => {
    const items = definitions.filter((definition) => definition.group === group).map(item);
    return `## ${group}\n\n${items.join('\n')}\n`;
  });
  return `<!-- Generated from datastore/telemetry/definitions.ts by npm run generate. Do not edit. -->
# Metrics

Every replica serves its metrics at \`/metrics\` on the client URLs and on \`--listen-metrics-urls\`. Those
under Gateway come from \`edgestore fleet hub\`, on \`--listen-metrics\`.

Names that begin with \`etcd_\` or \`grpc_\` mean the same as in etcd, so its dashboards and alerts work,
except for Raft. The label \`peer\` is the name of another member.

Node's usual \`process_*\` and \`nodejs_*\` are there, too. The delay of the event loop is sampled every 10 ms
under load and every 250 ms otherwise, so a short pause of an idle replica may not show.

${sections.join('\n')}`;
}
