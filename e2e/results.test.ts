import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countLine, fromJest, lastError, summary, type Result } from './results.ts';

const result = (status: Result['status'], reason = ''): Result => ({
  suite: 's',
  name: 'n',
  status,
  reason,
  seconds: 1,
});

test('the count line has the format that CI reads', () => {
  assert.equal(countLine([result('passed'), result('passed')]), '2 passed, 0 failed');
  assert.equal(countLine([result('failed', 'x'), result('skipped', 'y')]), '0 passed, 1 failed, 1 skipped');
});

test('the summary has skipped and failed tests with their reasons', () => {
  assert.equal(
    summary([result('passed'), result('skipped', 'no root'), result('failed', 'bad')]),
    'skipped: s: n: no root\nfailed: s: n: bad\ns : 1 passed, 1 failed, 1 skipped (3 s)',
  );
  assert.equal(
    summary([result('passed'), result('passed')], new Map([['s', 4.6]])),
    's : 2 passed, 0 failed (2 s, wall 5 s)',
  );
});

test('the last error of a program is found among its other output', () => {
  const crash = 'Error: earlier\nfile:///a.ts:1\n  set.uid;\n      ^\n\nTypeError: no set\n  at a.ts:1\n';
  assert.equal(lastError(crash), '    TypeError: no set\n      at a.ts:1');
  assert.equal(lastError('go: not found\n'), '    go: not found');
  assert.equal(lastError(''), '');
});

test('a jest file that cannot be loaded is a failure', () => {
  const report = {
    testResults: [
      { name: '/r/a.test.ts', status: 'failed', message: 'SyntaxError: x\n  at', assertionResults: [] },
      {
        name: '/r/b.test.ts',
        status: 'passed',
        message: '',
        assertionResults: [
          { fullName: 'one', status: 'passed', failureMessages: [], duration: 5 },
          { fullName: 'two', status: 'pending', failureMessages: [], duration: null },
        ],
      },
      {
        name: '/r/c.test.ts',
        status: 'failed',
        message: '',
        assertionResults: [{ fullName: 'three', status: 'failed', failureMessages: ['Error: no\n at'] }],
      },
    ],
  };
  assert.deepEqual(
    fromJest(JSON.stringify(report), 'test', '/r').map(({ name, status, reason }) => [name, status, reason]),
    [
      ['a.test.ts', 'failed', 'SyntaxError: x'],
      ['b.test.ts: one', 'passed', ''],
      ['b.test.ts: two', 'skipped', 'pending'],
      ['c.test.ts: three', 'failed', 'Error: no'],
    ],
  );
});
