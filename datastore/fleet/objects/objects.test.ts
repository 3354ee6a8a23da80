import { describe, expect, test } from '@jest/globals';
import { decode, encode } from '../../merge/codec/codec.ts';
import { nodeAt, number, replaceAt, string, textAt } from '../../merge/tree.ts';
import { sampleOf, samples } from '../../testing/fleet/corpus.ts';
import { comparableTo } from './formats.ts';
import { sharedToSite, SITE_LABEL, toHub, toSite } from './names.ts';
import { pullOwn } from './pull.ts';
import { builtinResources } from './scope.ts';
import { needsNewCopy, pullShared } from './shared.ts';

const ports = { now: () => '2030-01-01T00:00:00Z', newUid: () => 'copy' };
const plain = (object) =>
  object &&
  JSON.parse(
    Buffer.from(encode({ ...object, format: 'json', envelope: { tail: Buffer.from('\n') } })).toString(),
  );
const real = (kind, format = 'json') => sampleOf(kind, format).object;

function edited(object, change) {
  const value = plain(object);
  change(value);
  return decode(Buffer.from(JSON.stringify(value)));
}
const set = (object, path, node) => ({ ...object, tree: replaceAt(object.tree, path.split('.'), node) });
const lostOf = ({ lost }) => lost.map(({ at, why, fields }) => [at, why, ...fields]);
const withFinalizers = (object, ...names) => edited(object, (o) => (o.metadata.finalizers = names));
const terminating = (object) =>
  edited(object, (o) =>
    Object.assign(o.metadata, { deletionTimestamp: ports.now(), deletionGracePeriodSeconds: 0 }),
  );

describe('names', () => {
  test('there and back gives the same bytes for each kind, also with the label of a site', () => {
    expect(new Set(samples.map(({ resource }) => resource)).size).toBe(builtinResources.length + 2);
    for (const { title, path, object } of samples.filter(({ resource }) => resource.isOwn))
      for (const one of [
        object,
        { ...object, tree: replaceAt(object.tree, ['metadata', 'labels', SITE_LABEL], string('paris')) },
      ]) {
        const atHub = decode(encode(toHub('berlin', path, one)));
        const field = path.namespace === '' ? 'name' : 'namespace';
        expect(textAt(atHub.tree, 'metadata', field)).toBe(`berlin--${path[field]}`);
        expect(textAt(atHub.tree, 'metadata', 'labels', SITE_LABEL)).toBe('berlin');
        expect([title, Buffer.compare(encode(toSite(path, atHub)), encode(one))]).toEqual([title, 0]);
      }
  });

  test('a shared binding names the accounts of the site', () => {
    const subjects = (space) => [
      { kind: 'ServiceAccount', name: 'fleet--a', namespace: space },
      { kind: 'User', name: `system:serviceaccount:${space}:a` },
      { kind: 'Group', name: `system:serviceaccounts:${space}` },
      { kind: 'User', name: 'fleet--ann' },
    ];
    const binding = edited(real('RoleBinding'), (o) => (o.subjects = subjects('fleet--shop')));
    const path = { resource: 'rolebindings', namespace: 'shop', name: 'b' };
    expect(plain(sharedToSite(path, binding)).subjects).toEqual(subjects('shop'));
  });
});

