/** Custom resources whose definitions relate fields in each way that a schema can. */
import type { Edit, JsonObject, Theme } from './edit.ts';
import { metadataTheme, type Subject } from './subjects.ts';

const GROUP = 'validity.example.test';

const integer = { type: 'integer' };
const string = { type: 'string' };
const struct = (properties: JsonObject, more: JsonObject = {}): JsonObject => ({
  type: 'object',
  properties,
  ...more,
});
const rules = (...texts: readonly string[]): JsonObject => ({
  'x-kubernetes-validations': texts.map((rule) => ({ rule })),
});
const range = struct(
  { low: integer, high: integer, note: string },
  { required: ['low', 'high'], ...rules('self.low <= self.high') },
);
const conditions = {
  type: 'array',
  items: struct({ type: string, status: string }, { required: ['type'] }),
  maxItems: 2,
};

const theme = (name: string, ...edits: readonly Edit[]): Theme => ({ name, edits });

function custom(
  kind: string,
  schema: JsonObject,
  fields: JsonObject,
  themes: readonly Theme[],
): Subject & { readonly definition: JsonObject } {
  const plural = `${kind.toLowerCase()}s`;
  const version = { name: 'v1', served: true, storage: true, subresources: { status: {} } };
  return {
    object: { apiVersion: `${GROUP}/v1`, kind, ...fields },
    resource: plural,
    stored: `${GROUP}/${plural}`,
    themes,
    definition: {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: `${plural}.${GROUP}` },
      spec: {
        group: GROUP,
        scope: 'Namespaced',
        names: { plural, kind },
        versions: [{ ...version, schema: { openAPIV3Schema: schema } }],
      },
    },
  };
}

export const customSubjects = [
  custom(
    'Pump',
    struct({
      spec: struct(
        {
          range,
          ranges: { type: 'object', additionalProperties: range },
          source: struct(
            { file: string, url: string },
            { oneOf: [{ required: ['file'] }, { required: ['url'] }] },
          ),
          alert: struct(
            { mail: string, phone: string },
            { anyOf: [{ required: ['mail'] }, { required: ['phone'] }] },
          ),
          tags: { type: 'object', additionalProperties: string, maxProperties: 2 },
          steps: { type: 'array', items: string, maxItems: 2 },
          manual: { type: 'boolean' },
          schedule: string,
        },
        rules('!has(self.schedule) || !self.?manual.orValue(false)'),
      ),
      status: struct({ phase: string, conditions }),
    }),
    {
      spec: {
        range: { low: 1, high: 9 },
        ranges: { a: { low: 1, high: 9 } },
        source: { file: 'a' },
        alert: { mail: 'a', phone: 'a' },
        tags: { c: 'c' },
        steps: ['a'],
      },
    },
    [
      theme(
        'rules in CEL',
        ...['spec/range', 'spec/ranges/a'].flatMap((path) => [
          { [`${path}/low`]: 7 },
          { [`${path}/high`]: 3 },
        ]),
        { 'spec/manual': true },
        { 'spec/schedule': 'a' },
      ),
      theme(
        'keywords',
        { 'spec/source/file': 'b' },
        { 'spec/source': { url: 'a' } },
        { 'spec/alert/mail': undefined },
        { 'spec/alert/phone': undefined },
        ...['a', 'b'].flatMap((name) => [{ [`spec/tags/${name}`]: name }, { 'spec/steps/+': name }]),
      ),
      {
        ...theme('conditions', ...['a', 'b'].map((type) => ({ 'status/conditions/+': { type } }))),
        base: { 'status/conditions': [{ type: 'c' }] },
      },
      metadataTheme,
    ],
  ),
  custom(
    'Valve',
    struct(
      {
        size: integer,
        spec: struct({ flow: integer, a: string, b: string }),
        status: struct({ flow: integer }),
      },
      rules('self.spec.flow <= self.size', '!has(self.status) || self.status.?flow.orValue(0) <= self.size'),
    ),
    { size: 9, spec: { flow: 1 } },
    [theme('rules at the root', { size: 3 }, { 'spec/flow': 7 }, { 'status/flow': 7 })],
  ),
  custom(
    'Tank',
    struct({ spec: struct({ a: string, b: string }), status: struct({ a: string }) }),
    { spec: {} },
    [theme('size', ...['a', 'b'].map((name) => ({ [`spec/${name}`]: 'x'.repeat(900_000) })))],
  ),
];
