import { afterAll, expect, test } from '@jest/globals';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { Testbed, until } from './testing.ts';

const bed = new Testbed();
const proxy = createServer();
const environment = { ...process.env };
afterAll(async () => {
  process.env = environment;
  await bed.stop();
  proxy.close();
});

test('a site reaches its hub through HTTPS_PROXY, and commands reach 127.0.0.1 directly', async () => {
  const [[hub], [site]] = await Promise.all([bed.stores(1), bed.stores(1)]);
  const gateway = await bed.gateway([hub.url]);
  const asked = new Set();
  proxy.on('connect', ({ url, headers }, near) => {
    asked.add(url);
    near.on('error', () => {});
    if (headers['proxy-authorization'] !== `Basic ${btoa('shop:p@ss')}`)
      return near.end('HTTP/1.1 407 No\r\n\r\n');
    near.write('HTTP/1.1 200 OK\r\n\r\n');
    near.pipe(connect(new URL(gateway.url).port, '127.0.0.1').on('error', () => {})).pipe(near);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${proxy.address().port}`;
  const use = (url) =>
    Object.assign(process.env, { HTTPS_PROXY: url, https_proxy: url, NO_PROXY: '', no_proxy: '' });
  // The gateway does not listen there: only the proxy leads to it.
  const far = `127.0.0.2:${new URL(gateway.url).port}`;

  use(`http://shop:wrong@${address}`);
  const join = ['join', `wss://${far}`, `--token=${(await hub.fleet('add', 'berlin')).split('\n')[0]}`];
  await expect(site.fleet(...join)).rejects.toThrow(
    `the proxy ${address} does not connect to ${far}: HTTP status 407`,
  );
  use(`http://shop:p%40ss@${address}`);
  await site.fleet(...join);
  await until('the site is linked', () => gateway.service.hub.links === 1);
  expect([...asked]).toEqual([far]);
});
