/** Stores on the real disk and clock. They have no gossip: a case decides when one gets another's writes. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silent } from '../../host/log.ts';
import { createHost } from '../../host/node-host.ts';
import { defaultMergerOptions } from '../../merge/merger.ts';
import { decodeFrame } from '../../replica/log/frame.ts';
import type { Frame } from '../../replica/log/frame.ts';
import { Space } from '../../replica/types.ts';
import { openStore } from '../../store/open-store.ts';
import type { Store } from '../../store/store.ts';
import type { StoreOptions } from '../../store/types.ts';
import { plainMembers } from '../store-options.ts';
import { soon } from './turn-meter.ts';

export function openRealStore(dataDir: string, options: Partial<StoreOptions> = {}): Promise<Store> {
  const members = plainMembers(1);
  const given: StoreOptions = {
    dataDir,
    clusterId: 1n,
    self: members[0]!,
    members,
    sequentialRevisions: false,
    localKeys: [],
    quotaBytes: -1,
    txnOps: 128,
    watch: { progressIntervalMs: 600_000 },
    autoCompaction: { mode: 'off', retention: 0 },
    merging: defaultMergerOptions,
    // Another process makes the snapshots of a real replica.
    journalSizes: { snapshotMinBytes: 2 ** 40 },
    ...options,
  };
  return openStore(createHost(), given, silent, null);
}

export class RealStores {
  readonly stores: Store[] = [];
  readonly #members: ReturnType<typeof plainMembers>;
  readonly #dir: string;

  private constructor(size: number, dir: string) {
    this.#members = plainMembers(size);
    this.#dir = dir;
  }

  static async run(size: number, use: (cluster: RealStores) => Promise<void>): Promise<void> {
    const cluster = new RealStores(size, await mkdtemp(join(tmpdir(), 'turns-')));
    const { stores } = cluster;
    for (let slot = 0; slot < size; slot++) await cluster.open(slot);
    for (const store of stores) {
      await store.becomeReady(false);
      for (const [slot, { replica }] of stores.entries()) store.membership.bindLog(slot, replica.log);
    }
    await use(cluster);
    for (const store of stores) await store.stop();
    await rm(cluster.#dir, { recursive: true });
  }

  dataDir(slot: number): string {
    return join(this.#dir, `r${slot}`);
  }

  async open(slot: number, options: Partial<StoreOptions> = {}): Promise<Store> {
    const identity = { self: this.#members[slot]!, members: this.#members };
    return (this.stores[slot] = await openRealStore(this.dataDir(slot), { ...identity, ...options }));
  }

  async restartFromSnapshot(slot: number, options: Partial<StoreOptions> = {}): Promise<void> {
    await this.stores[slot]!.maintenance.defragment();
    await this.stores[slot]!.stop();
    await (await this.open(slot, options)).resume();
  }

  async put(slot: number, key: string, value: Uint8Array | null): Promise<void> {
    await this.stores[slot]!.replica.commit([{ space: Space.client, key, value, lease: 0n }]).durable;
  }

  /** Fetches what a store lacks. @returns a function that applies it, so that only this is measured */
  async fetch(to: number, from: number): Promise<() => Promise<void>> {
    const { replica } = this.stores[to]!;
    const { newestRetirement } = replica.sync.report();
    const { sync } = this.stores[from]!.replica;
    const response = sync.createResponse(replica.durable.vector, undefined, newestRetirement);
    const pieces: Frame[] = [];
    for (let piece = await response.next(); piece !== null; piece = await response.next()) {
      pieces.push(decodeFrame(piece));
      // As `Donor` does. Awaiting a piece that is ready does not end the turn.
      await soon();
    }
    return async () => {
      await replica.sync.applyResponse(pieces);
      await replica.flushed();
    };
  }

  async pull(to: number, from: number): Promise<void> {
    const apply = await this.fetch(to, from);
    await apply();
  }
}
