import { createHash } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { Merger } from './merger.ts';
import { RELEASED_TABLES } from './tables.ts';

// The id and both hashes were printed by release 0.5.0. Release 0.6.0 prints the same id.
// Never change them. If the default policy is to change, give RELEASED_TABLES a copy of the released one.
test('the default table of 0.5.0 and 0.6.0 is known, whatever the policy of this replica', () => {
  const policy = RELEASED_TABLES.get(0x41c8a001);
  expect(createHash('sha256').update(JSON.stringify(policy)).digest('hex')).toMatch(/^ae6a0868faf78ddf/);
  const merger = new Merger({
    prefix: '/registry/',
    policy: { common: {}, kinds: [{ kinds: ['builtin', 'custom'], merge: 'whole' }] },
  });
  expect(merger.hasTableOf('40db5d2a8630db99')).toBe(true);
});
