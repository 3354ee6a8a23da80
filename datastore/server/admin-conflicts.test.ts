import { expect, test } from '@jest/globals';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { conflicts } from '../cli/conflicts.ts';
import type { HttpRequest, HttpResponse } from '../api/http/types.ts';
import { A, B, Sites } from '../heal/testing.ts';
import { silent } from '../host/log.ts';
import { nodeClock } from '../host/node-clock.ts';
import { put } from '../testing/salvage-cluster.ts';
import { AdminAccess } from './admin-access.ts';
import { conflictRoutes } from './admin-conflicts.ts';
import type { ReplicaParts } from './replica-parts.ts';

test('edgestore conflicts prints lost bytes, but not raw at a terminal, nor without permission', async () => {
  const sites = await Sites.start();
  for (const slot of [A, B]) await sites.write(slot, put('k\n', 'a\x1b[2J'), put('sealed', 'k8s:enc:x'));
  await sites.heal();
  const auth = { enabled: false };
  const parts = { store: sites.stores[A], auth, serving: { reason: null } } as unknown as ReplicaParts;
  const routes = conflictRoutes(parts, new AdminAccess({ readToken: null, clock: nodeClock, log: silent }));
  await using server = createServer((request, response) => {
    const url = new URL(request.url!, 'http://127.0.0.1');
    const handler = routes.get(`${request.method} ${url.pathname}`)!;
    handler(request as unknown as HttpRequest, response as unknown as HttpResponse, url);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const run = async (isTTY: boolean, ...args: string[]): Promise<string> => {
    let printed = '';
    const write = (part: string | Uint8Array): string => (printed += part.toString());
    const endpoint = `--endpoints=127.0.0.1:${(server.address() as AddressInfo).port}`;
    await conflicts([endpoint, ...args], {}, write, { isTTY, write });
    return printed;
  };
  expect(await run(false, '--show', 'k\\n')).toBe('a\x1b[2J');
  expect(await run(true, '--show', 'k\\n')).toBe('a\\u001b[2J');
  await expect(run(false, '--show', 'sealed')).rejects.toThrow('the value is encrypted');
  expect(await run(false, '--show', 'sealed', '--raw')).toBe('k8s:enc:x');
  await expect(run(false, '--show', 'sealed', '--write', '999@r0')).rejects.toThrow('no such lost write');
  await expect(run(false, '--show', 'other')).rejects.toThrow('no lost write of other is listed');
  await expect(run(false, '--dismiss', 'f00')).rejects.toThrow('nothing with the id f00 needs a person');
  auth.enabled = true;
  await expect(run(false, '--show', 'k\\n')).rejects.toThrow('needs the token');
});
