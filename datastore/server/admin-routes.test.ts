import { expect, test } from '@jest/globals';
import { ConnectionShedder } from '../api/grpc/connection-shedder.ts';
import type { HttpRequest, HttpResponse } from '../api/http/types.ts';
import { silent } from '../host/log.ts';
import { nodeClock } from '../host/node-clock.ts';
import { AdminAccess } from './admin-access.ts';
import { adminRoutes } from './admin-routes.ts';
import type { ReplicaParts } from './replica-parts.ts';
import { Withdrawal } from './withdrawal.ts';

/** @returns the status, if the request is answered at once */
function post(parts: ReplicaParts, path: string, query = ''): number {
  const access = new AdminAccess({ readToken: null, clock: nodeClock, log: silent });
  const response = { statusCode: 0, setHeader: () => undefined, end: () => undefined };
  const shedder = new ConnectionShedder(nodeClock, () => 0);
  adminRoutes(
    parts,
    { shedder, withdrawal: new Withdrawal(nodeClock), closeAll: () => Promise.resolve() },
    access,
    'admin',
  ).get(`POST ${path}`)!(
    {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      socket: { authorized: true },
    } as unknown as HttpRequest,
    response as unknown as HttpResponse,
    new URL(`http://localhost${path}${query}`),
  );
  return response.statusCode;
}

test('a replica that does not serve refuses to raise the revision', () => {
  const floor = { raiseEverywhere: () => Promise.resolve(1) };
  const parts = { store: { floor }, serving: { reason: 'draining' } } as unknown as ReplicaParts;
  expect(post(parts, '/admin/raise-revision')).toBe(409);
});

test.each(['', '?id=', '?id=7&id=n-1', '?id=0x7'])(
  'a forced removal needs the id of every member to remove: %s',
  (query) => {
    const removals: unknown[] = [];
    const cluster = { forceRemove: async (ids: unknown) => void removals.push(ids) };
    const parts = { store: { cluster }, log: silent } as unknown as ReplicaParts;
    expect(post(parts, '/admin/members/force-remove', query)).toBe(400);
    expect(removals).toEqual([]);
  },
);
