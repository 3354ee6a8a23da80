/**
 * A long name is part of the path of every field below it, so the paths of an object of 1 MB can have many
 * gigabytes. A merge therefore replaces each long path by an abbreviation, with which the paths below it
 * begin. That does not change the merged value.
 */
import { createHash } from 'node:crypto';
import { compareStamps, type Stamp } from '../../base/stamp.ts';
import type { Dots } from '../dots.ts';
import { isChildOf } from '../path-tree.ts';

const PATH_LENGTH_MAX = 256;
/** An abbreviation is the start of the path, a mark that no escaped name contains, and a hash. */
const START_LENGTH = 64;
const MARK = '~~';
const HASH_LENGTH = 32;
/** Allocating a buffer for all of a very long path would take longer than hashing it. */
const piece = Buffer.alloc(16_384);

function digestOf(path: string): string {
  const hash = createHash('sha256');
  // In UTF-8, all unpaired surrogates would be equal.
  for (let at = 0; at < path.length; at += piece.length / 2)
    hash.update(piece.subarray(0, piece.write(path.slice(at), 'utf16le')));
  return hash.digest('base64url');
}

export class ShortPaths {
  /** Full paths by abbreviation. V8 does not copy the parts of a joined string until it is read. */
  readonly #full = new Map<string, string>();

  /** @param path a short path with one more name */
  shorten(path: string): string {
    if (path.length <= PATH_LENGTH_MAX) return path;
    const short = path.slice(0, START_LENGTH) + MARK + digestOf(path).slice(0, HASH_LENGTH);
    this.#full.set(short, this.expand(path));
    return short;
  }

  expand(path: string): string {
    if (this.#full.size === 0) return path;
    const start = path.slice(0, START_LENGTH + MARK.length + HASH_LENGTH);
    const full = this.#full.get(start);
    return full === undefined ? path : full + path.slice(start.length);
  }

  /** The short paths of all nodes on the way to a full path, which comes last. */
  along(fullPath: string): string[] {
    const paths: string[] = [];
    for (const name of fullPath.split('/'))
      paths.push(this.shorten(paths.length === 0 ? name : `${paths.at(-1)}/${name}`));
    return paths;
  }
}

const higher = (a: Stamp, b: Stamp | undefined): Stamp =>
  b !== undefined && compareStamps(b, a) > 0 ? b : a;

/** The dots of a head by short paths. */
export class DotIndex {
  readonly #defaultDot: Stamp;
  readonly #at = new Map<string, Stamp>();
  readonly #highestBelow = new Map<string, Stamp>();

  constructor({ defaultDot, exceptions }: Dots, paths: ShortPaths) {
    this.#defaultDot = defaultDot;
    let prefix = '';
    let previous: Stamp | null = null;
    for (const [fullPath, dot] of exceptions) {
      // The fields that one write has changed in one map follow each other.
      if (dot === previous && fullPath.length <= PATH_LENGTH_MAX && isChildOf(prefix, fullPath)) {
        this.#at.set(fullPath, dot);
        continue;
      }
      prefix = fullPath.slice(0, fullPath.lastIndexOf('/') + 1);
      previous = dot;
      const above = paths.along(fullPath);
      this.#at.set(above.pop()!, dot);
      for (const path of above) this.#highestBelow.set(path, higher(dot, this.#highestBelow.get(path)));
    }
  }

  of(path: string): Stamp {
    return this.#at.get(path) ?? this.#defaultDot;
  }

  /** The highest dot at a path and below it. */
  highestWithin(path: string): Stamp {
    return higher(this.of(path), this.#highestBelow.get(path));
  }
}
