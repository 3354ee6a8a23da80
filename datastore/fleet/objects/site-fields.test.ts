import { expect, test } from '@jest/globals';
import { decode, encode } from '../../merge/codec/codec.ts';
import { bool, bytes, itemsAt, replaceAt, string, textAt } from '../../merge/tree.ts';
import { sampleOf } from '../../testing/fleet/corpus.ts';
import { asAllocatedAtSite } from '../apiserver/allocated.ts';
import { armedForSites } from '../sharing/sites-only.ts';
import { droppedFields } from './dropped.ts';
import { verdictOf } from './health.ts';
import { toSite } from './names.ts';
import { ADDRESSES_AT_SITES } from './service-addresses.ts';
import { ADDED_BY_HUB } from './status-schema.ts';

const object = (type, body, metadata = {}) => {
  const [apiVersion, kind] = type.split(' ');
  return decode(
    Buffer.from(
      JSON.stringify({ kind, apiVersion, metadata: { name: 'x', uid: 'x', ...metadata }, ...body }),
    ),
  );
};
const plain = (one) => JSON.parse(Buffer.from(encode(one)).toString());
const set = (one, path, node) => ({ ...one, tree: replaceAt(one.tree, path.split('.'), node) });

const DUAL = {
  clusterIP: '10.95.0.9',
  clusterIPs: ['10.95.0.9', 'fd5e:ed6e:95::9'],
  ipFamilies: ['IPv4', 'IPv6'],
};
const service = (spec, metadata) =>
  object('v1 Service', { spec: { selector: { a: 'b' }, ...spec } }, metadata);

test('sites get the addresses that the author has named, and not the note of them', () => {
  const annotations = { [ADDRESSES_AT_SITES]: 'fd00::5,10.96.0.5' };
  const atHub = service(
    { ...DUAL, ipFamilyPolicy: 'RequireDualStack' },
    { namespace: 'berlin--shop', annotations },
  );
  for (const sent of [
    armedForSites(atHub),
    toSite({ resource: 'services/specs', namespace: 'shop', name: 'x' }, atHub),
  ]) {
    expect(plain(sent).spec).toMatchObject({
      clusterIP: 'fd00::5',
      clusterIPs: ['fd00::5', '10.96.0.5'],
      ipFamilies: ['IPv6', 'IPv4'],
    });
    expect(plain(sent).metadata.annotations).toBeUndefined();
  }
});

test.each([
  ['PreferDualStack', DUAL, ['IPv4']],
  ['PreferDualStack', { ...DUAL, clusterIP: 'None', clusterIPs: ['None'] }, ['IPv4']],
  ['RequireDualStack', DUAL, ['IPv4', 'IPv6']],
])('with %s, only the families that a Service needs are sent', (ipFamilyPolicy, addresses, families) => {
  expect(plain(armedForSites(service({ ...addresses, ipFamilyPolicy }))).spec.ipFamilies).toEqual(families);
});

test('a site keeps the second family that it has added to the one that the author has named', () => {
  const managedFields = [{ fieldsV1: { 'f:spec': { 'f:ipFamilies': {}, 'f:ipFamilyPolicy': {} } } }];
  const ofSite = {
    clusterIP: '10.96.0.1',
    clusterIPs: ['10.96.0.1', 'fd00::1'],
    ipFamilies: ['IPv4', 'IPv6'],
  };
  const sent = armedForSites(service({ ...DUAL, ipFamilyPolicy: 'PreferDualStack' }, { managedFields }));
  expect(plain(asAllocatedAtSite(sent, service(ofSite))).spec).toMatchObject(ofSite);
});

const ADDED = { description: ADDED_BY_HUB, 'x-kubernetes-preserve-unknown-fields': true };
const struct = (properties) => ({ type: 'object', ...(properties && { properties }) });
const text = { type: 'string', description: JSON.stringify({ status: ADDED }) };

test.each([
  [struct({ status: ADDED }), struct()],
  [struct({ spec: text, status: ADDED, zone: text }), struct({ spec: text, zone: text })],
  [
    struct({ status: struct({ conditions: ADDED, observedGeneration: ADDED }) }),
    struct({ status: struct() }),
  ],
  [
    struct({ status: struct({ conditions: ADDED, observedGeneration: ADDED, phase: text }) }),
    struct({ status: struct({ phase: text }) }),
  ],
])('sites get a CRD without the status that the hub has added: %#', (atHub, authored) => {
  const definition = (openAPIV3Schema) =>
    object('apiextensions.k8s.io/v1beta1 CustomResourceDefinition', {
      spec: { validation: { openAPIV3Schema } },
    });
  expect(plain(armedForSites(definition(atHub)))).toEqual(plain(definition(authored)));
});

test.each(['json', 'protobuf'])(
  'dropped fields are found in %s, also in lists and when they are false',
  (format) => {
    const kept = sampleOf('Deployment', format).object;
    const spec = 'spec.template.spec';
    const [first, ...others] = itemsAt(kept.tree, ...spec.split('.'), 'containers');
    const containers = {
      kind: 'list',
      items: [replaceAt(first, ['restartPolicy'], string('Always')), ...others],
    };
    const sent = set(set(kept, `${spec}.hostUsers`, bool(false)), `${spec}.containers`, containers);
    const without = set(kept, `${spec}.hostUsers`, undefined);
    expect(droppedFields(sent, without).sort()).toEqual([
      `${spec}.containers[${textAt(first, 'name')}].restartPolicy`,
      `${spec}.hostUsers`,
    ]);
  },
);

test('a field that is newer than EdgeStore counts as dropped only if it is set', () => {
  const kept = sampleOf('Deployment', 'protobuf').object;
  const sent = (value) => set(kept, 'spec.#99', bytes(Uint8Array.of(0x98, 0x06, value)));
  expect([1, 0].map((value) => droppedFields(sent(value), kept))).toEqual([['spec.#99'], []]);
});

test("neither the hub's own defaults nor what admission takes out of maps and lists count as dropped", () => {
  const job = (more, containers, nodeSelector) =>
    object('batch/v1 Job', { spec: { ...more, template: { spec: { containers, nodeSelector } } } });
  const [a, b] = ['a', 'b'].map((name) => ({ name, image: name }));
  const kept = job({}, [b]);
  expect(
    droppedFields(job({ podReplacementPolicy: 'TerminatingOrFailed' }, [a, b], { x: 'y' }), kept),
  ).toEqual([]);
  expect(droppedFields(job({ podReplacementPolicy: 'Failed' }, [b]), kept)).toEqual([
    'spec.podReplacementPolicy',
  ]);
});

test('a pod whose node cannot resize it has failed', () => {
  const conditions = [
    { type: 'Ready', status: 'True' },
    { type: 'PodResizePending', status: 'True', reason: 'Infeasible', message: 'not enough cpu' },
  ];
  expect(verdictOf(object('v1 Pod', { status: { phase: 'Running', conditions } }))).toEqual({
    health: 'failing',
    message: 'its resize is Infeasible: not enough cpu',
  });
});

test('an EdgeStore that the operator has not seen does not let a wave pass', () => {
  const healthOf = (body) =>
    verdictOf(object('edgestore.dev/v1alpha1 EdgeStore', body, { generation: 1 })).health;
  expect(healthOf({})).toBe('progressing');
  expect(healthOf({ status: { observedGeneration: -1 } })).toBe('progressing');
  expect(
    healthOf({ status: { observedGeneration: 1, conditions: [{ type: 'Ready', status: 'True' }] } }),
  ).toBe('ready');
});
