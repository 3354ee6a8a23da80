import assert from 'node:assert/strict';
import { test } from 'node:test';
import { showsTwoPrimaries, type Side, type Write } from './history.ts';

const write = (at: Side, sentMs: number, revision: number): Write => ({
  key: '',
  at,
  sentMs,
  acknowledgedMs: sentMs + 10,
  revision,
});

test('only one machine may acknowledge writes that begin and end while the two are apart', () => {
  const writes = [write('a', 100, 1), write('b', 200, 2)];
  assert.equal(showsTwoPrimaries(writes, [{ fromMs: 50, toMs: 300 }]), true);
  assert.equal(showsTwoPrimaries(writes, [{ fromMs: 105, toMs: 300 }]), false);
  assert.equal(showsTwoPrimaries(writes, [{ fromMs: 50, toMs: 205 }]), false);
});

test('revisions must grow, except between writes that overlap', () => {
  assert.equal(showsTwoPrimaries([write('a', 100, 2), write('b', 200, 2)], []), true);
  assert.equal(showsTwoPrimaries([write('a', 100, 2), write('b', 105, 1)], []), false);
});
