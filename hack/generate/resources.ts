/** Generates the reference of the custom resources and of the charts' values. */
import { hubValues } from '../../charts/values/hub.ts';
import type { ChartValue } from '../../charts/values/value.ts';
import { values } from '../../charts/values/values.ts';
import { edgeSiteDefinition } from '../../datastore/fleet/hub/definition.ts';
import { backupDefinition } from '../../operator/resource/backup.ts';
import { customResourceDefinition } from '../../operator/resource/edgestore.ts';
import { code, page, prose, table } from './reference/markdown.ts';

/** What the pages show of an OpenAPI schema. */
interface FieldSchema {
  readonly type?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly string[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, FieldSchema>>;
  readonly items?: FieldSchema;
  readonly additionalProperties?: FieldSchema | boolean;
}

interface ResourceDefinition {
  readonly spec: {
    readonly group: string;
    readonly scope: string;
    readonly names: { readonly kind: string; readonly shortNames?: readonly string[] };
    readonly versions: readonly {
      readonly name: string;
      readonly schema: { readonly openAPIV3Schema: FieldSchema };
    }[];
  };
}

function typeOf({ type, enum: choices, items, additionalProperties }: FieldSchema): string {
  if (choices !== undefined) return choices.map(code).join(', ');
  if (type === 'array') return items === undefined ? 'list' : `list of ${typeOf(items)}`;
  if (typeof additionalProperties === 'object') return `map of ${typeOf(additionalProperties)}`;
  return type ?? 'integer or string';
}

const literal = (value: unknown): string =>
  code(typeof value === 'string' ? value : (JSON.stringify(value) ?? ''));

/** A row for each field below `path`. */
function fieldRows(path: string, { properties = {}, required = [], items }: FieldSchema): string[][] {
  if (items !== undefined) return fieldRows(`${path}[]`, items);
  return Object.entries(properties).flatMap(([name, field]) => [
    [
      code(`${path}.${name}`),
      typeOf(field),
      required.includes(name) ? 'required' : field.properties === undefined ? literal(field.default) : '',
      prose(field.description ?? ''),
    ],
    ...fieldRows(`${path}.${name}`, field),
  ]);
}

function resourceSection({ spec: { group, scope, names, versions } }: ResourceDefinition): string[] {
  const { name: version, schema } = versions[0]!;
  const { description = '', properties: { spec = {}, status = {} } = {} } = schema.openAPIV3Schema;
  const short =
    names.shortNames === undefined
      ? ''
      : ` kubectl also knows it as ${names.shortNames.map(code).join(' and ')}.`;
  return [
    `## ${names.kind}`,
    `${prose(description)} Its API version is ${code(`${group}/${version}`)}, and it ` +
      `${scope === 'Namespaced' ? 'belongs to a' : 'has no'} namespace.${short}`,
    `### ${names.kind} spec`,
    table(['Field', 'Type', 'Default', 'Description'], fieldRows('spec', spec)),
    `### ${names.kind} status`,
    table(
      ['Field', 'Type', 'Description'],
      fieldRows('status', status).map((row) => row.toSpliced(2, 1)),
    ),
  ];
}

function valueRows(path: readonly string[], value: ChartValue): string[][] {
  const name = code(path.join('.'));
  if (value.kind === 'leaf') return [[name, typeOf(value.schema), literal(value.default), prose(value.help)]];
  return [
    ...(path.length === 0 ? [] : [[`**${name}**`, '', '', prose(value.help)]]),
    ...Object.entries(value.fields).flatMap(([key, field]) => valueRows([...path, key], field)),
  ];
}

const valueTable = (all: ChartValue): string =>
  table(['Value', 'Type', 'Default', 'Description'], valueRows([], all));

export function resourceReference(): Map<string, string> {
  const definitions: object[] = [customResourceDefinition(), backupDefinition(), edgeSiteDefinition];
  return new Map([
    [
      'docs/reference/resources.md',
      page('Custom resources', 'the schemas of crds/', [
        'The operator manages [EdgeStores](#edgestore) and [EdgeStoreBackups](#edgestorebackup), and the hub of a\n' +
          'fleet has [EdgeSites](#edgesite). `kubectl explain` shows the same descriptions, and the\n' +
          '[samples](../../crds/samples/) are complete manifests. A field that is marked as required must be set\n' +
          'whenever its parent is.',
        ...(definitions as ResourceDefinition[]).flatMap(resourceSection),
      ]),
    ],
    [
      'docs/reference/chart-values.md',
      page('Values of the Helm charts', 'charts/values/', [
        'Set a value with `helm install --set NAME=VALUE`, or in a file of values. Helm rejects unknown names.',
        '## The operator: charts/edgestore',
        valueTable(values),
        '## The hub of a fleet: charts/edgestore-hub',
        valueTable(hubValues),
      ]),
    ],
  ]);
}
