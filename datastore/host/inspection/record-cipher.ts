/** Decrypts the records that one side sends during a TLS 1.3 handshake (RFC 8446, 5.2 and 7.3). */
import { type CipherGCMTypes, createDecipheriv, createHmac } from 'node:crypto';
import { refuse } from './refusal.ts';

export const RECORD_HEADER_BYTES = 5;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

type Suite = readonly [cipher: string, hash: string, keyBytes: number];

const suites: Readonly<Record<string, Suite>> = {
  TLS_AES_128_GCM_SHA256: ['aes-128-gcm', 'sha256', 16],
  TLS_AES_256_GCM_SHA384: ['aes-256-gcm', 'sha384', 32],
  TLS_CHACHA20_POLY1305_SHA256: ['chacha20-poly1305', 'sha256', 32],
};

/** HKDF-Expand-Label without a context, for at most one block. */
export function expandLabel(hash: string, secret: Buffer, label: string, length: number): Buffer {
  const name = Buffer.from(`tls13 ${label}`);
  const info = Buffer.from([0, length, name.length, ...name, 0, 1]);
  return createHmac(hash, secret).update(info).digest().subarray(0, length);
}

export class RecordCipher {
  readonly #cipher: CipherGCMTypes;
  readonly #key: Buffer;
  readonly #iv: Buffer;
  #sequence = 0;

  constructor(suite: string, secret: Buffer) {
    const [cipher, hash, keyBytes] = suites[suite] ?? refuse('the cipher suite is not supported');
    this.#cipher = cipher as CipherGCMTypes;
    this.#key = expandLabel(hash, secret, 'key', keyBytes);
    this.#iv = expandLabel(hash, secret, 'iv', NONCE_BYTES);
  }

  /** Takes the next record, with its header. */
  open(record: Buffer): { type: number | undefined; content: Buffer } {
    const padded = this.#decrypt(record);
    const end = padded.findLastIndex((byte) => byte !== 0);
    return { type: padded[end], content: padded.subarray(0, end) };
  }

  #decrypt(record: Buffer): Buffer {
    const nonce = Buffer.from(this.#iv);
    nonce.writeInt32BE(nonce.readInt32BE(NONCE_BYTES - 4) ^ this.#sequence++, NONCE_BYTES - 4);
    const body = record.subarray(RECORD_HEADER_BYTES);
    try {
      const decipher = createDecipheriv(this.#cipher, this.#key, nonce, { authTagLength: TAG_BYTES });
      decipher.setAAD(record.subarray(0, RECORD_HEADER_BYTES)).setAuthTag(body.subarray(-TAG_BYTES));
      return Buffer.concat([decipher.update(body.subarray(0, -TAG_BYTES)), decipher.final()]);
    } catch {
      return refuse('a record of the handshake cannot be decrypted');
    }
  }
}
