/** Backups that an administrator imports: snapshots of etcd and EdgeStore. */
import { BackupReader } from '../../../kv/backup/read.ts';
import { MalformedError } from '../../../base/bytes.ts';
import { PAGE_BYTES } from '../../../kv/backup/bbolt/format.ts';
import { ConfigError } from '../../../config/errors.ts';
import { nodeClock } from '../../../host/node-clock.ts';
import { putRequest } from '../../../kv/txn/testing/requests.ts';
import { MemoryDisk } from '../../memory-disk.ts';
import type { SimRandom } from '../../sim-random.ts';
import { mutate } from '../mutate.ts';
import type { Parser } from '../runner.ts';
import { openFuzzStore } from '../store.ts';

/** A snapshot with some keys and a lease, without the hash at its end. */
async function validBackup(random: SimRandom): Promise<Buffer> {
  const host = { clock: nodeClock, random, disk: new MemoryDisk({ random }) };
  const store = await openFuzzStore(host, 0, 1, () => {});
  await store.becomeReady(false);
  await store.leases.grant(7n, 60);
  for (let i = 0; i < 20; i++)
    await store.kv.put(putRequest(`key${i % 12}`, `value ${i}`, { lease: i === 5 ? 7n : 0n }));
  const { chunks, release } = await store.maintenance.snapshot();
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(new Uint8Array(chunk));
  release();
  await store.stop();
  return Buffer.concat(parts);
}

/** Changes the beginning of some pages, where their headers and elements are. */
function changePages(random: SimRandom, file: Buffer): Buffer {
  const bytes = Buffer.from(file);
  for (let pages = 1 + random.below(3); pages > 0; pages--) {
    const at = random.below(file.length / PAGE_BYTES) * PAGE_BYTES;
    const head = bytes.subarray(at, at + random.pick([80, 300]));
    mutate(random, head, [head]).copy(bytes, at, 0, head.length);
  }
  return bytes;
}

let valid: Promise<Buffer> | undefined;

export const backup: Parser = {
  name: 'backup',
  description: 'snapshots of etcd and EdgeStore that are imported',
  async open(state) {
    const file = await (valid ??= validBackup(state));
    return {
      async feed(random) {
        const disk = new MemoryDisk({ random: state });
        disk.poke('d/f', random.chance(0.8) ? changePages(random, file) : mutate(random, file, [file]));
        try {
          const reader = await BackupReader.open('f', await disk.open('d/f', 'read'), true, () => {});
          await reader.summarize();
          for await (const keys of reader.keys())
            if (keys.some(({ key }) => typeof key !== 'string')) throw new Error('no key');
          await reader.leaseIds();
          await reader.accounts();
          return 'accepted';
        } catch (error) {
          if (error instanceof ConfigError || error instanceof MalformedError) return 'refused';
          throw error;
        }
      },
    };
  },
};
