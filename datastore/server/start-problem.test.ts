import { expect, test } from '@jest/globals';
import { RemovedError } from './lifecycle/errors.ts';
import { isFull } from '../disk/journal/errors.ts';
import { startProblem } from './start-problem.ts';

const systemError = (code: string, more: object) =>
  Object.assign(new Error(`${code}: raw`), { code, ...more });
class LockedError extends Error {
  override readonly name = 'LockedError';
}
const inUse =
  'address already in use (listen EADDRINUSE). Stop the process that listens on it, or configure ' +
  'another listen URL';

test.each([
  [
    systemError('EADDRINUSE', { syscall: 'listen', address: '127.0.0.1', port: 2379 }),
    `127.0.0.1:2379: ${inUse}`,
  ],
  [systemError('EADDRINUSE', { syscall: 'listen', address: '::1', port: 1 }), `[::1]:1: ${inUse}`],
  [
    systemError('EADDRINUSE', { syscall: 'listen', address: '/run/x.sock', port: -1 }),
    `/run/x.sock: ${inUse}`,
  ],
  [
    systemError('EACCES', { syscall: 'mkdir', path: '/data' }),
    '/data: permission denied (mkdir EACCES). Give the user that runs EdgeStore access',
  ],
  [
    systemError('ENOENT', { syscall: 'open', path: '/c.pem' }),
    '/c.pem: no such file or directory (open ENOENT). Correct the path',
  ],
  [new LockedError('held'), 'held'],
  [
    new RemovedError('/data'),
    'this replica has been removed from its cluster for good. To use it again, add it as a new ' +
      'member and start it with an empty data directory instead of /data',
  ],
  [new TypeError('x is not a function'), undefined],
  ['text', undefined],
])('%s', (error, line) => expect(startProblem(error)).toBe(line));

test('a disk quota, for which Node has no code, counts as a full disk', () => {
  const code = 'Unknown system error -122';
  const error = Object.assign(new Error(code), { code, errno: -122, syscall: 'write' });
  expect(isFull(error)).toBe(true);
  expect(startProblem(error)).toContain('the disk quota of this user is exhausted (write EDQUOT)');
});
