import { expect, test } from '@jest/globals';
import { silent } from '../../datastore/host/log.ts';
import { SimClock } from '../../datastore/testing/sim-clock.ts';
import { SimRandom } from '../../datastore/testing/sim-random.ts';
import { Cache } from './cache.ts';
import type { KubeObject } from './objects.ts';
import { Reflector } from './reflector.ts';
import { FakeApiserver, type FakeWatch } from './testing.ts';

const object = (name: string, version: number, uid = name): KubeObject => ({
  metadata: { name, namespace: 'n', uid, resourceVersion: String(version) },
});
const list = (version: number, items: KubeObject[], more = ''): KubeObject =>
  ({
    metadata: { name: '', resourceVersion: String(version), continue: more },
    items,
  }) as unknown as KubeObject;
const resource = { group: '', version: 'v1', plural: 'things', kind: 'Thing' };

function make() {
  const api = new FakeApiserver();
  const clock = new SimClock();
  const cache = new Cache();
  const changes: string[] = [];
  cache.onChange(({ type, object: { metadata } }) =>
    changes.push(`${type} ${metadata.name}@${metadata.resourceVersion}`),
  );
  let lists = 0;
  const reflector = new Reflector({
    client: api,
    resource,
    namespace: null,
    cache,
    clock,
    random: new SimRandom(1),
    log: silent,
    onList: () => lists++,
  });
  return { api, clock, cache, changes, reflector, lists: () => lists };
}

test('a paginated list is followed by a watch with bookmarks from its version', async () => {
  const { api, clock, cache, changes, reflector } = make();
  api.answer = ({ query }) =>
    query?.['continue'] === 'p2' ? list(10, [object('b', 2)]) : list(10, [object('a', 1)], 'p2');
  reflector.run();
  await clock.run(1);
  await reflector.synced;
  expect([...cache.values()].map(({ metadata }) => metadata.name)).toEqual(['a', 'b']);
  expect(api.watches[0]?.query).toMatchObject({
    resourceVersion: '10',
    allowWatchBookmarks: true,
  });
  const timeout = Number(api.watches[0]?.query['timeoutSeconds']);
  expect(timeout >= 300 && timeout <= 600).toBe(true);
  api.watches[0]?.send('MODIFIED', object('a', 11));
  api.watches[0]?.send('DELETED', object('b', 12));
  api.watches[0]?.send('BOOKMARK', object('', 90));
  await clock.run(1);
  expect(changes).toEqual(['added a@1', 'added b@2', 'changed a@11', 'deleted b@12']);
  // After a regular end, the watch resumes from the bookmark.
  api.watches[0]?.end();
  await clock.run(1);
  expect(api.watches[1]?.query).toMatchObject({ resourceVersion: '90' });
  await reflector.stop();
});

test('after a 410 the reflector lists again, and missing objects count as deleted', async () => {
  const { api, clock, changes, reflector, lists } = make();
  api.answer = () => list(10, [object('a', 1), object('b', 2)]);
  reflector.run();
  await clock.run(1);
  api.answer = () => list(50, [object('b', 44)]);
  api.watches[0]?.send('ERROR', { code: 410, reason: 'Expired', message: 'too old' });
  await clock.run(1_000);
  expect(lists()).toBe(2);
  expect(changes.slice(2)).toEqual(['changed b@44', 'deleted a@1']);
  expect(api.watches[1]?.query).toMatchObject({ resourceVersion: '50' });
  await reflector.stop();
});

test('after other failures the watch resumes at the same version, with increasing delays', async () => {
  const { api, clock, reflector, lists } = make();
  api.answer = () => list(10, []);
  reflector.run();
  await clock.run(1);
  const times: number[] = [];
  for (let i = 0; i < 8; i++) {
    api.watches[i]?.end(new Error('reset by peer'));
    times.push(await clock.until(() => api.watches.length === i + 2, 60_000));
  }
  expect(lists()).toBe(1);
  expect(api.watches.at(-1)?.query).toMatchObject({ resourceVersion: '10' });
  expect(Math.max(...times)).toBeGreaterThan(5_000);
  expect(Math.max(...times)).toBeLessThanOrEqual(30_000);
  await reflector.stop();
});

test.each<[string, (watch: FakeWatch) => void]>([
  ['ends', (watch) => watch.end()],
  ['expires', (watch) => watch.send('ERROR', { code: 410 })],
  ['refuses', (watch) => watch.send('ERROR', { code: 500 })],
])('a server that %s every watch at once is asked less and less often', async (_, answer) => {
  const { api, clock, reflector } = make();
  api.answer = () => list(10, []);
  reflector.run();
  await clock.run(1);
  let elapsedMs = 0;
  for (let i = 0; i < 8; i++) {
    answer(api.watches[i]!);
    elapsedMs += await clock.until(() => api.watches.length === i + 2, 60_000);
  }
  expect(elapsedMs).toBeGreaterThan(20_000);
  await reflector.stop();
});

test('a reflector that stops while it waits for a retry sends nothing more', async () => {
  const { api, clock, reflector } = make();
  reflector.run();
  await clock.run(1);
  await reflector.stop();
  await clock.run(60_000);
  expect(api.calls.length).toBe(1);
});

test('the reflector retries until the apiserver can be reached', async () => {
  const { api, clock, reflector, lists } = make();
  reflector.run();
  await clock.run(5_000);
  expect(lists()).toBe(0);
  api.answer = () => list(10, []);
  await clock.run(60_000);
  expect(lists()).toBe(1);
  await reflector.stop();
});

test('an older version is ignored, unless the object has another uid', () => {
  const cache = new Cache();
  cache.set(object('a', 20));
  cache.set(object('a', 19));
  expect(cache.get('n/a')?.metadata.resourceVersion).toBe('20');
  cache.set(object('a', 5, 'other'));
  expect(cache.get('n/a')?.metadata.uid).toBe('other');
});

test('a write response that arrives after the deletion does not restore the object', () => {
  const cache = new Cache();
  cache.set(object('a', 1));
  cache.delete(object('a', 3));
  cache.setFromWrite(object('a', 2));
  expect(cache.size).toBe(0);
  cache.setFromWrite(object('a', 4, 'another'));
  expect(cache.size).toBe(1);
});

test('a list of one namespace leaves the objects of others untouched', () => {
  const cache = new Cache();
  cache.set({ metadata: { name: 'x', namespace: 'm', uid: 'x', resourceVersion: '1' } });
  cache.replace([object('a', 1)], 'n');
  cache.replace([], 'n');
  expect([...cache.values()].map(({ metadata }) => metadata.name)).toEqual(['x']);
});
