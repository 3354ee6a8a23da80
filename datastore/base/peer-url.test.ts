import { expect, test } from '@jest/globals';
import { growth } from '../testing/growth.ts';
import { parsePeerUrl } from './peer-url.ts';

test('the URL of a unix socket ends with the query', () => {
  expect(parsePeerUrl('unixs://a/b/?c/?d')).toMatchObject({
    secure: true,
    socketPath: 'a/b',
    target: '/?c/?d',
  });
});

test('the time to reject a URL with a line break does not grow with the square of its length', () => {
  const run = (size: number): void =>
    expect(() => parsePeerUrl(`unix:${'/?'.repeat(size)}\n`)).toThrow('expected');
  expect(growth(run, 1_000)).toBeLessThan(64);
});
