import { randomBytes } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { MalformedError } from '../../../base/bytes.ts';
import { limits } from '../../../base/limits.ts';
import { BundleCodec } from './bundles.ts';

test('a message that the link has carried before costs a few bytes', () => {
  const [sender, receiver] = [new BundleCodec(), new BundleCodec()];
  const [message, other] = [new Uint8Array(randomBytes(600)), new Uint8Array(randomBytes(20_000))];
  const sizes = [[message, other], [Uint8Array.of(1)], [message]].map((messages) => {
    const bundle = sender.encode(messages);
    expect(receiver.decode(bundle)).toEqual(messages);
    return bundle.length;
  });
  expect(sizes[2]).toBeLessThan(20);
});

test.each([
  ['too many bytes', [new Uint8Array(2 * limits.bundle_bytes)]],
  ['too many messages', Array.from({ length: limits.bundle_messages + 1 }, () => Uint8Array.of(8))],
])('a bundle with %s is refused', (_what, messages) => {
  expect(() => new BundleCodec().decode(new BundleCodec().encode(messages))).toThrow(MalformedError);
});
