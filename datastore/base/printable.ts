/** Keeps text of users and peers from acting as more than text in terminals, logs and shells. */
import { isUtf8 } from 'node:buffer';

/**
 * Characters that move the cursor, break or reorder a line, or cannot be seen. The two joiners are left,
 * because Persian, Indic scripts and emoji are spelled with them.
 */
const UNPRINTABLE = /(?![\u200c\u200d])[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;
const NAMED: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

const unicodeEscape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
const escaped = (character: string): string =>
  NAMED[character] ?? character.split('').map(unicodeEscape).join('');

/**
 * A text as one line, with escapes such as `\n` and `\u001b`. They are those of JSON, so a line of JSON keeps
 * its value. A second call changes nothing.
 */
export const printable = (text: string): string => text.replace(UNPRINTABLE, escaped);

/** The same for output of several lines. Users' texts in it must have passed `printable` before. */
export const printableLines = (text: string): string => text.split('\n').map(printable).join('\n');

/** A key as one line. Different keys differ: bytes that are not UTF-8 become `\xff`, a backslash `\\`. */
export function printableKey(key: Uint8Array): string {
  const bytes = Buffer.from(key.buffer, key.byteOffset, key.length);
  const text = isUtf8(bytes)
    ? bytes.toString().replaceAll('\\', '\\\\')
    : bytes
        .toString('latin1')
        .replaceAll('\\', '\\\\')
        .replace(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
  return printable(text);
}

/** A word for a shell, quoted if it needs that. After `NAME=`, systemd's EnvironmentFile reads the same. */
export const shellWord = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'"'"'`)}'`;

/** `NAME="value"`, as etcdctl prints it, or with single quotes if a shell would interpret the value. */
export const shellAssignment = (name: string, value: string): string =>
  `${name}=${/["$`\\!]/.test(value) ? shellWord(value) : `"${value}"`}`;
