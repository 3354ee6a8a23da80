/** docs/reference/metrics.md. */
import {
  metricDefinitions,
  metricGroups,
  type MetricDefinition,
} from '../../../datastore/server/metrics/definitions.ts';
import { code, page, prose, table } from './markdown.ts';

const definitions: readonly MetricDefinition[] = Object.values(metricDefinitions);

function row({ name, type, labels, help, buckets }: MetricDefinition): string[] {
  const range = buckets === undefined ? '' : `, ${buckets[0]} to ${buckets.at(-1)}`;
  return [code(name), type + range, labels.map(code).join(', '), prose(help)];
}

export const metricsMarkdown = (): string =>
  page('Metrics', 'datastore/server/metrics/definitions.ts', [
    `Every replica serves its metrics at \`/metrics\` on the client URLs and on \`--listen-metrics-urls\`. Those
under Gateway come from \`edgestore fleet hub\`, on \`--listen-metrics\`.`,
    `Names that begin with \`etcd_\` or \`grpc_\` mean the same as in etcd, so etcd's mixin and Zabbix's
template work. Their panels for Raft's proposals and the v2 API stay empty, because EdgeStore has neither. The
labels \`peer\`, \`To\` and \`From\` hold the name of another member.`,
    `Node's usual \`process_*\` and \`nodejs_*\` are there, too. The delay of the event loop is sampled every 10 ms
under load and every 250 ms otherwise, so a short pause of an idle replica may not show.`,
    ...metricGroups.flatMap((group) => [
      `## ${group}`,
      table(
        ['Metric', 'Type', 'Labels', 'Description'],
        definitions.filter((one) => one.group === group).map(row),
      ),
    ]),
  ]);
