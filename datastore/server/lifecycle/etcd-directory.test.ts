import { expect, test } from '@jest/globals';
import { MemoryDisk } from '../../testing/memory-disk.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { refuseEtcdDirectory } from './etcd-directory.ts';
import { createMarker } from './marker-file.ts';
import { quarantineDataDir } from './salvage/quarantine.ts';

test("a data directory of etcd's is refused, unless EdgeStore has used it already", async () => {
  const disk = new MemoryDisk({ random: new SimRandom(1) });
  await refuseEtcdDirectory(disk, 'data');
  await disk.makeDir('data/member/snap');
  await refuseEtcdDirectory(disk, 'data');
  await createMarker(disk, 'data/member/snap', 'db');
  await expect(refuseEtcdDirectory(disk, 'data')).rejects.toThrow(
    'edgestore snapshot restore data/member/snap/db --skip-hash-check --data-dir NEW',
  );
  await createMarker(disk, 'data', '0000000000000001.journal');
  await refuseEtcdDirectory(disk, 'data');
});

test("a replica whose data was beside etcd's starts again after a quarantine", async () => {
  const disk = new MemoryDisk({ random: new SimRandom(1) });
  await disk.makeDir('data/member/snap');
  await createMarker(disk, 'data/member/snap', 'db');
  await createMarker(disk, 'data', '0000000000000001.journal');
  await quarantineDataDir(disk, 'data', []);
  await expect(refuseEtcdDirectory(disk, 'data')).resolves.toBeUndefined();
});
