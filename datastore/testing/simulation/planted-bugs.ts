/**
 * Bugs that are planted on purpose, to prove that the checks of the simulation work: it must find every one
 * of them.
 */
import type { Disk, DiskFile } from '../../host/host.ts';
import type { Replication } from '../../server/lifecycle/replication.ts';
import type { Report } from '../../replication/log/frame.ts';
import { Space } from '../../replication/types.ts';
import type { Store } from '../../store/store.ts';
import type { PlantedBug } from './cluster/planted-bug.ts';

function withFiles(disk: Disk, change: (file: DiskFile) => DiskFile): Disk {
  return {
    open: async (path, mode) => change(await disk.open(path, mode)),
    openReader: (path) => disk.openReader(path),
    list: (dir) => disk.list(dir),
    exists: (path) => disk.exists(path),
    makeDir: (path) => disk.makeDir(path),
    rename: (from, to) => disk.rename(from, to),
    remove: (path) => disk.remove(path),
    syncDir: (path) => disk.syncDir(path),
    lock: (path) => disk.lock(path),
    freeBytes: (path) => disk.freeBytes(path),
  };
}

function fileWith(file: DiskFile, change: Partial<DiskFile>): DiskFile {
  return {
    write: (chunks, position) => file.write(chunks, position),
    writeDurable: (chunks, position) => file.writeDurable(chunks, position),
    datasync: () => file.datasync(),
    read: (position, length) => file.read(position, length),
    size: () => file.size(),
    truncate: (length) => file.truncate(length),
    close: () => file.close(),
    ...change,
  };
}

type Patchable<T> = { -readonly [K in keyof T]: T[K] };

/** Changes the reports of other members before the replica reads them. */
function changeReports({ replica: { sync } }: Store, change: (report: Report) => Report): void {
  const learnReport = sync.learnReport.bind(sync);
  sync.learnReport = (report) => learnReport(change(report));
}

