/** Stands for an etcd or another operator: it has all metrics of a program but those of EdgeStore alone. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fetch } from '../../support/fetch.ts';

/** @returns the address of its /metrics */
export async function startImpostor(metricsUrl: string): Promise<string> {
  const text = await (await fetch(metricsUrl)).text();
  const shared = text.split('\n').filter((line) => !/^(# \w+ )?edgestore_/.test(line));
  const server = createServer((_request, response) => {
    response.setHeader('content-type', 'text/plain; version=0.0.4').end(shared.join('\n'));
  }).unref();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
