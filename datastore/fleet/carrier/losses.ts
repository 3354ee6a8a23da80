/** What has lost in the merges of a round, within the sizes that the hub keeps. */
import { encode } from '../../merge/codec/codec.ts';
import { fleetLimits } from '../limits.ts';
import type { LosingObject } from '../objects/pull.ts';
import { pathOfLinkKey } from '../objects/scope.ts';
import { LOSSES_MAX, LOST_FIELDS_MAX, type Loss } from '../protocol/messages.ts';
import type { Merge } from './site-objects.ts';

/** The first paths, as long as they are short. The version that has lost shows the rest. */
function namedOf(fields: readonly string[]): string[] {
  let room: number = fleetLimits.lost_fields_bytes;
  return [...new Set(fields)]
    .slice(0, LOST_FIELDS_MAX)
    .filter((path) => (room -= Buffer.byteLength(path)) >= 0);
}

export function lossesOf(merges: readonly Merge[]): Loss[] {
  let room: number = fleetLimits.lost_round_bytes;
  return merges
    .flatMap(({ version: { key }, lost, isSecret }) => {
      // Against several bases, the first loss of an end has the version that the end itself had.
      const isSame = (a: LosingObject, b: LosingObject): boolean => a.at === b.at && a.why === b.why;
      const distinct = lost.filter((one) => one === lost.find((other) => isSame(one, other)));
      return distinct.slice(0, LOSSES_MAX / fleetLimits.round_keys).map((one) => {
        const value = encode(one.object);
        const fits = !isSecret && value.length <= Math.min(room, fleetLimits.lost_value_bytes);
        if (fits) room -= value.length;
        const paths = lost.filter((other) => isSame(one, other)).map(({ fields }) => fields);
        const fields = paths.some(({ length }) => length === 0) ? [] : namedOf(paths.flat());
        return { path: pathOfLinkKey(key), at: one.at, why: one.why, fields, value: fits ? value : null };
      });
    })
    .slice(0, LOSSES_MAX);
}
