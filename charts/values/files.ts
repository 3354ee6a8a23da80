/** Generates the chart's files with values: path (from the repository's root) → contents. */
import { hubValues } from './hub.ts';
import type { ChartValue, ValueGroup } from './value.ts';
import { values } from './values.ts';

const COMMENT_COLUMNS = 100;

export const valuesFiles = (): Map<string, string> =>
  new Map([
    ...filesOf('edgestore', 'values.ts', values),
    ...filesOf('edgestore-hub', 'hub.ts', hubValues),
    ['charts/edgestore/README.md', readme()],
  ]);

function filesOf(chart: string, source: string, all: ValueGroup): [string, string][] {
  const jsonSchema = { $schema: 'http://json-schema.org/draft-07/schema#', ...schema(all, true) };
  return [
    [
      `charts/${chart}/values.yaml`,
      `# Generated from charts/values/${source} by npm run generate. Do not edit.\n${yaml(all, '')}`,
    ],
    [`charts/${chart}/values.schema.json`, `${JSON.stringify(jsonSchema, null, 2)}\n`],
  ];
}

/** A YAML comment, wrapped at COMMENT_COLUMNS. */
function comment(text: string, indent: string): string {
  if (text === '') return '';
  const lines = [`${indent}#`];
  for (const word of text.split(' ')) {
    const line = `${lines.at(-1)} ${word}`;
    if (line.length > COMMENT_COLUMNS) lines.push(`${indent}# ${word}`);
    else lines[lines.length - 1] = line;
  }
  return `${lines.join('\n')}\n`;
}

function yaml(group: ValueGroup, indent: string): string {
  return Object.entries(group.fields)
    .map(([key, value]) => {
      const blank = indent === '' ? '\n' : '';
      return value.kind === 'group'
        ? `${blank}${comment(value.help, indent)}${indent}${key}:\n${yaml(value, `${indent}  `)}`
        : `${blank}${comment(value.help, indent)}${indent}${key}: ${JSON.stringify(value.default)}\n`;
    })
    .join('');
}

/** @param top whether this is the root, where Helm passes `global` to every chart */
function schema(value: ChartValue, top = false): object {
  const description = value.help === '' ? {} : { description: value.help };
  if (value.kind === 'leaf') return { ...description, ...value.schema };
  const properties = Object.fromEntries(
    Object.entries(value.fields).map(([key, field]) => [key, schema(field)]),
  );
  return {
    ...description,
    type: 'object',
    additionalProperties: false,
    properties: { ...properties, ...(top ? { global: { type: 'object' } } : {}) },
  };
}

function readme(): string {
  return `<!-- Generated from charts/values/values.ts by npm run generate. Do not edit. -->
# EdgeStore Helm chart

This chart installs the EdgeStore operator and the CustomResourceDefinitions for EdgeStores and backups.

    helm install edgestore charts/edgestore --namespace edgestore --create-namespace
    helm test edgestore --namespace edgestore

\`helm upgrade\` also upgrades the CustomResourceDefinitions, which are templates of the chart.
\`helm uninstall\` keeps them, together with all EdgeStores, which
keep serving; see \`crds.keep\`. To install the chart again under another release name, transfer the
CustomResourceDefinitions with \`helm install OTHER ... --take-ownership\`.

**Upgrading.** \`helm upgrade\` restarts the replicas of all EdgeStores, one at a time, also those with
\`spec.image\`. An EdgeStore with a single replica is unavailable for some seconds. Your own NetworkPolicies
must let the operator connect to port 2382.

Existing EdgeStores keep their TLS and NetworkPolicy settings. But if you use \`kubectl replace\`, or delete
an EdgeStore and create it again, write \`tls: {client: {source: None}}\` and
\`networkPolicy: {enabled: false}\` into the manifest. Otherwise, its clients lose access.

All pods meet the Pod Security Standard *restricted*.

[values.yaml](values.yaml) describes every value, and so does \`helm show values\`. The manual has them as a
[table](../../docs/reference/chart-values.md). Helm rejects unknown values.

## Monitoring

With the Prometheus Operator and the dashboard sidecar of Grafana, one value scrapes the replicas of all
EdgeStores and the operator, and installs the alerts and the dashboards:

    --set monitoring.enabled=true

To scrape only some EdgeStores, set \`spec.monitoring.enabled\` in these instead. For a plain Prometheus, use
[prometheus/kubernetes.yaml](prometheus/kubernetes.yaml). [Monitoring](../../docs/operations/monitoring.md) has
the steps, and shows how to make an alert fire.
`;
}
