import { readFileSync } from 'node:fs';

/** A file that a person has written: UTF-8, or UTF-16 with a byte order mark, as PowerShell saves it. */
export function decodeText(bytes: Buffer): string {
  const mark = bytes.subarray(0, 2).toString('hex');
  return new TextDecoder(mark === 'fffe' ? 'utf-16le' : mark === 'feff' ? 'utf-16be' : 'utf-8').decode(bytes);
}

export const readTextFile = (path: string): string => decodeText(readFileSync(path));
