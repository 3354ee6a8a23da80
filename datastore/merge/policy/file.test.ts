import { expect, test } from '@jest/globals';
import { deployment, mustDecode } from '../testing/objects.ts';
import { CompiledPolicy } from './compiled-policy.ts';
import { parsePolicy } from './file.ts';
import { defaultPolicy } from './default-policy.ts';

const object = mustDecode(deployment(new Map([['u', '1']])));

test('a policy file replaces the default policy or extends it', () => {
  const whole = new CompiledPolicy(
    parsePolicy('{"common": {}, "kinds": [{"kinds": ["builtin", "custom"], "merge": "whole"}]}'),
  );
  expect(whole.forObject(object)!.merge).toBe('whole');
  const extended = new CompiledPolicy(
    parsePolicy(
      'extends: default\nkinds:\n- kinds: [apps/Deployment]\n  merge: field\n' +
        '  fields:\n    spec.replicas: smallest\n    spec.template: leaf\n',
    ),
  );
  expect(extended.forObject(object)!.fields).toEqual({
    'spec.replicas': 'smallest',
    'spec.template': 'leaf',
  });
  expect(extended.forObject({ ...object, kind: 'StatefulSet' })!.fields!['spec.replicas']).toBe('largest');
  expect(new Set([whole.hash, extended.hash, new CompiledPolicy(defaultPolicy).hash]).size).toBe(3);
});

test('a policy that extends the default validates, unless it says otherwise', () => {
  const texts = ['extends: default', 'extends: default\nvalidate: false', 'validate: true', ''];
  const policies = texts.map((text) => new CompiledPolicy(parsePolicy(`${text}\nkinds: []`)));
  expect(policies.map(({ validates }) => validates)).toEqual([true, false, true, false]);
});

test.each([
  ['[1', 'neither JSON nor YAML'],
  ['7', 'not an object'],
  ['kinds: {}', '"kinds" must be a list'],
  ['kind: []', 'unknown field "kind"'],
  ['extends: mine\nkinds: []', '"extends" can only be'],
  ['validate: 1\nkinds: []', '"validate" must be true or false'],
  ['kinds: [Pod]', 'row 1 of kinds: must be an object'],
  ['kinds: [{kinds: [Pod], merge: half}]', 'row 1 of kinds: "merge" must be field or whole'],
  ['kinds: [{kinds: [Pod], merge: whole, light: 1}]', 'row 1 of kinds: "light" must be true or false'],
  ['kinds: [{kinds: [Pod], merge: field, fields: {spec: most}}]', 'the rule of spec must be one of'],
  ['kinds: [{kinds: [Pod], merge: field, fields: {spec: {unit: "a b"}}}]', 'the rule of spec must be one of'],
  ['kinds: [{kinds: [Pod], merge: field, fields: {spec: {keys: [a], unit: b}}}]', 'must be one of'],
  ['kinds: [{kinds: [Pod], merge: field, checks: [nothing]}]', 'unknown check "nothing"'],
  ['kinds: [{kinds: Pod, merge: field}]', 'must be a list of names'],
])('%s is refused', (text, reason) => expect(() => parsePolicy(text)).toThrow(reason));
