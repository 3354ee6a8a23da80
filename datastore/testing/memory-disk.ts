/**
 * A disk in memory that guarantees what a real one does, and no more. At a power loss, whatever was not
 * synced may be lost, torn or kept, and so may changes of directories, in any combination. Tests inject
 * faults.
 */
import type { Disk, DiskFile, FileReader, Random } from '../host/host.ts';
import { FileBytes, joined } from './file-bytes.ts';

export type DiskOp =
  | 'open'
  | 'list'
  | 'exists'
  | 'makeDir'
  | 'rename'
  | 'remove'
  | 'syncDir'
  | 'lock'
  | 'write'
  | 'writeDurable'
  | 'datasync'
  | 'read'
  | 'size'
  | 'truncate';

/**
 * ENOSPC, EIO: the call fails with this code. crash: the machine dies in the middle of the call, and nothing
 * works until `powerLoss` or `processLoss`.
 */
export type DiskFault = 'ENOSPC' | 'EIO' | 'crash';

export interface MemoryDiskOptions {
  /** Decides what survives a power loss. */
  readonly random: Random;
  /** Called before every call; `number` counts the calls from 0. Returns a fault to inject. */
  fault?: (op: {
    readonly number: number;
    readonly kind: DiskOp;
    readonly path: string;
    readonly bytes: number;
  }) => DiskFault | undefined;
  /** The size of the disk: the limit for the sum of all file sizes. Default: unlimited. */
  capacityBytes?: number;
  /** The latency: a call completes after this resolves. Default: none. */
  delay?: (kind: DiskOp, bytes: number) => Promise<void>;
}

/** The unit that a device writes as a whole or not at all. */
const SECTOR_BYTES = 512;
/** How far before the end of the last durable write `certain` searches first. */
const NEAR_BYTES = 4_096;

type FileChange = { position: number; bytes: Uint8Array; durable: boolean } | { truncateTo: number };

interface Inode {
  /** The contents as a running process sees them. */
  live: FileBytes;
  /** The contents as of the last datasync. */
  stable: FileBytes;
  /** The changes since then, in order. */
  changes: FileChange[];
  /** The end of the last durable write: `certain` is mostly called for bytes just before it. */
  lastEnd: number;
}

/** A change of a directory that is not durable yet. `inode` undefined: the name is removed. */
type FolderChange = readonly { readonly path: string; readonly inode: Inode | undefined }[];

export class MemoryDisk implements Disk {
  readonly options: MemoryDiskOptions;
  #live = new Map<string, Inode>();
  #stable = new Map<string, Inode>();
  #folderChanges: FolderChange[] = [];
  readonly #folders = new Set<string>();
  #locks = new Set<string>();
  /** Incremented at every crash, which invalidates open files. */
  #life = 0;
  #calls = 0;
  #dead = false;

  constructor(options: MemoryDiskOptions) {
    this.options = options;
  }

  /** The number of calls so far. */
  get calls(): number {
    return this.#calls;
  }

