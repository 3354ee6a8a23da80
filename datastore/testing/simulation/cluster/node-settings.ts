/** The settings with which the program runs on a simulated machine. */
import type { Settings } from '../../../config/settings.ts';
import type { LogLayout } from '../../../replication/log/segment.ts';
import type { StoreOptions } from '../../../store/types.ts';
import type { SimOptions } from './options.ts';

export interface NodeConfig {
  readonly name: string;
  readonly slot: number;
  /** The name in the network. A clone has another one than its original. */
  readonly host: string;
  /** --initial-cluster: slots by name */
  readonly initial: ReadonlyMap<string, number>;
  /** --initial-cluster-state existing */
  readonly joining: boolean;
}

export const DATA_DIR = 'data';
const CLUSTER_ID = 0xc1n;
export const peerUrl = (name: string): string => `http://${name}:2380`;
export const memberId = (slot: number): bigint => BigInt(0x100 + slot);

/** Only the settings that the simulated parts of the program read. */
export function settingsOf(config: NodeConfig, options: SimOptions, joining: boolean): Settings {
  const { name, slot, host, initial } = config;
  const settings: Partial<Settings> = {
    name,
    slot,
    slotGiven: true,
    dataDir: DATA_DIR,
    joining,
    clusterId: CLUSTER_ID,
    memberId: memberId(slot),
    initialClusterToken: 'simulation',
    initialCluster: [...initial].map(([member, memberSlot]) => ({
      name: member,
      slot: memberSlot,
      id: memberId(memberSlot),
      peerUrls: [peerUrl(member)],
    })),
    listenPeerUrls: [{ url: peerUrl(host), scheme: 'http', tls: false, host, port: 2380, path: '' }],
    advertisePeerUrls: [peerUrl(name)],
    advertiseClientUrls: [`http://${name}:2379`],
    writeAcks: options.writeAcks,
    linearizableReads: options.grpc ? 'reachable' : 'local',
    orderedWrites: false,
    evictAfterMs: options.evictAfterMs,
    localKeys: options.localKeys,
    quotaBytes: options.quotaBytes,
    peerBandwidths: options.peerBandwidths,
    // An explicit false would also turn off the packing of large clusters.
    ...(options.peerCompression && { peerCompression: true }),
  };
  return settings as Settings;
}

/** Small sizes, so that garbage collection happens within a short run. */
const logLayout: LogLayout = {
  segmentRecords: 8,
  segmentBytes: 4_096,
  groupSegments: 4,
  pieceRecords: 3,
  pieceBytes: 512,
  // An expiry begins with two writes of its own. Its keys can be rescued only if that record has one, too.
  recordWrites: 3,
  recordBytes: 700,
};

const small = {
  fileBytes: 49_152,
  firstStepBytes: 32_768,
  stepBytes: 65_536,
  sliceBytes: 32_768,
  reserveBytes: 8_192,
  reserveFileBytes: 16_384,
  checkpointMinBytes: 40_000,
};

/** Tiny files end and are cleaned all the time, and every value is read from them. Large ones never end. */
const ENGINES = {
  tiny: {
    sizes: {
      ...small,
      fileBytes: 8_192,
      firstStepBytes: 4_096,
      reserveBytes: 1_024,
      checkpointMinBytes: 6_000,
    },
    cacheBytes: 0,
  },
  small: { sizes: small, cacheBytes: 4_096 },
  large: { sizes: { ...small, fileBytes: 16_777_216, checkpointMinBytes: 400_000 }, cacheBytes: 262_144 },
} as const;

export function storeOptionsOf({ engine }: Pick<SimOptions, 'engine'>): Partial<StoreOptions> {
  const { sizes, cacheBytes } = ENGINES[engine];
  // The releases up to 0.4 have this name for it.
  const journalSizes = { ...sizes, snapshotMinBytes: sizes.checkpointMinBytes };
  return { logLayout, journalSizes, cacheBytes };
}
