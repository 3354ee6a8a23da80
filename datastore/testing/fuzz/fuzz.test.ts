import { expect, test } from '@jest/globals';
import { parsers } from './parsers.ts';
import { fuzz } from './runner.ts';

/** `npm run fuzz` feeds more: docs/testing.md. */
const INPUTS = 1_000;
/** Inputs of these take longer. */
const slow: readonly string[] = ['objects', 'peer-frames', 'checkpoint', 'snapshot', 'backup', 'config'];

test.each(parsers)('$name: no random input does anything but be accepted or refused', async (parser) => {
  const { failures, outcomes } = await fuzz(parser, 1, slow.includes(parser.name) ? INPUTS / 2 : INPUTS);
  expect([...failures]).toEqual([]);
  // Inputs that are all refused for the same reason would test nothing.
  if (parser.name !== 'peer-proof') expect(outcomes.size).toBeGreaterThan(1);
});
