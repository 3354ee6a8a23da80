/**
 * Writes the files of a site, and never replaces what someone else has written. The first line of each file
 * has a checksum of the rest, so there is no separate record that an interruption could leave out of date.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { nodeDisk } from '../../host/node-disk.ts';

export interface SiteFile {
  readonly path: string;
  /** null: the file should not exist. */
  readonly text: string | null;
  /** Only the owner may read it. */
  readonly secret?: boolean;
  /** Its format has no comments, so it gets no checksum, and an edit is not kept. */
  readonly bare?: boolean;
}

export interface FileChange extends SiteFile {
  /** conflict: the file should change, but someone else has written or edited it. */
  readonly action: 'create' | 'update' | 'remove' | 'conflict';
}

const MARK = '# Written by edgestore site, which leaves the file alone once you edit it. Checksum: ';
const headerOf = (text: string): string =>
  `${MARK}${createHash('sha256').update(text).digest('hex').slice(0, 16)}\n`;
const bodyOf = (text: string): string => (text.startsWith(MARK) ? text.slice(text.indexOf('\n') + 1) : text);

/** null: there is no such file. */
export function readIfPresent(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}

/** What must change below `root`. */
export function changesOf(root: string, files: readonly SiteFile[]): FileChange[] {
  return files.flatMap((file): FileChange[] => {
    const present = readIfPresent(join(root, file.path));
    if (present === null) return file.text === null ? [] : [{ ...file, action: 'create' }];
    const action = file.text === null ? 'remove' : 'update';
    if (file.bare === true) return present === file.text ? [] : [{ ...file, action }];
    // Also if it was edited: there is nothing new to write.
    if (file.text !== null && present.startsWith(headerOf(file.text))) return [];
    if (!present.startsWith(headerOf(bodyOf(present)))) return [{ ...file, action: 'conflict' }];
    return [{ ...file, action }];
  });
}

export async function applyChange(
  root: string,
  { path, text, secret, bare, action }: FileChange,
): Promise<void> {
  if (action === 'conflict') return;
  const target = join(root, path);
  if (text !== null)
    return replaceFile(target, bare === true ? text : headerOf(text) + text, secret === true ? 0o600 : 0o644);
  await rm(target);
  await nodeDisk.syncDir(dirname(target));
}

/** After a power failure, the file has either its old or its new content. */
export async function replaceFile(path: string, text: string, mode: number): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o755 });
  // The kubelet and systemd ignore names that begin with a dot, and K3s those with another extension.
  const temporary = join(dirname(path), `.${basename(path)}.new`);
  await rm(temporary, { force: true });
  await writeFile(temporary, text, { mode, flag: 'wx', flush: true });
  await rename(temporary, path);
  await nodeDisk.syncDir(dirname(path));
}
