import { expect, test } from '@jest/globals';
import { silent } from '../host/log.ts';
import { Space } from '../replication/types.ts';
import { MemoryDisk } from '../testing/memory-disk.ts';
import { MemoryNames } from '../testing/memory-names.ts';
import { MemoryNet } from '../testing/memory-net.ts';
import { SimClock } from '../testing/sim-clock.ts';
import { SimRandom } from '../testing/sim-random.ts';
import { plainStoreOptions } from '../testing/store-options.ts';
import { openStore } from './open-store.ts';
import { WrittenBytes } from './written-bytes.ts';

function count(keys: readonly string[]): Map<string, number> {
  const written = new WrittenBytes();
  written.add(keys.map((key) => ({ space: Space.client, key, value: new Uint8Array(100), lease: 0n })));
  return written.byPrefix;
}

test('writes are counted by resource, and other keys are not named', () => {
  const keys = ['/registry/pods/a/b', '/registry/pods/a/c', '/users/alice/1', '/registry/health'];
  expect(Object.fromEntries(count(keys))).toEqual({ '/registry/pods/': 236, other: 230 });
});

test('the number of prefixes is bounded', () => {
  expect(count(Array.from({ length: 1_000 }, (_, n) => `/registry/kind${n}/x`)).size).toBe(101);
});

test('--merge-prefix applies even if objects do not merge', async () => {
  const [clock, random] = [new SimClock(), new SimRandom(1)];
  const net = new MemoryNet({ clock, random }).machine('r0');
  const host = { clock, random, net, disk: new MemoryDisk({ random }), names: new MemoryNames() };
  const self = { id: 1n, name: 'r0', slot: 0, peerURLs: ['http://r0:2380'], clientURLs: [] };
  const identity = { dataDir: 'data', clusterId: 1n, self, members: [self], sequentialRevisions: false };
  const options = { ...identity, ...plainStoreOptions, merging: null, mergePrefix: '/tenant/' };
  const { written } = await clock.wait(openStore(host, options, silent), 10_000);
  written.add([{ space: Space.client, key: '/tenant/pods/a', value: null, lease: 0n }]);
  expect([...written.byPrefix.keys()]).toEqual(['/tenant/pods/']);
});
