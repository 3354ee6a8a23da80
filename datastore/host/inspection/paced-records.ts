/** How OpenSSL gets the bytes of a handshake. It cannot be interrupted, so it gets little at a time. */
import type { TLSSocket } from 'node:tls';
import { limits } from '../../base/limits.ts';
import { RecordType } from './handshake-inspector.ts';
import { passToOpenSsl } from './node-internals.ts';
import { RECORD_HEADER_BYTES } from './record-cipher.ts';

/**
 * Counts the bytes in the handshake records that follow a ChangeCipherSpec. In TLS 1.2, they are the Finished
 * message and attempts to renegotiate. One record can hold 4,096 attempts, and OpenSSL refuses each of them.
 */
class LateHandshakeCounter {
  bytes = 0;
  #cipherChanged = false;
  #headerBytes = 0;
  #type = 0;
  /** The last two bytes of the header. */
  #length = 0;
  #bodyBytesLeft = 0;

  add(chunk: Buffer): void {
    let at = this.#bodyBytesLeft;
    while (at < chunk.length) {
      const byte = chunk[at++]!;
      if (this.#headerBytes++ === 0) this.#type = byte;
      this.#length = ((this.#length << 8) | byte) & 0xffff;
      if (this.#headerBytes < RECORD_HEADER_BYTES) continue;
      if (this.#type === RecordType.changeCipherSpec) this.#cipherChanged = true;
      if (this.#type === RecordType.handshake && this.#cipherChanged) this.bytes += this.#length;
      this.#headerBytes = 0;
      at += this.#length;
    }
    this.#bodyBytesLeft = at - chunk.length;
  }
}

const counters = new WeakMap<TLSSocket, LateHandshakeCounter>();

/** Must get all bytes of the connection, from its first. OpenSSL has handled them when this returns. */
export function passRecords(socket: TLSSocket, bytes: Buffer): void {
  let counter = counters.get(socket);
  if (counter === undefined) counters.set(socket, (counter = new LateHandshakeCounter()));
  for (let at = 0; at < bytes.length && !socket.destroyed; at += limits.tls_piece_bytes) {
    const piece =
      bytes.length > limits.tls_piece_bytes ? bytes.subarray(at, at + limits.tls_piece_bytes) : bytes;
    counter.add(piece);
    // In TLS 1.3, a second ClientHello may follow the ChangeCipherSpec.
    if (counter.bytes > limits.late_handshake_bytes && socket.getProtocol() !== 'TLSv1.3') socket.destroy();
    else passToOpenSsl(socket, piece);
  }
}
