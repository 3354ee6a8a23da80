import { expect, test } from '@jest/globals';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { conflicts } from './conflicts.ts';

const listed = (key: string, more: object = {}) => ({
  time: '2026-01-02T03:04:05.000Z',
  key,
  space: 'client',
  kind: 'opaque',
  rule: 'last-writer',
  winner: { lamport: 9, log: '1.0000000a' },
  loser: { lamport: 8, log: '0.0000000b' },
  size: 3,
  value: 'YWJj',
  ...more,
});

test('edgestore conflicts sends the admin token', async () => {
  const sent: (string | undefined)[] = [];
  const server = createServer((request, response) => {
    sent.push(request.headers.authorization);
    response.end(JSON.stringify({ dropped: 0, conflicts: [] }));
  }).listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as AddressInfo;
  const dir = mkdtempSync(join(tmpdir(), 'edgestore-token-'));
  const file = join(dir, 'token');
  writeFileSync(file, 'secret\n');
  const args = ['--endpoints', `127.0.0.1:${port}`];
  try {
    await conflicts([...args, '--admin-token-file', file], {}, () => undefined);
    await conflicts(args, { EDGESTORE_ADMIN_TOKEN_FILE: file }, () => undefined);
    await conflicts(args, {}, () => undefined);
    expect(sent).toEqual(['Bearer secret', 'Bearer secret', undefined]);
  } finally {
    rmSync(dir, { recursive: true });
    await new Promise((resolve) => server.close(resolve));
  }
});

test('edgestore conflicts shows each key in one line, also one that is not text', async () => {
  const entries = [listed('a\nb\x1b[2J', { path: 'c\rd' }), listed('\ufffd', { keyBase64: '/w==' })];
  const server = createServer((_request, response) =>
    response.end(JSON.stringify({ dropped: 0, conflicts: entries })),
  ).listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as AddressInfo;
  let text = '';
  await conflicts(['--endpoint', `127.0.0.1:${port}`], {}, (printed) => (text = printed)).finally(() =>
    server.close(),
  );
  const keys = text.split('\n').map((line) => line.split(' ')[0]);
  expect(keys.slice(1, 4)).toEqual(['KEY', '\\xff', 'a\\nb\\u001b[2J']);
  expect(text).toContain(' c\\rd ');
});

test('edgestore conflicts lists the conflicts of each replica', async () => {
  const server = createServer((request, response) => {
    response.end(
      request.url === '/admin/conflicts'
        ? JSON.stringify({
            dropped: 4,
            conflicts: [listed('/a/1'), listed('b', { size: null, value: null, time: null, winner: null })],
          })
        : '',
    );
  }).listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as AddressInfo;
  const endpoint = `127.0.0.1:${port}`;
  const run = async (...args: string[]) => {
    const printed: string[] = [];
    const code = await conflicts(['--endpoints', endpoint, ...args], {}, (text) => printed.push(text));
    return { code, text: printed.join('\n') };
  };
  try {
    const table = await run();
    expect(table.code).toBe(0);
    expect(table.text).toMatch(/\/a\/1 +3 B +last-writer +8@0\.0000000b +2026-01-02T03:04:05Z/);
    expect(table.text).toMatch(/b +deletion +last-writer +8@0\.0000000b +before the restart/);
    expect(table.text).toContain('4 older conflicts have been discarded');
    const json = await run('-o', 'json', '--prefix', '/a/');
    expect(JSON.parse(json.text)).toEqual([{ endpoint, dropped: 4, conflicts: [listed('/a/1')] }]);
  } finally {
    await new Promise((resolve) => server.close(resolve));
  }
  expect(await run('--timeout', '2')).toMatchObject({
    code: 1,
    text: expect.stringContaining('unreachable'),
  });
  await expect(run('-o', 'xml')).rejects.toThrow('-o must be');
});

test('a long list reaches a pipe whole', async () => {
  const entries = Array.from({ length: 5_000 }, (_, i) => listed(`k${i}`));
  await using server = createServer((_request, response) =>
    response.end(JSON.stringify({ dropped: 0, conflicts: entries })),
  ).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const endpoint = `--endpoints=127.0.0.1:${(server.address() as AddressInfo).port}`;
  const args = [join(import.meta.dirname, '../main.ts'), 'conflicts', endpoint, '-o', 'json'];
  const { stdout } = await promisify(execFile)(process.execPath, args, { maxBuffer: 2 ** 24 });
  expect((JSON.parse(stdout) as [{ conflicts: unknown[] }])[0].conflicts).toHaveLength(entries.length);
}, 30_000);
