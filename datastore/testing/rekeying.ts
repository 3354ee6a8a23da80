/** TLS records that Node cannot send. */
import { createCipheriv, createHmac } from 'node:crypto';
import type { EventEmitter } from 'node:events';
import { RecordType } from '../host/inspection/handshake-inspector.ts';
import { expandLabel } from '../host/inspection/record-cipher.ts';
import { hex, message, record } from './made-up-handshakes.ts';

const KEY_UPDATE = 24;

function encrypt(key: Buffer, nonce: Buffer, header: Buffer, content: Buffer): Buffer {
  const cipher = createCipheriv('aes-128-gcm', key, nonce).setAAD(header);
  return Buffer.concat([cipher.update(content), cipher.final(), cipher.getAuthTag()]);
}

export const loggedSecret = (
  source: EventEmitter,
  label: string,
): Promise<[random: Buffer, secret: Buffer]> =>
  new Promise((resolve) =>
    source.on('keylog', (line: Buffer) => {
      const [name, random, secret] = String(line).trim().split(' ');
      if (name === label) resolve([hex(random!), hex(secret!)]);
    }),
  );

/** @returns a function that makes the next key updates of a client that uses `SUITE` and sends no data */
export async function keyUpdatesOf(client: EventEmitter): Promise<(count: number) => Buffer> {
  let [, secret] = await loggedSecret(client, 'CLIENT_TRAFFIC_SECRET_0');
  const derive = (label: string, bytes: number) => expandLabel('sha256', secret, label, bytes);
  const content = Buffer.of(...message(KEY_UPDATE, hex('00')), RecordType.handshake);
  const header = Buffer.of(RecordType.encrypted, 3, 3, 0, content.length + 16);
  const next = (): Buffer => {
    const body = encrypt(derive('key', 16), derive('iv', 12), header, content);
    secret = derive('traffic upd', 32);
    return record(RecordType.encrypted, body);
  };
  return (count) => Buffer.concat(Array.from({ length: count }, next));
}

/** A server's first record after a handshake of TLS 1.2 with AES-128-GCM (RFC 5246, 6.3). */
export function helloRequests(count: number, secret: Buffer, serverRandom: Buffer, clientRandom: Buffer) {
  const mac = (...parts: Buffer[]) => createHmac('sha256', secret).update(Buffer.concat(parts)).digest();
  const seed = Buffer.concat([Buffer.from('key expansion'), serverRandom, clientRandom]);
  const keys = Buffer.concat([mac(mac(seed), seed), mac(mac(mac(seed)), seed)]);
  const [content, sequence] = [Buffer.alloc(4 * count), hex('0000000000000001')];
  const header = Buffer.concat([sequence, record(RecordType.handshake, content).subarray(0, 5)]);
  const nonce = Buffer.concat([keys.subarray(36, 40), sequence]);
  return record(RecordType.handshake, sequence, encrypt(keys.subarray(16, 32), nonce, header, content));
}
