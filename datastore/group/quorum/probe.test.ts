import { expect, test } from '@jest/globals';
import { probeHandlers } from '../../api/http/health.ts';
import { backendOf } from '../../server/client-api.ts';
import { inGroup } from '../../testing/simulation/groups/scene.ts';

const QUORUM = { quorum: 'at once' };

/** @returns the status of the response */
function probe({ parts }, path) {
  const url = new URL(path, 'http://replica');
  const handle = probeHandlers(backendOf(parts), () => null).get(url.pathname);
  return new Promise((resolve) => {
    const response = { statusCode: 0, setHeader() {}, end: () => resolve(response.statusCode) };
    handle({}, response, url);
  });
}

test.each(['primary', 'follower'])('a %s that has just been cut off is alive, but not ready', (role) =>
  inGroup(QUORUM, async (scene) => {
    const member = role === 'primary' ? scene.primary : scene.followers[0];
    expect(await probe(member, '/readyz')).toBe(200);
    scene.cutOff(member);
    const paths = ['/readyz', '/readyz/linearizable_read', '/readyz?exclude=linearizable_read', '/livez'];
    expect(await Promise.all(paths.map((path) => probe(member, path)))).toEqual([503, 503, 200, 200]);
  })(),
);

test(
  'a probe waits for the successor of a primary that has crashed',
  inGroup(QUORUM, async (scene) => {
    scene.kill(scene.primary);
    expect(await Promise.all(scene.followers.map((member) => probe(member, '/readyz')))).toEqual([200, 200]);
  }),
);
