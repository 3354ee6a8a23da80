/** The records of established TLS connections: host/inspection/paced-records.ts. */
import { once } from 'node:events';
import { type AddressInfo, connect } from 'node:net';
import { Duplex } from 'node:stream';
import tls from 'node:tls';
import { limits } from '../../../base/limits.ts';
import { RecordType } from '../../../host/inspection/handshake-inspector.ts';
import { paceClients } from '../../../host/inspection/inspected-tls.ts';
import { passRecords } from '../../../host/inspection/paced-records.ts';
import { RECORD_HEADER_BYTES } from '../../../host/inspection/record-cipher.ts';
import { nodeClock } from '../../../host/node-clock.ts';
import { authority, member } from '../../certificates.ts';
import { record } from '../../made-up-handshakes.ts';
import type { SimRandom } from '../../sim-random.ts';
import { chunks, mutate } from '../mutate.ts';
import type { Parser } from '../runner.ts';

/** A real connection takes as long as a hundred other inputs. */
const REAL_SHARE = 0.01;
const VERSIONS = ['TLSv1.2', 'TLSv1.3'] as const;
const SIZES = [0, 1, 40, 600, limits.late_handshake_bytes, limits.tls_piece_bytes, 16_384];
const records = Object.values(RecordType).flatMap((type) =>
  SIZES.map((size) => record(type, Buffer.alloc(size, RecordType.handshake))),
);

/** Where the header ends that exceeds the limit for late handshake records; null if none does. */
function endOfExcess(input: Buffer): number | null {
  let cipherChanged = false;
  let lateBytes = 0;
  for (let at = 0; at + RECORD_HEADER_BYTES <= input.length;) {
    const length = input.readUInt16BE(at + 3);
    cipherChanged ||= input[at] === RecordType.changeCipherSpec;
    if (cipherChanged && input[at] === RecordType.handshake) lateBytes += length;
    if (lateBytes > limits.late_handshake_bytes) return at + RECORD_HEADER_BYTES;
    at += RECORD_HEADER_BYTES + length;
  }
  return null;
}

/** Without OpenSSL, which would refuse the first made-up record. */
function feedMadeUp(random: SimRandom): string {
  const valid = Buffer.concat(Array.from({ length: 1 + random.below(5) }, () => random.pick(records)));
  const input = mutate(random, valid, records);
  const version = random.pick(VERSIONS);
  let passed = 0;
  const receive = (piece: Buffer): void => {
    if (piece.length > limits.tls_piece_bytes) throw new Error('a piece is too large');
    if (!piece.equals(input.subarray(passed, (passed += piece.length))))
      throw new Error('bytes were changed');
  };
  const socket = {
    destroyed: false,
    destroy: () => void (socket.destroyed = true),
    getProtocol: () => version,
    _handle: { receive },
  };
  for (const chunk of chunks(random, input)) passRecords(socket as unknown as tls.TLSSocket, chunk);
  const excess = version === 'TLSv1.2' ? endOfExcess(input) : null;
  if (excess === null && (socket.destroyed || passed < input.length)) throw new Error('input was refused');
  if (excess !== null && (!socket.destroyed || passed >= excess)) throw new Error('a late handshake passed');
  return excess === null ? 'passed' : 'late handshake';
}

const secureContext = tls.createSecureContext({ ca: authority });
const nextTurn = (): Promise<void> => new Promise((resolve) => nodeClock.soon(resolve));

/** Changes what a real client has encrypted. The server may only get a beginning of the data. */
async function feedReal(random: SimRandom, server: tls.Server): Promise<string> {
  const host = '127.0.0.1';
  const raw = connect({ host, port: (server.address() as AddressInfo).port, noDelay: true });
  let send = (bytes: Buffer): unknown => raw.write(bytes);
  const between = new Duplex({ read() {}, write: (bytes: Buffer, _encoding, done) => (send(bytes), done()) });
  raw.on('data', (bytes) => between.push(bytes)).on('error', () => {});
  const client = tls.connect({ host, socket: between, secureContext, maxVersion: random.pick(VERSIONS) });
  client.on('error', () => {});
  const [[socket]] = (await Promise.all([
    once(server, 'secureConnection'),
    once(client, 'secureConnect'),
  ])) as [[tls.TLSSocket], unknown];
  const received: Buffer[] = [];
  socket.on('data', (bytes: Buffer) => received.push(bytes)).on('error', () => socket.destroy());
  const closed = new Promise((resolve) => socket.once('close', resolve));

  const encrypted: Buffer[] = [];
  send = (bytes) => encrypted.push(Buffer.from(bytes));
  const data = Array.from({ length: 1 + random.below(5) }, () => random.pick(records));
  for (const bytes of data) await new Promise((resolve) => client.write(bytes, resolve));
  const valid = Buffer.concat(encrypted);
  const input = random.pick([valid, mutate(random, valid, records), mutate(random, valid, encrypted)]);
  const cut = random.below(input.length + 1);
  raw.write(input.subarray(0, cut));
  await nextTurn();
  raw.end(input.subarray(cut));
  await closed;
  client.destroy();
  raw.destroy();
  const [sent, got] = [Buffer.concat(data), Buffer.concat(received)];
  if (!got.equals(input === valid ? sent : sent.subarray(0, got.length))) throw new Error('data was changed');
  return got.length === sent.length ? 'decrypted' : 'decrypted in part';
}

export const tlsRecords: Parser = {
  name: 'tls-records',
  description: 'TLS records after the handshake; one input in 100 on a real connection',
  async open() {
    const server = tls.createServer(member).listen(0, '127.0.0.1');
    // A clock of its own has a budget of its own, and this one never pauses handshakes.
    paceClients(server, { ...nodeClock, monotonicMs: () => 0 });
    await once(server, 'listening');
    return {
      feed: (random) => (random.chance(REAL_SHARE) ? feedReal(random, server) : feedMadeUp(random)),
      close: () => new Promise((resolve) => server.close(() => resolve())),
    };
  },
};
