import { describe, expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import {
  SECRET,
  SUITE,
  certificateMessage,
  hex,
  madeUpCertificate,
  message,
  record,
  rsaKey,
  sealed,
  times,
} from '../../testing/made-up-handshakes.ts';
import { HandshakeInspector, MessageType, RecordType } from './handshake-inspector.ts';

const plain = (...parts: Buffer[]) => record(RecordType.handshake, ...parts);
const hello = message(MessageType.clientHello);
const changeCipherSpec = record(RecordType.changeCipherSpec, hex('01'));
const good = (isTls13: boolean) => certificateMessage([madeUpCertificate()], isTls13);

function afterHello(isTls13: boolean) {
  const passed: Buffer[] = [];
  const inspector = new HandshakeInspector('client', (bytes) => passed.push(bytes));
  inspector.receive(plain(hello));
  if (isTls13) inspector.decryptWith(SUITE, SECRET);
  return { inspector, passed: () => Buffer.concat(passed.slice(1)).toString('hex') };
}

function expectLastRefused(isTls13: boolean, records: Buffer[], reason: string): void {
  const { inspector, passed } = afterHello(isTls13);
  expect(() => inspector.receive(Buffer.concat(records))).toThrow(reason);
  expect(passed()).toBe(Buffer.concat(records.slice(0, -1)).toString('hex'));
}

describe.each([false, true])('TLS 1.3: %s', (isTls13) => {
  const fragments = (bytes: Buffer) =>
    [bytes.subarray(0, 2), bytes.subarray(2, -1), bytes.subarray(-1)].map((part, i) =>
      isTls13 ? sealed(i, part) : plain(part),
    );

  test.each([1, 7, 1_000])('a good chain and all that follows are passed on, in chunks of %i', (size) => {
    const { inspector, passed } = afterHello(isTls13);
    const bytes = Buffer.concat([...fragments(good(isTls13)), Buffer.from('anything')]);
    for (let at = 0; at < bytes.length; at += size) inspector.receive(bytes.subarray(at, at + size));
    expect(passed()).toBe(bytes.toString('hex'));
  });

  test('OpenSSL never gets the end of a slow chain', () => {
    const slow = certificateMessage([madeUpCertificate(rsaKey(256, '0100000001'))], isTls13);
    expectLastRefused(isTls13, fragments(slow), 'exponent');
  });
});

test.each([
  ['a certificate in plaintext', [plain(good(true))], 'unexpected'],
  ['a compressed certificate', [sealed(0, message(25))], 'unexpected'],
  ['a record with another key, such as early data', [sealed(1, good(true))], 'decrypted'],
  ['application data', [sealed(0, good(true), RecordType.encrypted)], 'unexpected'],
  ['a record after an alert', [record(RecordType.alert, hex('015a')), sealed(0, good(true))], 'unexpected'],
  ['a flood of records', times(limits.inspected_records, changeCipherSpec), 'too long'],
])('with a secret, %s is refused', (_name, records, reason) => expectLastRefused(true, records, reason));

test.each([
  ['an encrypted record', [sealed(0, good(true))], 'unexpected'],
  ['a certificate in the record of a hello', [plain(hello, good(false))], 'unexpected'],
  ['the header of a long chain', [plain(hex('0b010000'))], 'bytes'],
  ['an endless hello', times(6, plain(Buffer.alloc(16_384, 1).fill(2, 1, 2))), 'too long'],
  ['a hello of SSL 2', [hex('802e010303')], 'does not speak TLS'],
])('without a secret, %s is refused', (_name, records, reason) => expectLastRefused(false, records, reason));

test.each([2, Infinity])('encryption cannot begin after %d bytes of a certificate', (length) => {
  const { inspector } = afterHello(false);
  inspector.receive(plain(good(false).subarray(0, length)));
  expect(() => inspector.decryptWith(SUITE, SECRET)).toThrow('unexpected');
});