  get usedBytes(): number {
    let sum = 0;
    for (const inode of new Set(this.#live.values())) sum += inode.live.length;
    return sum;
  }

  /** The size of each file in a directory, by name, without a call of the disk. */
  sizesIn(dir: string): Map<string, number> {
    const files = [...this.#live].filter(([path]) => folderOf(path) === dir);
    return new Map(files.map(([path, { live }]) => [path.slice(dir.length + 1), live.length]));
  }

  /** As kill -9: the process ends, and everything that it wrote is kept, synced or not. */
  processLoss(): void {
    this.#life++;
    this.#dead = false;
    this.#locks = new Set();
  }

  /** The machine loses power and returns. Of what was not synced, `random` decides what is lost. */
  powerLoss(): void {
    this.processLoss();
    const random = this.options.random;
    const orderly = random.float() < 0.5;
    let cut = Math.floor(random.float() * (this.#folderChanges.length + 1));
    for (const change of this.#folderChanges) {
      const kept = orderly ? cut-- > 0 : random.float() < 0.5;
      if (kept) applyFolderChange(this.#stable, change);
    }
    this.#folderChanges = [];
    for (const inode of new Set([...this.#stable.values(), ...this.#live.values()]))
      surviveTorn(inode, random);
    this.#live = new Map(this.#stable);
  }

  /** A disk with the same contents, all of them durable, to try several continuations. */
  copy(options: MemoryDiskOptions = this.options): MemoryDisk {
    const disk = new MemoryDisk(options);
    for (const folder of this.#folders) disk.#folders.add(folder);
    for (const [path, inode] of this.#live) {
      const copied = { live: inode.live.copy(), stable: inode.live.copy(), changes: [], lastEnd: 0 };
      disk.#live.set(path, copied);
      disk.#stable.set(path, copied);
    }
    return disk;
  }

  /**
   * Whether these bytes would survive any power loss now: they are in a file whose name and contents are
   * durable.
   */
  certain(bytes: Uint8Array): boolean {
    const wanted = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    for (const inode of new Set(this.#stable.values())) {
      const content = inode.stable.view();
      const all = Buffer.from(content.buffer, content.byteOffset, content.byteLength);
      if (
        all.subarray(Math.max(0, inode.lastEnd - NEAR_BYTES - wanted.length), inode.lastEnd).includes(wanted)
      )
        return true;
      if (all.includes(wanted)) return true;
      for (const change of inode.changes)
        if ('durable' in change && change.durable && Buffer.from(change.bytes).includes(wanted)) return true;
    }
    return false;
  }

  /** The contents of a file, for tests that damage them. */
  peek(path: string): Uint8Array {
    return this.#find(path).live.slice(0, Infinity);
  }

  /** Creates or replaces a file, durably, without a call of the disk. */
  poke(path: string, content: Uint8Array): void {
    const inode = { live: FileBytes.of(content), stable: FileBytes.of(content), changes: [], lastEnd: 0 };
    this.#live.set(path, inode);
    this.#stable.set(path, inode);
    this.#folders.add(folderOf(path));
  }

  async open(path: string, mode: 'create' | 'modify' | 'read'): Promise<DiskFile> {
    await this.#call('open', path, 0);
    if (mode === 'create') {
      if (this.#live.has(path)) throw errno('EEXIST', path);
      if (!this.#folders.has(folderOf(path))) throw errno('ENOENT', path);
      const inode: Inode = { live: new FileBytes(), stable: new FileBytes(), changes: [], lastEnd: 0 };
      this.#changeFolder([{ path, inode }]);
    }
    return this.#handle(path, this.#find(path), mode === 'read');
  }

  /** Blocking reads have no faults and no latency, and go on after a crash, so that checks can still read. */
  openReader(path: string): FileReader {
    const inode = this.#find(path);
    const file = this.#handle(path, inode, true);
    const read = async (into: Uint8Array, position: number): Promise<number> => {
      const bytes = await file.read(position, into.length);
      into.set(bytes);
      return bytes.length;
    };
    const readSync = (into: Uint8Array, position: number): number => {
      const bytes = inode.live.slice(position, position + into.length);
      into.set(bytes);
      return bytes.length;
    };
    return { read, readSync, close() {} };
  }

  async list(dir: string): Promise<string[]> {
    await this.#call('list', dir, 0);
    if (!this.#folders.has(dir)) throw errno('ENOENT', dir);
    const names = [...this.#live.keys()]
      .filter((path) => folderOf(path) === dir)
      .map((path) => path.slice(dir.length + 1));
    const folders = [...this.#folders]
      .filter((path) => path !== dir && folderOf(path) === dir)
      .map((path) => path.slice(dir.length + 1));
    return [...names, ...folders];
  }

  async exists(path: string): Promise<boolean> {
    await this.#call('exists', path, 0);
    return this.#live.has(path) || this.#folders.has(path);
  }

  /** Durable at once: directories are created only at the first start, which is not worth modelling. */
  async makeDir(path: string): Promise<void> {
    await this.#call('makeDir', path, 0);
    for (let folder = path; folder !== '' && folder !== '.' && folder !== '/'; folder = folderOf(folder))
      this.#folders.add(folder);
  }

  async rename(from: string, to: string): Promise<void> {
    const crash = await this.#begin('rename', from, 0);
    const inode = this.#find(from);
    this.#changeFolder([
      { path: from, inode: undefined },
      { path: to, inode },
    ]);
    this.#end(crash);
  }

  async remove(path: string): Promise<void> {
    const crash = await this.#begin('remove', path, 0);
    this.#find(path);
    this.#changeFolder([{ path, inode: undefined }]);
    this.#end(crash);
  }

  async syncDir(path: string): Promise<void> {
    await this.#call('syncDir', path, 0);
    if (!this.#folders.has(path)) throw errno('ENOENT', path);
    const synced = (change: FolderChange): boolean => change.some((step) => folderOf(step.path) === path);
    for (const change of this.#folderChanges) if (synced(change)) applyFolderChange(this.#stable, change);
    this.#folderChanges = this.#folderChanges.filter((change) => !synced(change));
  }

  async lock(path: string): Promise<{ unlock(): Promise<void> }> {
    await this.#call('lock', path, 0);
    if (this.#locks.has(path)) throw new Error(`${path} is held by another process`);
    const locks = this.#locks.add(path);
    return { unlock: async () => void locks.delete(path) };
  }

  async freeBytes(_path: string): Promise<number> {
    return Math.max(0, (this.options.capacityBytes ?? Number.MAX_SAFE_INTEGER) - this.usedBytes);
  }

  #handle(path: string, inode: Inode, readOnly: boolean): DiskFile {
    const life = this.#life;
    let open = true;
    const begin = async (kind: DiskOp, bytes: number): Promise<boolean> => {
      const check = (): void => {
        if (life !== this.#life) throw errno('ECRASHED', path);
        if (!open) throw errno('EBADF', path);
        if (readOnly && kind !== 'read' && kind !== 'size') throw errno('EBADF', path);
      };
      check();
      const crash = await this.#begin(kind, path, bytes);
      check();
      return crash;
    };
    const write = async (
      kind: 'write' | 'writeDurable',
      chunks: readonly Uint8Array[],
      position: number,
    ): Promise<void> => {
      const bytes = joined(chunks);
      const crash = await begin(kind, bytes.length);
      const room = (this.options.capacityBytes ?? Number.MAX_SAFE_INTEGER) - this.usedBytes;
      const fits = Math.max(0, Math.min(bytes.length, inode.live.length + room - position));
      const written = bytes.subarray(0, fits);
      inode.live.write(written, position);
      const durable = kind === 'writeDurable' && !crash && fits === bytes.length;
      if (durable) inode.lastEnd = position + fits;
      if (durable && inode.changes.length === 0) inode.stable.write(written, position);
      else inode.changes.push({ position, bytes: written, durable });
      this.#end(crash);
      if (fits < bytes.length) throw errno('ENOSPC', path);
    };
    return {
      write: (chunks, position) => write('write', chunks, position),
      writeDurable: (chunks, position) => write('writeDurable', chunks, position),
      datasync: async () => {
        const crash = await begin('datasync', 0);
        this.#end(crash);
        for (const change of inode.changes) {
          if ('truncateTo' in change) inode.stable.truncate(change.truncateTo);
          else inode.stable.write(change.bytes, change.position);
        }
        inode.changes = [];
      },
      read: async (position, length) => {
        this.#end(await begin('read', length));
        return inode.live.slice(position, position + length);
      },
      size: async () => {
        this.#end(await begin('size', 0));
        return inode.live.length;
      },
      truncate: async (length) => {
        const crash = await begin('truncate', 0);
        inode.live.truncate(length);
        inode.changes.push({ truncateTo: length });
        this.#end(crash);
      },
      close: async () => {
        open = false;
      },
    };
  }

  async #call(kind: DiskOp, path: string, bytes: number): Promise<void> {
    this.#end(await this.#begin(kind, path, bytes));
  }

  /**
   * Counts the call, waits for its latency and throws its fault. @returns whether the machine is to die in
   * the middle of the call
   */
  async #begin(kind: DiskOp, path: string, bytes: number): Promise<boolean> {
    const life = this.#life;
    if (this.#dead) throw errno('ECRASHED', path);
    const fault = this.options.fault?.({ number: this.#calls++, kind, path, bytes });
    await this.options.delay?.(kind, bytes);
    if (this.#dead || life !== this.#life) throw errno('ECRASHED', path);
    if (fault === 'ENOSPC' || fault === 'EIO') throw errno(fault, path);
    return fault === 'crash';
  }

  #end(crash: boolean): void {
    if (!crash) return;
    this.#dead = true;
    throw errno('ECRASHED', 'the machine has crashed');
  }

  #changeFolder(change: FolderChange): void {
    applyFolderChange(this.#live, change);
    this.#folderChanges.push(change);
  }

  #find(path: string): Inode {
    const inode = this.#live.get(path);
    if (inode === undefined) throw errno('ENOENT', path);
    return inode;
  }
}

function applyFolderChange(names: Map<string, Inode>, change: FolderChange): void {
  for (const { path, inode } of change) {
    if (inode === undefined) names.delete(path);
    else names.set(path, inode);
  }
}

/**
 * What a power loss leaves of a file: the synced contents, and of each later change nothing, everything or
 * some sectors.
 */
function surviveTorn(inode: Inode, random: Random): void {
  const left = inode.stable.copy();
  for (const change of inode.changes) {
    if ('truncateTo' in change) {
      if (random.float() < 0.5) left.truncate(change.truncateTo);
    } else if (change.durable) {
      left.write(change.bytes, change.position);
    } else {
      writeTorn(left, change.bytes, change.position, random);
    }
  }
  inode.stable = left;
  inode.live = left.copy();
  inode.changes = [];
}

function writeTorn(to: FileBytes, bytes: Uint8Array, position: number, random: Random): void {
  const share = [0, 1, random.float()][Math.floor(random.float() * 3)]!;
  for (let from = 0; from < bytes.length;) {
    const end = Math.min(bytes.length, from + SECTOR_BYTES - ((position + from) % SECTOR_BYTES));
    if (random.float() < share) to.write(bytes.subarray(from, end), position + from);
    from = end;
  }
}

function folderOf(path: string): string {
  return path.includes('/') ? path.slice(0, path.lastIndexOf('/')) : '.';
}

function errno(code: string, what: string): Error {
  return Object.assign(new Error(`${code}: ${what}`), { code });
}