export const plantedBugs: readonly PlantedBug[] = [
  {
    name: 'writes are acknowledged before they are synced',
    disk: (disk) =>
      withFiles(disk, (file) =>
        fileWith(file, { writeDurable: (chunks, position) => file.write(chunks, position) }),
      ),
  },
  {
    name: 'old journal files are not removed',
    disk: (disk) => ({
      ...withFiles(disk, (file) => file),
      remove: (path) => (path.endsWith('.journal') ? Promise.resolve() : disk.remove(path)),
    }),
  },
  {
    name: 'record files are not synced',
    seeds: 30,
    disk: (disk) => ({
      ...withFiles(disk, (file) => file),
      async open(path, mode) {
        const file = await disk.open(path, mode);
        return path.endsWith('.records') ? fileWith(file, { datasync: () => Promise.resolve() }) : file;
      },
    }),
  },
  {
    name: 'a reader never releases a record',
    store({ keyspace }) {
      keyspace.state.storage.addBlob(new Uint8Array(10));
    },
  },
  {
    name: 'writes become visible before they are durable',
    store({ keyspace }) {
      const applyRecord = keyspace.sink.applyRecord.bind(keyspace.sink);
      keyspace.sink.applyRecord = (record, revision, takeAnother, recorded) => {
        const used = applyRecord(record, revision, takeAnother, recorded);
        if (used) keyspace.sink.durable(revision);
        return used;
      };
    },
  },
  {
    name: 'frames are applied without their dependencies',
    firstSeed: 2,
    store({ replica }) {
      const applyFrame = replica.sync.applyFrame.bind(replica.sync);
      replica.sync.applyFrame = (frame) => applyFrame({ ...frame, dependencies: new Map() });
    },
  },
  {
    name: 'tombstones are collected at once',
    firstSeed: 4,
    store({ replica }) {
      replica.stability.isStable = () => true;
    },
  },
  {
    name: 'conflicts are not reported',
    conflict: () => false,
  },
  {
    name: 'merge records do not name the siblings that they replace',
    firstSeed: 25,
    seeds: 60,
    store({ keyspace }) {
      const { merger } = keyspace.siblings!;
      const metadataOf = merger.metadataForMergeRecord.bind(merger);
      merger.metadataForMergeRecord = (result) =>
        metadataOf({ ...result, objectCreated: result.objectCreated, table: result.table, stamps: [] });
    },
  },
  {
    name: 'a transaction is split into two revisions',
    store({ replica }) {
      const commit = replica.commit.bind(replica);
      replica.commit = (writes) => {
        if (writes.length < 2 || writes.some((w) => w.space !== Space.client)) return commit(writes);
        commit(writes.slice(0, 1));
        return commit(writes.slice(1));
      };
    },
  },
  {
    name: 'a resumed watch skips events',
    store({ watch: hub, keyspace }) {
      const open = hub.open.bind(hub);
      hub.open = (output) => {
        const stream = open(output);
        const create = stream.create.bind(stream);
        stream.create = (request) =>
          create(
            request.startRevision > 0 && request.startRevision <= keyspace.visibleRevision
              ? { ...request, startRevision: keyspace.visibleRevision }
              : request,
          );
        return stream;
      };
    },
  },
  {
    name: 'leases never expire',
    store({ replica }) {
      const commit = replica.commit.bind(replica);
      replica.commit = (writes) =>
        writes.some((w) => w.space === Space.system && w.key.startsWith('lease-expired/'))
          ? { revision: replica.currentRevision, durable: Promise.resolve() }
          : commit(writes);
    },
  },
  {
    name: 'the revision goes back after a restart',
    firstSeed: 2,
    store({ keyspace }, life) {
      if (life === 1) return;
      const first = keyspace.visibleRevision;
      const get = Object.getOwnPropertyDescriptor(
        Object.getPrototypeOf(keyspace),
        'visibleRevision',
      )!.get!.bind(keyspace) as () => number;
      Object.defineProperty(keyspace, 'visibleRevision', {
        get: () => (get() === first ? first - 512 : get()),
      });
    },
  },
  {
    name: 'foreign revisions are treated as own ones',
    firstSeed: 2,
    store({ replica }) {
      replica.revisions.classify = () => 'own';
    },
  },
  {
    name: 'clients raise the revision counter at will',
    seeds: 60,
    firstSeed: 54,
    store({ replica }) {
      Object.defineProperty(replica.counterLimit, 'clientLimit', { get: () => Infinity });
    },
  },
  {
    name: 'a replica whose disk lost its last writes continues the same log',
    disk: (disk) =>
      withFiles(disk, (file) =>
        fileWith(file, {
          writeDurable: (chunks, position) => file.write(chunks, position),
          datasync: () => Promise.resolve(),
        }),
      ),
  },
  {
    name: 'a drain completes before the other members hold everything',
    seeds: 60,
    firstSeed: 2056,
    replication(replication) {
      (replication as Patchable<Replication>).waitForReplication = () => Promise.resolve(true);
    },
  },
  {
    name: '--write-acks does not wait for other disks',
    seeds: 60,
    firstSeed: 4,
    replication({ gossip }) {
      gossip.countHolders = () => 99;
    },
  },
  {
    name: 'the writes of quarantined data directories are not salvaged',
    seeds: 60,
    firstSeed: 15,
    disk: (disk) => ({
      ...withFiles(disk, (file) => file),
      exists: (path) => (path.endsWith('/offered') ? Promise.resolve(true) : disk.exists(path)),
    }),
  },
  {
    name: 'a member without a link counts as away',
    // It takes a long run without one of the links: see scenarios/missing-link.test.ts.
    rare: true,
    replication(replication) {
      replication.awayMs = (slot) => (replication.reachable(slot) ? 0 : 60_000);
    },
  },
  {
    name: 'linearizable reads do not wait for peers',
    seeds: 60,
    replication({ gossip }) {
      gossip.readBarrier = () => null;
    },
  },
  {
    name: 'a read at a revision returns the current state',
    store({ keyspace }) {
      const rangeWithin = keyspace.rangeWithin.bind(keyspace);
      keyspace.rangeWithin = (options, revision, budget) =>
        rangeWithin(options, Math.max(revision, keyspace.visibleRevision), budget);
    },
  },
  {
    name: 'a log is retired without the reports of the other members',
    seeds: 60,
    firstSeed: 14,
    store(store) {
      changeReports(store, (report) => {
        const { membership, replica } = store;
        const pending = membership.configuration.removed.some(({ log }) => !replica.logs.retired.has(log));
        return pending ? { ...report, held: replica.durable.vector } : report;
      });
    },
  },
  {
    // It does harm only if another member holds more of a removed log than the adopting one, and can reach
    // no member but that one.
    name: 'a log is adopted though another member holds more of it',
    rare: true,
    store(store) {
      changeReports(store, (report) => {
        const held = new Map(report.held);
        for (const { log } of store.membership.configuration.removed) {
          const here = store.replica.durable.vector.get(log);
          if (here === undefined) held.delete(log);
          else held.set(log, here);
        }
        return { ...report, held };
      });
    },
  },
  {
    name: 'a running member is removed without a drain',
    rare: true,
    store({ cluster }) {
      cluster.remove = (id) => cluster.removeUndrained(id);
    },
  },
];

/** @throws Error if there is none of this name */
export function plantedBug(name: string): PlantedBug {
  const bug = plantedBugs.find((known) => known.name === name);
  if (bug !== undefined) return bug;
  throw new Error(`unknown bug "${name}"; known are:\n${plantedBugs.map((known) => known.name).join('\n')}`);
}
