/**
 * Damaged and forged frames of a peer, applied by a real store. Each begins as a frame that another replica
 * has really sent; then bytes, updates or records in it are changed, and all checksums are corrected. The
 * store may apply such a frame or refuse it with one of the errors that `ReplicaPort` names, and must recover
 * from its disk afterwards.
 */
import { crc32 } from 'node:zlib';
import * as Y from 'yjs';
import { memoryAuth } from '../../../kv/auth/testing/memory-auth.ts';
import { MalformedError } from '../../../base/bytes.ts';
import type { Stamp } from '../../../base/stamp.ts';
import { ReplicaAdapter } from '../../../replication/gossip/replica-port.ts';
import { ForgottenDeletionError } from '../../../replication/update-errors.ts';
import { decodeFrame, encodeFrame, FrameKind, type Frame } from '../../../replication/log/frame.ts';
import { contentOf } from '../../../replication/log/items.ts';
import { LogDoc } from '../../../replication/log/log-doc.ts';
import { RecordWriter } from '../../../replication/log/record.ts';
import { logId, Space, type LogId, type Write } from '../../../replication/types.ts';
import { Storage } from '../../../disk/tables/storage.ts';
import type { Store } from '../../../store/store.ts';
import { rangeRequest } from '../../../kv/txn/testing/requests.ts';
import { MemoryDisk } from '../../memory-disk.ts';
import { SimClock } from '../../sim-clock.ts';
import type { SimRandom } from '../../sim-random.ts';
import { updateObject } from '../../simulation/clients/objects.ts';
import { recording } from '../recording.ts';
import type { Parser } from '../runner.ts';
import { openFuzzStore } from '../store.ts';

/** Frames that one store gets before a new one takes its place. */
const FRAMES_PER_STORE = 250;

/** Writes random bytes over some of the given ones. */
function damage(random: SimRandom, bytes: Uint8Array, from: number, to: number): void {
  if (to <= from) return;
  for (let n = 1 + random.below(3); n > 0; n--) {
    const at = from + random.below(to - from);
    bytes[at] = random.chance(0.3) ? random.pick([0, 1, 127, 128, 255]) : random.below(256);
  }
}

/** Corrects the CRC at the end of a record or frame. */
export function seal(bytes: Uint8Array): Uint8Array {
  const end = bytes.length - 4;
  if (end < 0) return bytes;
  const crc = crc32(bytes.subarray(0, end));
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length).setUint32(end, crc, true);
  return bytes;
}

/** Damages one record in an update. */
function damageRecord(random: SimRandom, update: Uint8Array): void {
  const records = Y.decodeUpdate(update)
    .structs.map((struct) => contentOf(struct))
    .filter((bytes) => bytes !== null);
  if (records.length === 0) return;
  const record = random.pick(records);
  const at = Buffer.from(update.buffer, update.byteOffset, update.length).indexOf(record);
  const view = update.subarray(at, at + record.length);
  damage(random, view, 0, view.length - 4);
  seal(view);
}

const numbers = [0, 1, 2 ** 44 - 2, 2 ** 44, Number.MAX_SAFE_INTEGER];
const randomNumber = (random: SimRandom): number =>
  random.chance(0.6) ? random.pick(numbers) : random.below(random.pick([100, 2 ** 31]));

/** Changes one number or list of a frame. */
function damageFields(random: SimRandom, frame: Frame, own: number): Frame {
  const position = { clock: randomNumber(random), lamport: randomNumber(random) };
  const log = random.pick([own, frame.sender, logId(random.below(256), random.below(5))]);
  switch (random.below(6)) {
    case 0:
      return { ...frame, dependencies: new Map([[log, position]]) };
    case 1:
      return { ...frame, retired: new Map([[log, { ...position, at: randomNumber(random) }]]) };
    case 2:
      return { ...frame, newestRetirement: randomNumber(random) };
    case 3: {
      const sequence = randomNumber(random);
      const report = { log, sequence, configNumber: random.below(3), newestRetirement: 0 };
      return { ...frame, reports: [{ ...report, held: new Map([[log, position]]) }] };
    }
    case 4:
      return { ...frame, kind: random.pick([FrameKind.push, FrameKind.antiEntropy, FrameKind.repair]) };
    default: {
      const change = random.pick(['fromClock', 'toClock', 'lamport', 'log'] as const);
      const value = change === 'log' ? log : randomNumber(random);
      return { ...frame, updates: frame.updates.map((update) => ({ ...update, [change]: value })) };
    }
  }
}

