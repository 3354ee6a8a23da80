/** The value of `--peer-bandwidth`: `16k`, or `paris-*=16k,ship=2k`. */
import { limits } from '../base/limits.ts';
import { parseQuantity } from '../base/quantity.ts';
import { invalid, list, refined } from './value-types.ts';

export interface PeerBandwidth {
  /** Of a member. It may end in `*`, which stands for any text. */
  readonly name: string;
  readonly bytesPerS: number;
}

export const peerBandwidths = refined(list, (entries, option): readonly PeerBandwidth[] =>
  entries.map((entry) => {
    const [, name = '*', quantity = ''] = /^(?:([^=*]+\*?|\*)=)?([^=]*)$/.exec(entry) ?? [];
    const bytesPerS = Math.floor(parseQuantity(quantity) ?? NaN);
    if (!(bytesPerS >= limits.bandwidth_bytes_min && Number.isSafeInteger(bytesPerS)))
      throw invalid(entry, option, 'must be bytes per second, at least 1k, like 16k or paris-*=2M');
    return { name, bytesPerS };
  }),
);

/** The bytes per second of the first entry that names the peer; null: none does. */
export function bandwidthOf(entries: readonly PeerBandwidth[] | undefined, peer: string): number | null {
  const entry = entries?.find(({ name }) =>
    name.endsWith('*') ? peer.startsWith(name.slice(0, -1)) : peer === name,
  );
  return entry?.bytesPerS ?? null;
}
