import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Checks, COMPLETIONS, Floor } from './checks.ts';
import { Containers } from './containers.ts';
import type { Item, Kind } from './objects.ts';

const item = (name: string, version: number, more: object = {}, metadata: object = {}): Item => ({
  metadata: { name, namespace: 'shop', uid: name, resourceVersion: String(version), ...metadata },
  ...more,
});

const pod = (name: string, spec: object = {}, metadata: object = {}): Item =>
  item(name, 1, { spec: { nodeName: 'node-b-0', ...spec } }, { labels: { app: 'web' }, ...metadata });

function setUp() {
  const stored = new Map<Kind, Item>();
  const view = { get: (kind: Kind) => stored.get(kind), list: (kind: Kind) => [stored.get(kind)!] };
  const containers = new Containers();
  const checks = new Checks('shop', { views: { a: view, b: view }, containers });
  containers.on('start', (one) => checks.started(one)).on('end', (one) => checks.ended(one));
  const show = (kind: Kind, one: Item): void => {
    stored.set(kind, one);
    checks.changed({ site: 'b', kind, item: one, before: undefined, removed: false });
  };
  return { containers, checks, show, found: () => checks.violations().map(({ check }) => check) };
}

test('pods may end down to the lower wish of the two sites, less the strategy and dead nodes', () => {
  const { containers, checks, found } = setUp();
  const floor = new Floor(5);
  checks.floors.set('web', floor);
  const running = [1, 2, 3, 4, 5].map((n) => containers.start(pod(`web-${n}`)));
  floor.ask('a', 4);
  floor.unavailable = 1;
  for (const ending of ['lost', 'stopped', 'stopped'] as const) containers.end(running.pop()!, ending);
  assert.deepEqual(found(), []);
  containers.end(running.pop()!, 'stopped');
  assert.deepEqual(found(), ['too few pods']);
});

test('a higher number of pods is demanded once both sites have reached it', () => {
  const floor = new Floor(2);
  for (const site of ['a', 'b'] as const) floor.ask(site, 6);
  floor.reached('a', 6);
  floor.reached('b', 2);
  assert.deepEqual(floor.pods, 2);
  floor.reached('b', 6);
  assert.deepEqual(floor.pods, 6);
});

for (const [when, version, expected] of [
  ['before', 3, []],
  ['after', 5, ['an endpoint vanishes']],
] as const)
  test(`a pod is deleted ${when} its endpoint goes, and its watch is the slower one`, () => {
    const { containers, show, found } = setUp();
    const container = containers.start(pod('web-1'));
    show('Pod', item('web-1', 1, { status: { conditions: [{ type: 'Ready', status: 'True' }] } }));
    const addresses = [{ nodeName: 'node-b-0', targetRef: { name: 'web-1', uid: 'web-1' } }];
    show('Endpoints', item('web', 2, { subsets: [{ addresses }] }));
    show('Endpoints', item('web', 4));
    show('Pod', item('web-1', version, {}, { deletionTimestamp: 'now' }));
    container.endedMs = performance.now() + 1_000;
    assert.deepEqual(found(), expected);
  });

test('a pod that is not ready yet after a boot is owed no endpoint', () => {
  const { containers, show, found } = setUp();
  const container = containers.start(pod('web-1'));
  const addresses = [{ nodeName: 'node-b-0', targetRef: { name: 'web-1', uid: 'web-1' } }];
  show('Endpoints', item('web', 2, { subsets: [{ addresses }] }));
  show('Endpoints', item('web', 3));
  container.endedMs = performance.now() + 1_000;
  assert.deepEqual(found(), []);
});

test('a pinned Job may run again only what a dead node has lost', () => {
  const { containers, found } = setUp();
  const metadata = { ownerReferences: [{ kind: 'Job', name: 'sum' }], annotations: { [COMPLETIONS]: '1' } };
  const start = (name: string) => containers.start(pod(name, { nodeSelector: { cell: 'b' } }, metadata));
  containers.end(start('first'), 'lost');
  containers.end(start('second'), 'completed');
  assert.deepEqual(found(), []);
  start('third');
  assert.deepEqual(found(), ['a Job runs twice']);
});

test('the pod of a StatefulSet may follow itself, but not run beside itself', () => {
  const { containers, found } = setUp();
  const metadata = { ownerReferences: [{ kind: 'StatefulSet', name: 'db' }] };
  containers.end(containers.start(pod('db-0', {}, metadata)), 'stopped');
  containers.start(pod('db-0', {}, metadata));
  assert.deepEqual(found(), []);
  containers.start(pod('db-0', { nodeName: 'node-a-0' }, metadata));
  assert.deepEqual(found(), ['a StatefulSet pod runs twice']);
});

test('a volume may be released if it has no data or is retained', () => {
  const { containers, show, found } = setUp();
  const release = (persistentVolumeReclaimPolicy: string): void =>
    show(
      'PersistentVolume',
      item('disk', 2, { spec: { persistentVolumeReclaimPolicy }, status: { phase: 'Released' } }),
    );
  show('PersistentVolumeClaim', item('data', 1, { spec: { volumeName: 'disk' } }));
  release('Delete');
  containers.start(pod('writer', { volumes: [{ persistentVolumeClaim: { claimName: 'data' } }] }));
  release('Retain');
  assert.deepEqual(found(), []);
  release('Delete');
  assert.deepEqual(found(), ['a volume with data is released']);
});
