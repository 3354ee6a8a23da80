/** What strangers and peers send on a link: the proof of membership, and all messages of gossip. */
import { MalformedError, Reader } from '../../../base/bytes.ts';
import { limits } from '../../../base/limits.ts';
import { Compression } from '../../../replication/gossip/compression.ts';
import type { Hello } from '../../../replication/gossip/hello.ts';
import { receiveOrClose } from '../../../replication/gossip/membership-messages.ts';
import { BundleCodec } from '../../../replication/gossip/metered/bundles.ts';
import { provenNetwork } from '../../../replication/gossip/proven-network.ts';
import { decodePulse, encodePulse } from '../../../replication/gossip/pulse.ts';
import { ReportStream, encodeChanges } from '../../../replication/gossip/report-stream.ts';
import { IncompleteMessages } from '../../../replication/gossip/parts.ts';
import { Session } from '../../../replication/gossip/session.ts';
import { emptyStats } from '../../../replication/gossip/types.ts';
import { WIRE_VERSION, WIRE_VERSION_MIN } from '../../../replication/gossip/versions.ts';
import { encodeMessage, withoutChecksum } from '../../../replication/gossip/wire.ts';
import type { Message } from '../../../replication/gossip/message.ts';
import type { Clock, Link } from '../../../host/host.ts';
import {
  decodeAgreementMessage,
  encodeAgreementMessage,
} from '../../../replication/membership/agreement-messages.ts';
import {
  decodeConfiguration,
  decodeJoinRequest,
  decodeJoinResponse,
  encodeConfiguration,
  encodeJoinRequest,
  encodeJoinResponse,
} from '../../../replication/membership/codec.ts';
import { decodeFrame } from '../../../replication/log/frame.ts';
import { readDigests, readVector } from '../../../replication/log/vector.ts';
import { logId } from '../../../replication/types.ts';
import type { SimRandom } from '../../sim-random.ts';
import { mutate } from '../mutate.ts';
import { recording } from '../recording.ts';
import type { Parser } from '../runner.ts';
import { seal } from './peer-frames.ts';

/** Time stands still: an input takes no time. */
const stillClock: Clock = {
  wallMs: () => 1_700_000_000_000,
  monotonicMs: () => 1_000,
  after: () => ({ cancel() {} }),
  soon() {},
};

class FuzzLink implements Link {
  readonly bufferedBytes = 0;
  readonly remote = '192.0.2.7:1';
  readonly path: string;
  readonly certificate = null;
  readonly proven = false;
  readonly sent: Uint8Array[] = [];
  onMessage: (message: Uint8Array) => void = () => {};
  onClose: (code: number, reason: string) => void = () => {};
  closed = false;

  constructor(path = '/') {
    this.path = path;
  }
  allow(): void {}
  send(message: Uint8Array): void {
    this.sent.push(message);
  }
  close(): void {
    this.closed = true;
  }
}

const helloOf = (slot: number): Hello => ({
  versionMin: WIRE_VERSION_MIN,
  versionMax: WIRE_VERSION,
  clusterId: 'c',
  memberId: BigInt(slot),
  name: `r${slot}`,
  slot,
  log: logId(slot, 1),
  run: `run${slot}`,
  startedWallMs: 1,
  configNumber: 1,
  state: 'ready',
  proof: new Uint8Array(0),
  continuedLog: null,
  compresses: true,
});

const configuration = {
  number: 3,
  members: [0, 1].map((slot) => ({
    id: BigInt(slot),
    name: `r${slot}`,
    slot,
    standing: 'voting' as const,
    log: logId(slot, 1),
    peerURLs: [`http://r${slot}:2380`],
  })),
  removed: [{ log: logId(2, 1), number: 2 }],
};
const join = { token: 't', clusterId: 'c', name: 'r3', slot: 3, incarnation: 1, peerURLs: ['http://r3:1'] };
const joined = { result: 'joined' as const, reason: '', clusterId: 'c', id: 3n, slot: 3, configuration };
const ballot = { round: 1, proposer: 1n };

/** A message of each kind. */
async function validMessages(): Promise<Message[]> {
  const { frames } = await recording();
  const report = frames.at(-1)!;
  const view = encodeConfiguration(configuration);
  const promise = { kind: 'promise' as const, number: 4, ballot, accepted: { ballot, value: view }, view };
  const beats = new Map([0, 1].map((slot) => [slot, 100 + slot]));
  const reports = new Map([[logId(1, 1), 5]]);
  return [
    { type: 'frames', ackWanted: true, frames: frames.slice(3, 6) },
    { type: 'frames', ackWanted: false, frames: frames.slice(0, 1) },
    {
      type: 'vector',
      request: 1,
      full: false,
      vector: Uint8Array.of(1, 1, 1, 0, 0, 0, 5, 5, 0),
      digest: Uint8Array.of(0),
    },
    { type: 'chunk', request: 1, last: true, mismatch: false, piece: frames[0]! },
    { type: 'report', report },
    {
      type: 'reportChange',
      changes: encodeChanges(report, seal(report.map((byte, i) => (i === 9 ? 7 : byte))))!,
    },
    { type: 'ping', nonce: 1, wallMs: 1 },
    { type: 'pong', nonce: 1, wallMs: 1 },
    { type: 'made', clock: 1, wallMs: 1 },
    { type: 'pulse', bytes: encodePulse({ beats, reports, absent: [1] }) },
    { type: 'nudge' },
    { type: 'status', state: 'ready' },
    { type: 'part', last: true, bytes: encodeMessage({ type: 'nudge' }) },
    { type: 'bandwidth', bytesPerS: 2_000 },
    { type: 'config', bytes: view },
    { type: 'agree', bytes: encodeAgreementMessage(promise) },
    { type: 'join', bytes: encodeJoinRequest({ ...join, earlier: [logId(3, 2)], id: 3n }) },
    { type: 'joined', bytes: encodeJoinResponse(joined) },
  ];
}