describe.each([
  ['json', 'json'],
  ['protobuf', 'protobuf'],
  ['json', 'protobuf'],
  ['protobuf', 'json'],
])('a site that stores %s, and a hub that stores %s', (siteFormat, hubFormat) => {
  // The two corpora come from different runs, so only their specs agree.
  function versions(kind) {
    const base = real(kind, siteFormat);
    const other = real(kind, hubFormat);
    return [base, { ...set(other, 'metadata', nodeAt(base.tree, 'metadata')), uid: base.uid }];
  }
  const merge = (base, site, hub) => {
    const pulled = pullOwn(base, site, hub, ports);
    expect(pulled.object.format).toBe(siteFormat);
    return { ...plain(decode(encode(pulled.object))), lost: lostOf(pulled) };
  };

  test.each([
    ['Pod', 'nodeName'],
    ['PersistentVolumeClaim', 'volumeName'],
  ])('a label from the hub does not undo the binding of a %s', (kind, field) => {
    const [base, hub] = versions(kind).map((one) =>
      set(one, `spec.${field}`, one.format === 'json' ? undefined : string('')),
    );
    const site = set(set(base, `spec.${field}`, string('bound')), 'status.phase', string('Bound'));
    const merged = merge(base, site, set(hub, 'metadata.labels.new', string('yes')));
    expect(merged).toMatchObject({
      metadata: { labels: { new: 'yes' } },
      spec: { [field]: 'bound' },
      status: { phase: 'Bound' },
      lost: [],
    });
  });

  test("the hub's 2 replicas beat the site's 7, another edit holds, and the generation rises", () => {
    const [base, hub] = versions('Deployment');
    let site = set(set(base, 'spec.replicas', number('7')), 'metadata.generation', number('9'));
    site = set(site, 'spec.template.metadata.name', string('fix'));
    expect(
      merge(base, site, set(set(hub, 'spec.replicas', number('2')), 'metadata.generation', number('3'))),
    ).toMatchObject({
      metadata: { generation: 10 },
      spec: { replicas: 2, template: { metadata: { name: 'fix' } } },
      lost: [['site', 'changed at both ends', 'spec/replicas']],
    });
  });

  test('a label does not raise the generation', () => {
    const [base, hub] = versions('StatefulSet');
    const merged = merge(base, base, set(hub, 'metadata.labels.new', string('yes')));
    expect(merged.metadata.generation).toBe(plain(base).metadata.generation);
  });
});

test('an empty struct that selects something differs from none, in either format', () => {
  const object = edited(real('Pod'), (o) => (o.spec.volumes = [{ name: 'v', emptyDir: {} }]));
  expect(plain(comparableTo(real('Pod', 'protobuf'), object)).spec.volumes).toEqual([
    { name: 'v', emptyDir: {} },
  ]);
});

test("where the site has removed what the hub has changed, the hub's version is logged", () => {
  const base = edited(
    real('Deployment'),
    (o) => (o.spec.template.spec = { containers: ['a', 'b'].map((name) => ({ name, image: name })) }),
  );
  const site = edited(base, (o) => o.spec.template.spec.containers.pop());
  const hub = edited(base, (o) => (o.spec.template.spec.containers[1].image = 'new'));
  const { lost } = pullOwn(base, site, hub, ports);
  expect(lost.map(({ at, object }) => [at, object])).toEqual([['hub', hub]]);
});

test('a spec that loses whole is logged whole, also beside a label', () => {
  const base = real('PersistentVolumeClaim');
  const [site, hub] = ['6Gi', '7Gi'].map((size) =>
    set(set(base, 'spec.resources.requests.storage', string(size)), 'metadata.labels.size', string(size)),
  );
  expect(lostOf(pullOwn(base, site, hub, ports))).toEqual([['site', 'changed at both ends']]);
});

describe('deletions', () => {
  const base = withFinalizers(real('Deployment'), 'x/a', 'x/b');

  test('a finalizer that the deleter had not seen keeps the object, terminating', () => {
    const added = withFinalizers(base, 'x/a', 'x/b', 'x/c');
    expect(pullOwn(base, base, null, ports).object).toBeNull();
    for (const [site, hub] of [
      [added, null],
      [null, added],
    ])
      expect(plain(pullOwn(base, site, hub, ports).object)).toEqual(plain(terminating(added)));
  });

  test('an object ends when the two ends together have removed its finalizers', () => {
    const [a, b] = ['x/a', 'x/b'].map((name) => terminating(withFinalizers(base, name)));
    expect(pullOwn(terminating(base), a, b, ports)).toEqual({ object: null, lost: [] });
    expect(pullOwn(base, withFinalizers(base), terminating(base), ports).object).toBeNull();
  });

  test('a pod keeps its grace period, and a namespace waits for its contents', () => {
    const pod = withFinalizers(real('Pod'));
    const ending = set(terminating(pod), 'metadata.deletionGracePeriodSeconds', number('30'));
    expect(pullOwn(pod, pod, ending, ports).object).not.toBeNull();
    const space = real('Namespace');
    expect(pullOwn(space, space, terminating(space), ports).object).not.toBeNull();
  });
});

