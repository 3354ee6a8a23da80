/** Tokens in use are kept by their text, which a client could make as long as a header. */
import { expect, test } from '@jest/globals';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { ManualClock } from '../../testing/manual-clock.ts';
import type { Accounts } from './accounts.ts';
import { jwtKey } from './jwt-key.ts';
import { JsonWebTokens } from './jwt.ts';
import { SimpleTokens } from './simple-tokens.ts';
import type { Tokens } from './tokens.ts';

const clock = new ManualClock();
const accounts = { user: () => ({ id: '', hash: null }) } as unknown as Accounts;
const key = jwtKey({ signMethod: 'HS256', publicKey: null, privateKey: Buffer.from('secret') });

function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  return process.memoryUsage().heapUsed;
}

test.each<[string, Tokens]>([
  ['simple', new SimpleTokens(clock, 60_000, accounts)],
  ['JWT', new JsonWebTokens({ key, signMethod: 'HS256', ttlMs: 60_000, clock, revision: () => 1 })],
])('padding after a token is not kept in memory (%s)', (_type, tokens) => {
  const [count, padding] = [100, '='.repeat(60_000)];
  const header = (text: string): string => Buffer.from(text).toString('latin1');
  const before = heapBytes();
  for (let i = 0; i < count; i++) {
    const token = tokens.issue(`user${i}`);
    // Base64 is decoded without its padding, and a part of a string keeps the whole.
    tokens.identify(header(token + padding));
    expect(tokens.identify(header(`${token},${padding}`).split(',', 1)[0]!)).not.toBeNull();
  }
  expect(heapBytes() - before).toBeLessThan((count * padding.length) / 2);
});