/** Decodes what a message carries, as its receiver does. */
function decodeContent(message: Message, reports: ReportStream): void {
  if ('frames' in message) for (const frame of message.frames) decodeFrame(frame);
  else if (message.type === 'chunk') decodeFrame(message.piece);
  else if (message.type === 'vector') {
    readVector(new Reader(message.vector));
    readDigests(new Reader(message.digest));
  } else if (message.type === 'report') decodeFrame(reports.receive(message.report));
  else if (message.type === 'reportChange') decodeFrame(reports.receiveChanges(message.changes));
  else if (message.type === 'pulse') decodePulse(message.bytes);
  else if (message.type === 'agree') decodeAgreementMessage(message.bytes);
  else if (message.type === 'joined') decodeJoinResponse(message.bytes);
}

export const peerMessages: Parser = {
  name: 'peer-messages',
  description: 'the messages of peers, and what they carry',
  async open() {
    const messages = await validMessages();
    const encoded = messages.map((message) => encodeMessage(message));
    const hello = encodeMessage({ type: 'hello', hello: helloOf(1) });
    const changed = (random: SimRandom, message: Uint8Array, share: number): Uint8Array => {
      if (!random.chance(share)) return message;
      const bytes = mutate(random, message, encoded);
      return random.chance(0.95) ? seal(bytes) : bytes;
    };
    /** With a part of its content changed: a frame has a checksum of its own. */
    const withContent = (random: SimRandom): Uint8Array => {
      const at = random.below(messages.length);
      const message = messages[at]!;
      if (message.type !== 'frames' || random.chance(0.5)) return changed(random, encoded[at]!, 0.8);
      const frames = message.frames.map((frame) => seal(mutate(random, frame, message.frames)));
      return encodeMessage({ ...message, frames });
    };
    return {
      feed(random) {
        const link = new FuzzLink();
        let unexpected: unknown = null;
        let end = 'open';
        const session: Session = new Session(link, false, helloOf(0), stillClock, new IncompleteMessages(), {
          hello: () => session.accept(emptyStats('r1'), () => 1),
          message(_session, message) {
            if (message.type === 'bandwidth') session.meter(message.bytesPerS);
            else receiveOrClose(session, () => decodeContent(message, reports));
          },
          config: (_session, bytes) => void receiveOrClose(session, () => decodeConfiguration(bytes)),
          join: (_session, bytes) => void receiveOrClose(session, () => decodeJoinRequest(bytes)),
          failed: (_session, error) => void (unexpected = error),
          closed: (_session, reason) => void (end = reason?.text ?? 'broken'),
        });
        const reports = new ReportStream(session);
        session.start();
        if (!random.chance(0.05)) link.onMessage(new Uint8Array(changed(random, hello, 0.2)));
        const bundles = random.chance(0.1) ? new BundleCodec() : null;
        const compression = random.chance(0.2) ? new Compression() : null;
        for (let count = 1 + random.below(3); count > 0; count--) {
          let message = withContent(random);
          if (compression !== null)
            message = changed(random, compression.compress(message.subarray(0, limits.part_bytes)), 0.5);
          const bytes = bundles?.encode([message, random.pick(encoded)].map(withoutChecksum));
          const sent =
            bytes === undefined ? message : changed(random, encodeMessage({ type: 'bundle', bytes }), 0.3);
          link.onMessage(new Uint8Array(sent));
        }
        compression?.close();
        if (unexpected !== null && !(unexpected instanceof MalformedError)) throw unexpected;
        return end;
      },
    };
  },
};

const secret = new TextEncoder().encode('a secret that no stranger knows, of 40 characters');

export const peerProof: Parser = {
  name: 'peer-proof',
  description: 'the proof of membership; no stranger is admitted without it',
  async open(state) {
    let accept: (link: Link) => void = () => {};
    let admitted = 0;
    const net = {
      dial: () => Promise.reject(new Error('not used')),
      listen: (_url: string, onLink: (link: Link) => void) => {
        accept = onLink;
        return Promise.resolve({ close: () => Promise.resolve() });
      },
    };
    const options = { clock: stillClock, random: state, secrets: [secret], acceptUnproven: false };
    await provenNetwork(net, options).listen('', () => void admitted++);
    return {
      feed(random) {
        const link = new FuzzLink(random.pick(['/?proof=1', '/?proof=1', '/?proof=1', '/', '/?proof=2', '']));
        accept(link);
        for (let count = 1 + random.below(3); count > 0; count--) {
          const echo = link.sent[0] ?? new Uint8Array(0);
          const length = random.chance(0.8) ? 64 : random.below(limits.unproven_bytes);
          const message = new Uint8Array(length);
          if (random.chance(0.5)) message.set(echo.subarray(5, 5 + Math.min(32, length)));
          link.onMessage(random.chance(0.5) ? message : new Uint8Array(mutate(random, message, [echo])));
        }
        if (admitted > 0) throw new Error('a stranger was admitted');
        return link.closed ? 'refused' : 'waiting';
      },
    };
  },
};
