import { expect, test } from '@jest/globals';
import { proxyFromEnvironment } from './proxy.ts';

test.each([
  ['https://10.1.2.3:6443', '10.0.0.0/8', false],
  ['https://11.1.2.3:6443', '10.0.0.0/8,10.0.0.0/99,', true],
  ['https://[fd00::1]:6443', 'a.example, fd00::/8', false],
  ['https://[fd00::1]:6443', '[fd00::1]:6443', false],
  ['https://api.corp.example', 'CORP.example', false],
  ['https://corp.example', '.corp.example', true],
  ['https://api.corp.example', '*.corp.example', false],
  ['https://notcorp.example', 'corp.example', true],
  ['https://corp.example', 'corp.example:443', false],
  ['https://corp.example:6443', 'corp.example:443', true],
  ['https://corp.example', '*', false],
  ['https://localhost:6443', '', false],
  ['https://127.0.0.2:6443', '', false],
  ['http://corp.example', '', false],
])('%s with no_proxy "%s" uses HTTPS_PROXY: %s', (server, exempt, used) =>
  expect(proxyFromEnvironment(new URL(server), { HTTPS_PROXY: 'p:3128', no_proxy: exempt })).toBe(
    used ? 'http://p:3128' : undefined,
  ),
);
