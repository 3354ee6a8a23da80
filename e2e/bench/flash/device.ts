/** An ext4 file system on a loop device of its own, whose counters show everything that reaches the disk. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statfsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { run } from '../../support/process.ts';

/** Positions in /sys/block/DEVICE/stat (Documentation/block/stat.rst of Linux). Flushes need Linux 5.5. */
const WRITTEN_SECTORS = 6;
const FLUSHES = 15;
const SECTOR_BYTES = 512;

export interface DeviceCounters {
  readonly bytes: number;
  readonly flushes: number;
}

const sh = (command: string, ...args: string[]): string => execFileSync(command, args, { encoding: 'utf8' });

export class Device implements Disposable {
  readonly #path: string;
  readonly #stat: string;

  /** Mounts a new, empty file system at `path`. Its image is stored beside it. */
  constructor(path: string, gibibytes = 4) {
    const image = `${path}.ext4`;
    // Otherwise the kernel would initialize the file system during the measurement.
    const eager = 'lazy_itable_init=0,lazy_journal_init=0';
    sh('mkfs.ext4', '-q', '-b', '4096', '-E', eager, image, `${gibibytes}G`);
    mkdirSync(path);
    sh('mount', '-o', 'loop', image, path);
    this.#path = path;
    // Before the temporary directory is removed.
    process.prependListener('exit', this.#unmount);
    rmSync(join(path, 'lost+found'), { recursive: true });
    this.#stat = `/sys/block/${basename(sh('findmnt', '-no', 'SOURCE', path).trim())}/stat`;
  }

  /** Writes back the page cache first, so that writes without a flush count, too. */
  async counters(): Promise<DeviceCounters> {
    const { code, stderr } = await run('sync', ['--file-system', this.#path]);
    if (code !== 0) throw new Error(`sync: ${stderr}`);
    const fields = readFileSync(this.#stat, 'utf8').trim().split(/\s+/).map(Number);
    return { bytes: fields[WRITTEN_SECTORS]! * SECTOR_BYTES, flushes: fields[FLUSHES]! };
  }

  /** The space that files take. */
  get usedBytes(): number {
    const { blocks, bfree, bsize } = statfsSync(this.#path);
    return (blocks - bfree) * bsize;
  }

  /** The kernel releases the loop device with the last open file. */
  readonly #unmount = (): void => void spawnSync('umount', ['--lazy', this.#path]);

  [Symbol.dispose](): void {
    process.off('exit', this.#unmount);
    this.#unmount();
  }
}
