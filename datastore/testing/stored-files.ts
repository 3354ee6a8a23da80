/** Looks into the files of a store on a disk in memory, and damages them. */
import type { MemoryDisk } from './memory-disk.ts';

/** The paths of the files in a directory that contain a text. */
export const filesWith = (disk: MemoryDisk, text: string, dir = 'data'): string[] =>
  [...disk.sizesIn(dir).keys()]
    .map((name) => (name.startsWith(`${dir}/`) ? name : `${dir}/${name}`))
    .filter((path) => Buffer.from(disk.peek(path)).includes(text));

/** Changes one byte wherever the text is stored. @throws if that is nowhere */
export async function damage(disk: MemoryDisk, text: string): Promise<void> {
  const paths = filesWith(disk, text);
  if (paths.length === 0) throw new Error(`no file contains ${text}`);
  for (const path of paths) {
    const bytes = Buffer.from(disk.peek(path));
    // In place, so that readers which have the file open see it.
    const file = await disk.open(path, 'modify');
    for (let at; (at = bytes.indexOf(text)) >= 0;) bytes[at]! ^= 0xff;
    await file.writeDurable([new Uint8Array(bytes)], 0);
    await file.close();
  }
}