const SYSTEM_KEYS = [
  'lease/',
  'lease-expired/',
  'lease-swept/',
  'alarm/',
  'member/',
  'merge/',
  'setting/',
  '',
].concat(
  ['fact/user//root/', 'fact/role//root/', 'fact/enabled///', 'removed/user//root/'].map(
    (key) => `auth/${key}`,
  ),
);
/** What users and roles are stored as. */
const FACTS = [
  { id: 'u', hash: null },
  { secret: 'c2VjcmV0', root: { id: 'u', hash: 'h' } },
].map((value) => Buffer.from(JSON.stringify({ value, disconnected: [0] })));

/** A well-formed log with writes that no replica makes. */
function forgeWrites(random: SimRandom, sender: LogId): Frame {
  // Mostly a log that the receiver does not have, so that the update fits.
  const log = random.chance(0.2) ? sender : logId(2 + random.below(200), 1 + random.below(1_000));
  const storage = new Storage();
  const doc = new LogDoc(log, storage);
  doc.takeOwnership();
  const writes = Array.from({ length: 1 + random.below(4) }, (): Write => {
    const bytes = (): Uint8Array =>
      random.chance(0.3) ? new Uint8Array(random.pick(FACTS)) : random.bytes(random.below(40));
    const object = (): Uint8Array => updateObject(random, null, () => 'forged');
    const space = random.pick([Space.client, Space.system]);
    const hex = Buffer.from(random.bytes(8)).toString('hex');
    const name = random.pick([hex, '1', 'zz', '1/NOSPACE', 'zz/NOSPACE', '']);
    return {
      space,
      key: (space === Space.system ? random.pick(SYSTEM_KEYS) : `/registry/o${random.below(3)}`) + name,
      value: random.chance(0.2) ? null : random.chance(0.3) ? object() : bytes(),
      lease: random.chance(0.2) ? 7n : 0n,
      ...(random.chance(0.5) ? { mergeMetadata: bytes() } : {}),
      ...(random.chance(0.2) ? { merged: true } : {}),
    };
  });
  const lamport = 1 + random.below(10_000);
  const held = new Map([[logId(random.below(3), random.below(5)), random.below(lamport)]]);
  const record = new RecordWriter().encode({ lamport, log }, 0, held, writes);
  const update = doc.write([storage.addRecord(record)], [], lamport);
  const empty = { newestRetirement: 0, retired: new Map(), digests: new Map(), reports: [] };
  return { kind: FrameKind.push, sender, dependencies: new Map(), updates: [update], ...empty };
}

function changed(random: SimRandom, genuine: Uint8Array, own: LogId): Uint8Array {
  const bytes = genuine.slice();
  const frame = decodeFrame(bytes);
  const update = frame.updates.length > 0 ? random.pick(frame.updates).update : null;
  switch (random.below(5)) {
    case 0:
      damage(random, bytes, 0, bytes.length - 4);
      return seal(bytes);
    case 1:
      return encodeFrame(damageFields(random, frame, own));
    case 2:
      return encodeFrame(forgeWrites(random, frame.sender));
    case 3:
      if (update !== null) damageRecord(random, update);
      return seal(bytes);
    default:
      if (update !== null) damage(random, update, 0, update.length);
      return seal(bytes);
  }
}

/** A store that gets frames, until its journal must stop or a new store takes its place. */
class Receiver {
  readonly #clock = new SimClock(undefined, true);
  readonly #random: SimRandom;
  readonly #disk: MemoryDisk;
  readonly #genuine: readonly Uint8Array[];
  #store!: Store;
  #port!: ReplicaAdapter;
  #next: number;
  #fed = 0;
  #stopped = false;
  readonly #errors: unknown[] = [];

