import { expect, test } from '@jest/globals';
import { execFileSync } from 'node:child_process';
import { printable, printableKey, printableLines, shellAssignment, shellWord } from './printable.ts';

test.each([
  ['a\nb\r\t', 'a\\nb\\r\\t'],
  ['\x1b[2J\x07\x7f\x9b', '\\u001b[2J\\u0007\\u007f\\u009b'],
  ['a\u202eb\u2066\u200b\u2028', 'a\\u202eb\\u2066\\u200b\\u2028'],
  ['\u{e0041}', '\\udb40\\udc41'],
])('%j is escaped, once, and keeps its value in JSON', (text, expected) => {
  expect(printable(text)).toBe(expected);
  expect(printable(expected)).toBe(expected);
  expect(JSON.parse(printableLines(JSON.stringify({ text }, null, 2)))).toEqual({ text });
});

test('letters of all scripts stay as they are', () => {
  const text = 'Zürich 東京 می\u200cروم 👩\u200d💻';
  expect(printable(text)).toBe(text);
});

test('different keys look different', () => {
  const keys = [[0xff, 10], [0xfe], 'é', '\ufffd', '\\xfe', '\n', '\\n'].map((key) => Buffer.from(key));
  expect(keys.map(printableKey)).toEqual(['\\xff\\x0a', '\\xfe', 'é', '\ufffd', '\\\\xfe', '\\n', '\\\\n']);
});

test.each(['n1', '', 'a b', `it's "x"`, '$(echo no)`echo no`$HOME', 'a\\', '*;!'])(
  'a shell reads %j back',
  (text) => {
    const script = `${shellAssignment('A', text)}; printf '%s|%s' "$A" ${shellWord(text)}`;
    expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' })).toBe(`${text}|${text}`);
  },
);
