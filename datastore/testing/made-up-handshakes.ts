/** Certificates without a valid signature, and TLS records, as a stranger can make them. */
import { type KeyObject, createCipheriv, generateKeyPairSync } from 'node:crypto';
import { bits, commonName, der, extension, pem, sequence } from '../api/testing/certificates.ts';
import { MessageType, RecordType } from '../host/inspection/handshake-inspector.ts';
import { expandLabel } from '../host/inspection/record-cipher.ts';

export { der, sequence };
export const hex = (text: string): Buffer => Buffer.from(text, 'hex');
export const times = (count: number, bytes: Buffer): Buffer[] => Array<Buffer>(count).fill(bytes);
export const keyOf = ({ publicKey }: { publicKey: KeyObject }): Buffer =>
  publicKey.export({ type: 'spki', format: 'der' });

export const ecKey = (namedCurve: string, paramEncoding: 'named' | 'explicit' = 'named'): Buffer =>
  keyOf(generateKeyPairSync('ec', { namedCurve, paramEncoding }));

export const p256Key = (point: Buffer = Buffer.alloc(65, 4)): Buffer =>
  sequence(hex('301306072a8648ce3d020106082a8648ce3d030107'), bits(point));

export const rsaKey = (modulusBytes: number, exponent = '010001'): Buffer =>
  sequence(
    hex('300d06092a864886f70d0101010500'),
    bits(sequence(der(2, hex('00'), Buffer.alloc(modulusBytes, 0xff)), der(2, hex(exponent)))),
  );

export const dnsName = der(0x82, Buffer.from('a'));
export const altNames = (value: Buffer): Buffer => extension(0x11, false, value);
export const nameConstraints = (count: number, tag = 0xa1): Buffer =>
  extension(0x1e, true, sequence(der(tag, ...times(count, sequence(dnsName)))));
export const distributionPoint = (name: Buffer): Buffer =>
  extension(0x1f, false, sequence(sequence(der(0xa0, name))));

export function madeUpCertificate(key = p256Key(), ...extensions: Buffer[]): Buffer {
  const algorithm = hex('300a06082a8648ce3d040302');
  const validity = sequence(...times(2, der(0x17, Buffer.from('200101000000Z'))));
  const fields = [der(2, hex('01')), algorithm, commonName('issuer'), validity, commonName('subject'), key];
  const signed = sequence(der(0xa0, der(2, hex('02'))), ...fields, der(0xa3, sequence(...extensions)));
  return sequence(signed, algorithm, bits(hex('00')));
}

/** To be appended to a valid chain, in which OpenSSL would parse and then ignore it. */
export const explicitCurvePem = `\n${pem('CERTIFICATE', madeUpCertificate(ecKey('P-256', 'explicit')))}`;

function vector(lengthBytes: number, ...parts: Buffer[]): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(lengthBytes), ...parts]);
  bytes.writeUIntBE(bytes.length - lengthBytes, 0, lengthBytes);
  return bytes;
}

export const message = (type: number, ...parts: Buffer[]): Buffer =>
  Buffer.concat([Buffer.of(type), vector(3, ...parts)]);
export const record = (type: number, ...parts: Buffer[]): Buffer =>
  Buffer.concat([Buffer.of(type, 3, 3), vector(2, ...parts)]);

export const certificateMessage = (chain: readonly Buffer[], isTls13: boolean): Buffer =>
  isTls13
    ? message(
        MessageType.certificate,
        vector(1),
        vector(3, ...chain.flatMap((one) => [vector(3, one), vector(2)])),
      )
    : message(MessageType.certificate, vector(3, ...chain.map((one) => vector(3, one))));

export const SUITE = 'TLS_AES_128_GCM_SHA256';
export const SECRET = Buffer.alloc(32, 1);
const KEY = expandLabel('sha256', SECRET, 'key', 16);
const IV = expandLabel('sha256', SECRET, 'iv', 12);

/** A padded record of TLS 1.3. @param index its sequence number, below 256 */
export function sealed(index: number, content: Buffer, type: number = RecordType.handshake): Buffer {
  const padded = Buffer.concat([content, Buffer.of(type, 0, 0)]);
  const header = record(RecordType.encrypted, padded, Buffer.alloc(16)).subarray(0, 5);
  const cipher = createCipheriv('aes-128-gcm', KEY, IV.with(11, IV[11]! ^ index)).setAAD(header);
  return Buffer.concat([header, cipher.update(padded), cipher.final(), cipher.getAuthTag()]);
}
