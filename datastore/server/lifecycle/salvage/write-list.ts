/**
 * A file in a quarantined directory that lists writes which the salvage does not bring back. The conflict log
 * does not suffice for them: it is short, and lost at a restart. Each line is a JSON object with key and
 * value in Base64, as for the gateway.
 */
import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import type { Disk, DiskFile } from '../../../host/host.ts';
import type { OldWrite } from './salvaged-keys.ts';

const CHUNK_BYTES = 262_144;

export type ListedWrite = Pick<OldWrite, 'key' | 'value'>;

/**
 * Adds the writes that the file does not list yet. They are durable when the promise resolves. What an
 * interrupted salvage has listed stays: if its writes have been applied, the next one cannot tell which lost.
 */
export async function listWrites(disk: Disk, path: string, writes: readonly ListedWrite[]): Promise<void> {
  if (writes.length === 0) return;
  const file = await disk.open(path, (await disk.exists(path)) ? 'modify' : 'create');
  try {
    const { digests, bytes } = await readIntactLines(file);
    await file.truncate(bytes);
    try {
      await append(file, bytes, writes, digests);
    } catch (error) {
      // Half a list must not take the last room of a full disk.
      await file.truncate(bytes);
      throw error;
    }
    await file.datasync();
  } finally {
    await file.close();
  }
  await disk.syncDir(dirname(path));
}

async function append(
  file: DiskFile,
  offset: number,
  writes: readonly ListedWrite[],
  listed: ReadonlySet<string>,
): Promise<void> {
  let lines = '';
  let sliceBytes = 0;
  for (const [index, write] of writes.entries()) {
    const line = lineOf(write);
    if (listed.size === 0 || !listed.has(digestOf(line))) lines += `${line}\n`;
    // Lines that are skipped take time, too, and other work has its turn only during a call of the disk.
    sliceBytes += line.length;
    if (sliceBytes < CHUNK_BYTES && index < writes.length - 1) continue;
    await file.write([Buffer.from(lines)], offset);
    offset += lines.length;
    lines = '';
    sliceBytes = 0;
  }
}

/** The lines before the first that a crash has torn, and their size. */
async function readIntactLines(file: DiskFile): Promise<{ digests: Set<string>; bytes: number }> {
  const digests = new Set<string>();
  let bytes = 0;
  let rest = '';
  for (;;) {
    const chunk = await file.read(bytes + rest.length, CHUNK_BYTES);
    if (chunk.length === 0) return { digests, bytes };
    const lines = (rest + Buffer.from(chunk).toString('latin1')).split('\n');
    rest = lines.pop()!;
    for (const line of lines) {
      if (!/^\{"key":"[\w+/=]*","value":(null|"[\w+/=]*")\}$/.test(line)) return { digests, bytes };
      digests.add(digestOf(line));
      bytes += line.length + 1;
    }
  }
}

const lineOf = ({ key, value }: ListedWrite): string =>
  JSON.stringify({
    key: Buffer.from(key, 'latin1').toString('base64'),
    value: value === null ? null : Buffer.from(value).toString('base64'),
  });

const digestOf = (line: string): string => createHash('sha256').update(line).digest('base64');
