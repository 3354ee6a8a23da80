import { expect, test } from '@jest/globals';
import { bandwidthOf, peerBandwidths } from './peer-bandwidth.ts';

const parse = (text: string) => peerBandwidths.parse(text, 'peer-bandwidth');

test('the first entry that names a peer counts', () => {
  const entries = parse('ship=2k,paris-*=1Mi');
  const peers = ['ship', 'ship-2', 'paris-0', 'berlin'];
  expect(peers.map((peer) => bandwidthOf(entries, peer))).toEqual([2_000, null, 1_048_576, null]);
  expect(bandwidthOf(parse('ship=2k,16k'), 'berlin')).toBe(16_000);
  expect(bandwidthOf(parse(''), 'berlin')).toBeNull();
});

test.each(['64kbit', '16m', '0', '-1k', 'ship', 'ship=', '=2k', 'a*b=2k', '1e30'])(
  '%s is refused',
  (text) => {
    expect(() => parse(text)).toThrow(
      `invalid value "${text}" for flag --peer-bandwidth: must be bytes per second`,
    );
  },
);