  private constructor(random: SimRandom, genuine: readonly Uint8Array[]) {
    this.#random = random;
    this.#disk = new MemoryDisk({ random });
    this.#genuine = genuine;
    this.#next = random.below(genuine.length);
  }

  static async open(random: SimRandom, genuine: readonly Uint8Array[]): Promise<Receiver> {
    const receiver = new Receiver(random, genuine);
    await receiver.#start();
    const port = receiver.#port;
    for (const frame of genuine.slice(0, receiver.#next)) port.receiveFrame(frame, decodeFrame(frame).sender);
    return receiver;
  }

  async #start(): Promise<void> {
    const host = { clock: this.#clock, random: this.#random, disk: this.#disk };
    const opening = openFuzzStore(host, 0, 2, (error) => this.#fatal(error));
    this.#store = await this.#clock.wait(opening, 10_000);
    await this.#clock.wait(this.#store.becomeReady(false), 10_000);
    this.#port = new ReplicaAdapter(this.#store.replica);
    const { replica, keyspace } = this.#store;
    const { system } = keyspace;
    const space = {
      entries: () => system.entries(),
      onChange: (listener: Parameters<typeof system.onChange>[0]) => system.onChange(listener),
      stampOf: (key: string) => system.heads.get(key)?.record ?? null,
      isKnownToAll: (stamp: Stamp) => replica.isKnownToAll(stamp),
    };
    // It reads the users and roles that peers write.
    memoryAuth({ clock: this.#clock, ports: { space } });
  }

  get used(): boolean {
    return this.#stopped || this.#fed >= FRAMES_PER_STORE;
  }

  #fatal(error: unknown): void {
    this.#stopped = true;
    // The member that owns a log says that a value here has been deleted: see `ForgottenDeletionError`.
    if (!(error instanceof ForgottenDeletionError)) this.#errors.push(error);
  }

  /** @throws what must not happen */
  #check(): void {
    const error = this.#errors.pop();
    if (error !== undefined) throw error;
  }

  /** @returns what became of the frame */
  async feed(random: SimRandom): Promise<string> {
    const genuine = this.#genuine[this.#next % this.#genuine.length]!;
    const { sender } = decodeFrame(genuine);
    // The last of each four is the genuine frame, so that the next one fits.
    const isGenuine = this.#fed++ % 4 === 3;
    if (isGenuine) this.#next++;
    const bytes = isGenuine ? genuine : changed(random, genuine, this.#store.replica.log);
    // Any error but `ForgottenDeletionError` and `MalformedError` is thrown by `#check`.
    let outcome = 'old copy';
    try {
      outcome = await this.#receive(bytes, sender, random.chance(0.2));
    } catch (error) {
      if (error instanceof MalformedError) outcome = 'malformed';
      else this.#fatal(error);
    }
    if (this.#fed % 10 === 0 && !this.#stopped) await this.#clock.run(5);
    this.#check();
    return outcome;
  }

  /** As a pushed frame, or the same bytes as a response to anti-entropy. */
  async #receive(bytes: Uint8Array, from: LogId, asResponse: boolean): Promise<string> {
    if (!asResponse) return this.#port.receiveFrame(bytes, from).result;
    return (await this.#clock.wait(this.#port.receiveResponse([bytes], from), 10_000)).result;
  }

  /** Stops the store, and starts it again with the same disk. */
  async close(): Promise<void> {
    if (this.#stopped) return;
    this.#store.kv.range(rangeRequest('\0', '\0'));
    await this.#clock.run(1_000);
    await this.#clock.wait(this.#store.stop(), 10_000);
    if (!this.#stopped) {
      await this.#start();
      await this.#clock.wait(this.#store.stop(), 10_000);
    }
    this.#check();
  }
}

export const peerFrames: Parser = {
  name: 'peer-frames',
  description: 'frames and records of peers, applied by a store, which then recovers from its disk',
  async open(state) {
    const { frames } = await recording();
    let receiver: Receiver | null = null;
    return {
      async feed(random) {
        if (receiver?.used === true) {
          const old = receiver;
          receiver = null;
          await old.close();
        }
        receiver ??= await Receiver.open(state.fork(String(random.uint32())), frames);
        return receiver.feed(random);
      },
      close: () => receiver?.close(),
    };
  },
};
