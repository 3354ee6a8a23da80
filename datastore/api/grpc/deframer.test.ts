import { describe, expect, test } from '@jest/globals';
import { gzipSync } from 'node:zlib';
import { Code } from '../../base/errors.ts';
import { frameOf } from '../codec/grpc-frame.ts';
import { Deframer } from './deframer.ts';
import { encodeMessage, parseTimeoutMs, statusOf } from './status.ts';

const messages = [Buffer.from('first'), Buffer.alloc(0), Buffer.alloc(70_000, 3), Buffer.from('x')];
const wire = Buffer.concat(messages.map((message) => frameOf(message)));

function push(deframer: Deframer, chunk: Buffer): Buffer[] {
  const complete = [];
  deframer.append(chunk);
  for (let message; (message = deframer.next(false)) !== null;) complete.push(message);
  return complete;
}
const decompressed = (deframer: Deframer, chunk: Buffer): string[] => push(deframer, chunk).map(String);

describe('Deframer', () => {
  test('all messages in one chunk', () => {
    const deframer = new Deframer(1e6, false);
    expect(push(deframer, wire)).toEqual(messages);
    expect(deframer.next(true)).toBeNull();
  });

  test('two chunks, split at every byte', () => {
    const small = Buffer.concat(
      [messages[0]!, messages[1]!, messages[3]!].map((message) => frameOf(message)),
    );
    for (let at = 0; at <= small.length; at++) {
      const deframer = new Deframer(1e6, false);
      const got = [...push(deframer, small.subarray(0, at)), ...push(deframer, small.subarray(at))];
      expect(got.map(String)).toEqual(['first', '', 'x']);
      expect(deframer.next(true)).toBeNull();
    }
  });

  test.each([1, 2, 3, 4, 5, 6, 7, 1_000, 16_384])('in chunks of %d bytes', (size) => {
    const deframer = new Deframer(1e6, false);
    const got: unknown[] = [];
    for (let at = 0; at < wire.length; at += size) got.push(...push(deframer, wire.subarray(at, at + size)));
    expect(got).toEqual(messages);
  });

  test('a request must not end within a message', () => {
    const deframer = new Deframer(1e6, false);
    expect(push(deframer, wire.subarray(0, 7))).toEqual([]);
    expect(() => deframer.next(true)).toThrow('unexpected EOF');
  });

  test('a message that is too large is refused when its prefix arrives', () => {
    const deframer = new Deframer(100, false);
    expect(() => push(deframer, Buffer.from([0, 0, 0, 0, 101]))).toThrow(
      'grpc: received message larger than max (101 vs. 100)',
    );
  });

  test('gzip', () => {
    const zipped = frameOf(gzipSync(Buffer.from('hello')));
    zipped[0] = 1;
    expect(decompressed(new Deframer(1e6, true), zipped)).toEqual(['hello']);
    expect(() => push(new Deframer(1e6, false), zipped)).toThrow(/compressed flag set/);
    const bomb = frameOf(gzipSync(Buffer.alloc(1_000_000)));
    bomb[0] = 1;
    expect(() => decompressed(new Deframer(10_000, true), bomb)).toThrow(/larger than max/);
    const broken = frameOf(Buffer.from('no gzip'));
    broken[0] = 1;
    expect(() => decompressed(new Deframer(1e6, true), broken)).toThrow(/failed to decompress/);
  });

  test('an unknown flag', () => {
    expect(() => push(new Deframer(1e6, false), Buffer.from([2, 0, 0, 0, 0]))).toThrow(
      /unexpected payload format 2/,
    );
  });
});

describe('status', () => {
  test('messages are percent-encoded', () => {
    expect(encodeMessage('plain text: ok')).toBe('plain text: ok');
    expect(encodeMessage('100 %\nnö')).toBe('100 %25%0An%C3%B6');
  });
  test('timeouts', () => {
    expect([
      parseTimeoutMs('5S'),
      parseTimeoutMs('20m'),
      parseTimeoutMs('1500u'),
      parseTimeoutMs('2M'),
      parseTimeoutMs('1H'),
    ]).toEqual([5_000, 20, 1.5, 120_000, 3_600_000]);
    expect([
      parseTimeoutMs(''),
      parseTimeoutMs('5'),
      parseTimeoutMs('-1S'),
      parseTimeoutMs('123456789S'),
    ]).toEqual([null, null, null, null]);
  });
  test('other errors are UNKNOWN', () => {
    expect(statusOf(new TypeError('oops'))).toEqual({ code: Code.UNKNOWN, message: 'oops' });
  });
});
