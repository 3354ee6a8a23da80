/**
 * The dot of a field is the stamp of the write that last changed it (protocol rule 1). Fields are named by
 * paths: names joined by `/` as in a JSON pointer, and the key of a list element in brackets.
 *
 * A stable dot is in the context of every write to come, so it needs no name of its own: all stable dots are
 * `STABLE_DOT`. A write therefore names only the fields that it changed itself and those that changed shortly
 * before. Most fields of an object have the same dot, so only the exceptions are listed.
 */
import { inContext, type Context, type Stamp } from '../base/stamp.ts';

/** Stands for any stable dot: it is in every context and below every other dot. */
export const STABLE_DOT: Stamp = { lamport: 0, log: 0 };

export const sameStamp = (a: Stamp, b: Stamp): boolean => a.lamport === b.lamport && a.log === b.log;

/** With more exceptions than this, those below a path are found in a tree. */
export const SCANNED_PATHS_MAX = 32;

/** The dots of all fields of one head. */
export class Dots {
  /** The dot of the uid: when the object was created. */
  readonly created: Stamp;
  /** The dot of every field that `exceptions` does not list. */
  readonly defaultDot: Stamp;
  readonly exceptions: ReadonlyMap<string, Stamp>;

  constructor(created: Stamp, defaultDot: Stamp, exceptions: ReadonlyMap<string, Stamp>) {
    this.created = created;
    this.defaultDot = defaultDot;
    this.exceptions = exceptions;
  }

  of(path: string): Stamp {
    return this.exceptions.get(path) ?? this.defaultDot;
  }
}

const SHORT_NAME_LENGTH_MAX = 64;
const [SLASH, TILDE, ZERO, ONE] = [0x2f, 0x7e, 0x30, 0x31];
/** A long name is escaped in pieces of this length, so that it needs no buffer of its own. */
const PIECE_LENGTH = 8_192;
const piece = Buffer.alloc(4 * PIECE_LENGTH);
const pieceView = new DataView(piece.buffer, piece.byteOffset, piece.length);

function escapeName(name: string): string {
  if (name.length <= SHORT_NAME_LENGTH_MAX) return name.replaceAll('~', '~0').replaceAll('/', '~1');
  // `replaceAll` creates objects for each match, and an object can have a million.
  let escaped = '';
  for (let at = 0; at < name.length; at += PIECE_LENGTH)
    escaped += escapePiece(name.slice(at, at + PIECE_LENGTH));
  return escaped;
}

/** Reads from the second half of the buffer, and writes from its start. */
function escapePiece(text: string): string {
  const view = pieceView;
  const from = 2 * PIECE_LENGTH;
  const to = from + piece.write(text, from, 'utf16le');
  let end = 0;
  for (let at = from; at < to; at += 2) {
    const code = view.getUint16(at, true);
    if (code === SLASH || code === TILDE) {
      view.setUint32(end, TILDE | ((code === SLASH ? ONE : ZERO) << 16), true);
      end += 4;
    } else {
      view.setUint16(end, code, true);
      end += 2;
    }
  }
  return piece.toString('utf16le', 0, end);
}

/** The path of a field. A `/` in its name is escaped, or it would look like two names. */
export const childPath = (path: string, name: string): string => {
  const escaped = name.includes('/') || name.includes('~') ? escapeName(name) : name;
  return path === '' ? escaped : `${path}/${escaped}`;
};
export const elementPath = (path: string, key: string): string => childPath(path, `[${key}]`);

/**
 * Whether the dots of one field in two heads stand for the same change. `STABLE_DOT` does not say which
 * change it is. If the other head names one that this head's author had seen, it is that one: had the field
 * changed again since, the author of the other head would have seen that, too.
 */
export function isSameChange(a: Stamp, contextOfA: Context, b: Stamp, contextOfB: Context): boolean {
  if (a.lamport === 0) return b.lamport === 0 || inContext(contextOfA, b);
  if (b.lamport === 0) return inContext(contextOfB, a);
  return sameStamp(a, b);
}
