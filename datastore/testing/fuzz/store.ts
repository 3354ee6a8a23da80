/** A real store on a disk in memory, for parsers whose inputs are carried out. */
import type { Host } from '../../host/host.ts';
import { silent } from '../../host/log.ts';
import { openStore } from '../../store/open-store.ts';
import type { Store } from '../../store/store.ts';
import { MemoryNames } from '../memory-names.ts';
import { MemoryNet } from '../memory-net.ts';
import { SimClock } from '../sim-clock.ts';
import type { SimRandom } from '../sim-random.ts';
import { merging } from '../simulation/checks/object-model.ts';
import { plainStoreOptions } from '../store-options.ts';

const memberOf = (slot: number) => ({
  // Not a number that a random request names.
  id: 0xe0e0n + BigInt(slot),
  name: `r${slot}`,
  slot,
  peerURLs: [`http://r${slot}:2380`],
  clientURLs: [],
});

/** @param members how many there are; the store is the one with this slot */
export function openFuzzStore(
  host: Pick<Host, 'clock' | 'disk'> & { readonly random: SimRandom },
  slot: number,
  members: number,
  onFatal: (error: unknown) => void,
): Promise<Store> {
  const net = new MemoryNet({ clock: new SimClock(), random: host.random }).machine(`r${slot}`);
  const all = Array.from({ length: members }, (_, each) => memberOf(each));
  const options = {
    dataDir: 'data',
    clusterId: 1n,
    self: all[slot]!,
    members: all,
    sequentialRevisions: members === 1,
    ...plainStoreOptions,
    merging,
    logLayout: { segmentRecords: 8, segmentBytes: 4_096, groupSegments: 4, pieceRecords: 3, pieceBytes: 512 },
    journalSizes: { firstStepBytes: 65_536, stepBytes: 262_144, sliceBytes: 65_536, reserveFileBytes: 0 },
    onFatal,
  };
  return openStore({ ...host, net, names: new MemoryNames() }, options, silent);
}