describe('shared objects', () => {
  const another = (object, uid = 'other') =>
    decode(Buffer.from(JSON.stringify(plain(object)).replaceAll(object.uid, uid)));

  test("one adopts the site's object: that keeps its uid, status, and what only it has", () => {
    const withContainers = (object, ...containers) =>
      edited(object, (o) => (o.spec.template.spec = { containers }));
    const env = [{ name: 'TILL', value: '4' }];
    const site = withContainers(
      real('Deployment'),
      { name: 'web', image: 'web:1', env },
      { name: 'log', image: 'log' },
    );
    const hub = set(withContainers(another(site), { name: 'web', image: 'web:2' }), 'status', undefined);
    const pulled = pullShared(null, site, hub, ports);
    const expected = edited(site, (o) => {
      o.metadata.generation++;
      o.spec.template.spec.containers[0].image = 'web:2';
    });
    expect(plain(pulled.object)).toEqual(plain(expected));
    expect(pulled.lost.map(({ at, fields }) => [at, fields.length])).toEqual([['site', 1]]);
  });

  test("an adopted Service keeps its address, and takes the hub's ports", () => {
    const site = real('Service');
    const hub = edited(another(site), ({ spec }) => {
      Object.assign(spec, { clusterIP: '10.95.0.9', clusterIPs: ['10.95.0.9'] });
      spec.ports[0].targetPort = 8080;
    });
    const { spec } = plain(pullShared(null, site, hub, ports).object);
    expect([spec.clusterIP, spec.clusterIPs, spec.ports[0].targetPort]).toEqual([
      plain(site).spec.clusterIP,
      plain(site).spec.clusterIPs,
      8080,
    ]);
  });

  test.each(['json', 'protobuf'])(
    'the copy of a Job in %s selects by its own uid, also after a change',
    (format) => {
      const hub = real('Job', format);
      const copy = pullShared(null, null, hub, ports).object;
      const pulled = pullShared(hub, copy, set(hub, 'spec.parallelism', number('1')), ports);
      expect(Buffer.from(encode(pulled.object)).includes(hub.uid)).toBe(false);
      expect(plain(pulled.object).spec).toMatchObject({
        parallelism: 1,
        selector: { matchLabels: { 'batch.kubernetes.io/controller-uid': 'copy' } },
      });
      expect([pulled.lost, pullShared(hub, copy, null, ports)]).toEqual([[], { object: null, lost: [] }]);
    },
  );

  test('a Job that was created again runs again; a Deployment only with another selector', () => {
    const web = real('Deployment');
    const reselected = set(another(web), 'spec.selector.matchLabels.app', string('new'));
    const pairs = [
      [real('Job'), another(real('Job'))],
      [web, reselected],
      [web, another(web)],
    ];
    expect(pairs.map(([base, hub]) => needsNewCopy(base, hub))).toEqual([true, true, false]);
  });

  test('a definition takes the new schema, and keeps the status of the site', () => {
    const base = real('CustomResourceDefinition');
    const copy = edited(
      pullShared(null, null, base, ports).object,
      (o) => (o.status.storedVersions = ['v0', 'v1']),
    );
    const hub = edited(base, (o) => (o.spec.validation.openAPIV3Schema.description = 'new'));
    const { spec, status } = plain(pullShared(base, copy, hub, ports).object);
    expect([spec, status.storedVersions]).toEqual([plain(hub).spec, ['v0', 'v1']]);
  });

  test('a subject that the hub takes out of a binding goes, also if the site has added one', () => {
    const base = real('RoleBinding');
    const ann = { kind: 'User', apiGroup: 'rbac.authorization.k8s.io', name: 'ann' };
    const copy = edited(pullShared(null, null, base, ports).object, (o) => o.subjects.push(ann));
    const hub = edited(base, (o) => o.subjects.shift());
    expect(plain(pullShared(base, copy, hub, ports).object).subjects).toEqual([...plain(hub).subjects, ann]);
  });

  test('a withdrawal logs a fixed copy, waits for finalizers, and leaves a namespace or claim', () => {
    const [web, claim, space] = ['Deployment', 'PersistentVolumeClaim', 'Namespace'].map((kind) =>
      real(kind),
    );
    const fixed = set(web, 'metadata.labels.fix', string('yes'));
    expect(lostOf(pullShared(web, fixed, null, ports))).toEqual([['site', 'deleted at the other end']]);
    const held = withFinalizers(web, 'example.com/hold');
    expect(plain(pullShared(held, held, null, ports).object)).toEqual(plain(terminating(held)));
    for (const kept of [space, claim]) expect(pullShared(kept, kept, null, ports).object).toBe(kept);
  });
});
