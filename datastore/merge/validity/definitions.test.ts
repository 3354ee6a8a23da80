import { expect, test } from '@jest/globals';
import { definitionKeysOf, marksOfDefinition } from './definitions.ts';

const integer = { type: 'integer' };
const struct = (properties: object, more: object = {}): object => ({ type: 'object', properties, ...more });
const rule = (text: string): object => ({ 'x-kubernetes-validations': [{ rule: text }] });
const marksOf = (openAPIV3Schema: object): string[] =>
  marksOfDefinition(Buffer.from(JSON.stringify({ spec: { versions: [{ schema: { openAPIV3Schema } }] } })));

test.each([
  [{ required: ['a'] }, []],
  [rule('self.a <= self.b'), ['{tied}1/spec/a/b']],
  [rule('self.?c.orValue(0) >= oldSelf.a'), ['{tied}1/spec/a/c']],
  [rule('self == oldSelf'), ['{tied}0/spec']],
  [rule('self.a < self.size()'), ['{tied}0/spec']],
  [rule('self.a < self.x__dash__y'), ['{tied}0/spec']],
  [{ oneOf: [{ required: ['a'] }, { required: ['b'] }] }, ['{tied}0/spec']],
  [{ maxProperties: 2 }, ['{tied}0/spec']],
])('a spec with %j has the ties %j', (more, marks) => {
  expect(marksOf(struct({ spec: struct({ a: integer, b: integer, c: integer }, more) }))).toEqual(marks);
});

test('rules about single values, lists and the name tie nothing', () => {
  const spec = struct({ a: { ...integer, ...rule('self > 0') }, b: { type: 'array', maxItems: 1 } });
  expect(marksOf(struct({ metadata: struct({}), spec }, rule('self.metadata.name == "a"')))).toEqual([]);
});

test('conditions with a limit are one value', () => {
  const status = struct({ conditions: { type: 'array', maxItems: 8 } });
  expect(marksOf(struct({ status }))).toEqual(['{tied}1/status/conditions']);
});

test('very many ties, or a definition that cannot be read, make the spec one value', () => {
  const range = struct({ a: integer, b: integer }, rule('self.a < self.b'));
  const spec = struct(Object.fromEntries(Array.from({ length: 50 }, (_, i) => [`range${i}`, range])));
  expect(marksOf(struct({ spec }))).toEqual(['{tied}0/spec']);
  expect(marksOfDefinition(Buffer.from('k8s:enc:aescbc:v1:'))).toEqual(['{tied}0/spec']);
});

test('the definition is found below any prefix, with or without a namespace', () => {
  const definition = 'apiextensions.k8s.io/customresourcedefinitions/pumps.example.test';
  expect(definitionKeysOf('/registry/example.test/pumps/default/a.b')).toEqual([`/registry/${definition}`]);
  expect(definitionKeysOf('/a.b/example.test/pumps/a')).toContain(`/a.b/${definition}`);
  expect(definitionKeysOf('/registry/pods/default/a')).toEqual([]);
});
