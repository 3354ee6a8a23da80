import { expect, test } from '@jest/globals';
import { decode, encode } from '../../merge/codec/codec.ts';
import { cborCorpusPath, corpus } from '../../merge/testing/corpus.ts';
import { textAt } from '../../merge/tree.ts';
import { poisons, sampleOf, samples } from '../../testing/fleet/corpus.ts';
import { admit, problemOfPath } from './admission.ts';

function admitChanged(kind, from, to) {
  const { resource, path, value } = sampleOf(kind);
  const text = Buffer.from(value).toString();
  expect(text).toMatch(from);
  return admit(resource, path, Buffer.from(text.replace(from, to)));
}

test('real objects of each kind pass unchanged', () => {
  for (const { title, resource, path, value } of samples.filter((sample) => sample.resource.isOwn)) {
    const object = problemOfPath('berlin', resource, path) ?? admit(resource, path, value);
    expect([title, typeof object === 'string' ? object : Buffer.compare(encode(object), value)]).toEqual([
      title,
      0,
    ]);
  }
});

test('a custom resource in CBOR is stored as JSON', () => {
  const value = corpus(cborCorpusPath).get('cbor');
  const { kind, apiVersion, tree } = decode(value);
  const [namespace, name] = ['namespace', 'name'].map((field) => textAt(tree, 'metadata', field));
  const object = admit({ kind, apiVersions: [apiVersion] }, { namespace, name }, value);
  expect(JSON.parse(Buffer.from(encode(object)).toString()).kind).toBe(kind);
});

test('what has valid types and would still break a list is refused', () => {
  for (const [{ resource, path, value }, reason] of poisons)
    expect(admit(resource, path, value)).toMatch(reason);
});

test.each(
  [
    ['Deployment', '"replicas":0', '"replicas":2147483648', 'spec.replicas is not a valid int32'],
    ['Deployment', '"replicas":0', '"replicas":0,"replicas":"x"', 'spec.replicas is not a valid int32'],
    ['Deployment', '"replicas":0', '"Replicas":"x"', 'spec.Replicas is a field of a newer'],
    ['Deployment', '"apps/v1"', '"apps/v2"', 'the hub has only Deployment of apps/v1'],
    [
      'Deployment',
      '"namespace":"corpus"',
      '"namespace":"corpus","namespace":"paris--a"',
      'not that of its key',
    ],
    ['Deployment', /"uid":"[^"]*"/, '"uid":""', 'it has no uid'],
    ['Deployment', /"creationTimestamp":"[^"]*"/, '"creationTimestamp":"2026-02-30T00:00:00Z"', 'valid time'],
    ['Deployment', '"changed"', '"edgestore.dev/label-at-site"', 'is reserved'],
    ['Deployment', /^/, 'k8s:enc:aescbc:v1:', 'it is encrypted'],
    ['PersistentVolumeClaim', '"5Gi"', '"1e999999999"', 'not a valid quantity'],
    ['Secret', '"data":{', '"data":{"a":"not base64",', 'not a valid bytes'],
    ['Thing', '"ratio":0.1', '"ratio":1e999', 'too large a number'],
    ['Thing', '"fieldsV1":{', '"fieldsV1":{"a":1e999,"a":1,', 'not a valid raw'],
    [
      'Thing',
      '"fieldsV1":{',
      `"fieldsV1":{"a":${'['.repeat(40_000)}${']'.repeat(40_000)},`,
      'not a valid raw',
    ],
    ['Thing', '"ratio":0.1', `"ratio":[${'1,'.repeat(5_000)}1]`, 'too many fields to be checked'],
    ['Thing', /^\{/, '{"\u212aind":5,', 'would be taken for its kind'],
    ['Thing', /^\{/, '{"items":[],', 'would take it for a list'],
    ['Thing', '"ratio":0.1', `"ratio":"${'x'.repeat(1_200_000)}"`, 'larger than 1200000 bytes'],
  ].map((row) => [row.at(-1), ...row]),
)('refused: %s', (reason, kind, from, to) => {
  expect(admitChanged(kind, from, to)).toContain(reason);
});

test('of a field that occurs twice, only the checked one is stored', () => {
  const object = admitChanged('Deployment', '"replicas":0', '"replicas":"x","replicas":0');
  expect(Buffer.compare(encode(object), sampleOf('Deployment').value)).toBe(0);
});
