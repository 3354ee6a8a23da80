/**
 * Reads the other side's TLS records up to its Certificate message, each before OpenSSL does.
 *
 * OpenSSL parses a message only when it is complete, and accepts one Certificate in a connection (see
 * `secureOptions`). So it must not skip what is taken for that message here: everything unusual is refused.
 */
import { limits } from '../../base/limits.ts';
import { inspectChain } from './chain.ts';
import { RECORD_HEADER_BYTES, RecordCipher } from './record-cipher.ts';
import { refuse } from './refusal.ts';

export type Sender = 'client' | 'server';

export const RecordType = { changeCipherSpec: 20, alert: 21, handshake: 22, encrypted: 23 } as const;
export const MessageType = {
  clientHello: 1,
  serverHello: 2,
  encryptedExtensions: 8,
  certificate: 11,
  certificateRequest: 13,
} as const;

const RECORD_BYTES_MAX = 16_384 + 256;
const MESSAGE_HEADER_BYTES = 4;
const EMPTY: Buffer = Buffer.alloc(0);

/** What may precede the Certificate. So compressed certificates and resumed sessions are refused. */
const preceding: Record<Sender, readonly number[]> = {
  client: [MessageType.clientHello],
  server: [MessageType.serverHello, MessageType.encryptedExtensions, MessageType.certificateRequest],
};

const unexpected = (): never => refuse('unexpected message before the certificate');
const join = (head: Buffer, tail: Buffer): Buffer => (head.length === 0 ? tail : Buffer.concat([head, tail]));

export class HandshakeInspector {
  readonly #sender: Sender;
  readonly #pass: (bytes: Buffer) => void;
  readonly #isAccepted: () => boolean;
  #partialRecord = EMPTY;
  #partialMessage = EMPTY;
  #cipher: RecordCipher | null = null;
  #records = 0;
  #bytes = 0;
  #alerted = false;
  #chainPassed = false;
  #chain: readonly Buffer[] = [];

  /**
   * @param pass gives bytes to OpenSSL. If that yields a secret, it calls `decryptWith` at once.
   * @param isAccepted until it is true, the records after the chain count against the limits, too
   */
  constructor(sender: Sender, pass: (bytes: Buffer) => void, isAccepted = () => true) {
    this.#isAccepted = isAccepted;
    this.#sender = sender;
    this.#pass = pass;
  }

  /** The chain has passed, and nothing is held back any more. */
  get done(): boolean {
    return this.#chainPassed && this.#isAccepted();
  }

  /** The certificates that have passed, which are then forgotten. Empty: none have. */
  takeChain(): readonly Buffer[] {
    const chain = this.#chain;
    this.#chain = [];
    return chain;
  }

  /** OpenSSL has chosen TLS 1.3, and expects the next record to be encrypted. @throws HandshakeRefusal */
  decryptWith(suite: string, secret: Buffer): void {
    if (this.#chainPassed || this.#cipher !== null || this.#partialMessage.length > 0) unexpected();
    this.#cipher = new RecordCipher(suite, secret);
  }

  /** @throws HandshakeRefusal, after which it must not be called again */
  receive(chunk: Buffer): void {
    let bytes = join(this.#partialRecord, chunk);
    while (!this.done) {
      const record = firstRecord(bytes);
      if (record === null) return void (this.#partialRecord = bytes);
      bytes = bytes.subarray(record.length);
      this.#inspectRecord(record);
      this.#pass(record);
    }
    this.#partialRecord = this.#partialMessage = EMPTY;
    this.#cipher = null;
    if (bytes.length > 0) this.#pass(bytes);
  }

  #inspectRecord(record: Buffer): void {
    this.#bytes += record.length;
    if (++this.#records > limits.inspected_records || this.#bytes > limits.inspected_bytes) {
      refuse('the handshake is too long');
    }
    if (this.#chainPassed) return;
    // OpenSSL reports an alert, but would also go on after a mere warning.
    if (this.#alerted) unexpected();
    if (record[0] === RecordType.alert) return void (this.#alerted = true);
    // TLS 1.3 ignores a ChangeCipherSpec. In TLS 1.2, one before the Certificate ends the connection.
    if (record[0] === RecordType.changeCipherSpec) return;
    if (record[0] !== (this.#cipher === null ? RecordType.handshake : RecordType.encrypted)) unexpected();
    if (this.#cipher === null) return this.#inspectMessages(record.subarray(RECORD_HEADER_BYTES));
    const { type, content } = this.#cipher.open(record);
    if (type === RecordType.handshake) this.#inspectMessages(content);
    else if (type === RecordType.alert) this.#alerted = true;
    else unexpected();
  }

  #inspectMessages(fragment: Buffer): void {
    let bytes = join(this.#partialMessage, fragment);
    while (!this.#chainPassed && bytes.length >= MESSAGE_HEADER_BYTES) {
      const [type, length] = [bytes[0]!, bytes.readUIntBE(1, 3)];
      const isCertificate = type === MessageType.certificate;
      if (!isCertificate && !preceding[this.#sender].includes(type)) unexpected();
      if (isCertificate && length > limits.chain_bytes) {
        refuse(`the chain has more than ${limits.chain_bytes} bytes`);
      }
      const end = MESSAGE_HEADER_BYTES + length;
      if (bytes.length < end) break;
      if (type === MessageType.clientHello && bytes.length > end) unexpected();
      if (isCertificate) {
        const chain = certificatesOf(bytes.subarray(MESSAGE_HEADER_BYTES, end), this.#cipher !== null);
        inspectChain(chain);
        this.#chain = chain;
        this.#chainPassed = true;
      }
      bytes = bytes.subarray(end);
    }
    this.#partialMessage = bytes;
  }
}

/** null: it is not complete yet. */
function firstRecord(bytes: Buffer): Buffer | null {
  if (bytes.length < RECORD_HEADER_BYTES) return null;
  const [type, majorVersion, length] = [bytes[0]!, bytes[1], bytes.readUInt16BE(3)];
  const isKnown = type >= RecordType.changeCipherSpec && type <= RecordType.encrypted;
  if (!isKnown || majorVersion !== 3 || length > RECORD_BYTES_MAX)
    refuse('the other side does not speak TLS');
  const end = RECORD_HEADER_BYTES + length;
  return bytes.length < end ? null : bytes.subarray(0, end);
}

/** TLS 1.3 adds a context to the message, and extensions to each certificate. */
function certificatesOf(message: Buffer, isTls13: boolean): Buffer[] {
  let rest = message;
  const malformed = () => refuse('the list of certificates is malformed');
  const take = (lengthBytes: number): Buffer => {
    const end = rest.length < lengthBytes ? Infinity : lengthBytes + rest.readUIntBE(0, lengthBytes);
    if (end > rest.length) malformed();
    const taken = rest.subarray(lengthBytes, end);
    rest = rest.subarray(end);
    return taken;
  };
  if (isTls13) take(1);
  const list = take(3);
  if (rest.length > 0) malformed();
  const certificates: Buffer[] = [];
  for (rest = list; rest.length > 0;) {
    certificates.push(take(3));
    if (isTls13) take(2);
  }
  return certificates;
}
