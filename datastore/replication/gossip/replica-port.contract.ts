/** The contract of `ReplicaPort`. Every implementation's test runs it, on replicas in virtual time. */
import { describe, expect, test } from '@jest/globals';
import { MalformedError } from '../../base/bytes.ts';
import type { OutboxFrame } from '../commit/outbox.ts';
import { logId, type LogId } from '../types.ts';
import type { MakeTestReplica, TestReplica } from '../../testing/gossip-cluster.ts';
import { SimClock } from '../../testing/sim-clock.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import type { FrameOutcome } from './types.ts';

const [A, B, C] = [logId(0, 10), logId(1, 11), logId(2, 12)];
const junk = Uint8Array.of(1, 2, 3);

export function replicaPortContract(name: string, make: MakeTestReplica<TestReplica>): void {
  describe(`${name} is a replica port`, () => {
    const clock = new SimClock();
    const random = new SimRandom(1);

    const start = (log: LogId): TestReplica & { readonly frames: OutboxFrame[] } => {
      const replica = make(log, clock, random.fork(String(log)), null);
      const frames: OutboxFrame[] = [];
      replica.port.onFrame((frame) => frames.push(frame));
      return Object.assign(replica, { frames });
    };

    /** Replicas that hold each other's logs, so that frames can follow. */
    async function connected(...logs: LogId[]) {
      const replicas = logs.map(start);
      await clock.run(100);
      for (const to of replicas) for (const from of replicas) if (to !== from) await pull(to, from);
      return replicas;
    }

    async function write(replica: TestReplica, key: string, value: string): Promise<void> {
      replica.put(key, value);
      await clock.run(100);
    }

    async function responseTo(to: TestReplica, from: TestReplica): Promise<Uint8Array[]> {
      const pieces: Uint8Array[] = [];
      const source = from.port.respondTo(to.port.vector());
      for (;;) {
        const piece = await clock.wait(source.next(), 1_000);
        if (piece === null) return pieces;
        pieces.push(piece);
      }
    }

    async function pull(to: TestReplica, from: TestReplica): Promise<FrameOutcome> {
      const pieces = await responseTo(to, from);
      const outcome = await clock.wait(to.port.receiveResponse(pieces, from.port.log), 1_000);
      await clock.wait(to.port.flushed(), 1_000);
      return outcome;
    }

    test('frames come in order once they are durable, until the subscription ends', async () => {
      const [a] = await connected(A);
      const clocks: number[] = [];
      const end = a!.port.onFrame((frame) => {
        clocks.push(frame.clock);
        expect(frame.clock).toBeLessThanOrEqual(a!.port.clock);
      });
      for (const value of ['1', '2', '3']) await write(a!, 'x', value);
      expect(clocks).toHaveLength(3);
      expect(clocks).toEqual([...clocks].sort((x, y) => x - y));
      expect(clocks[2]).toBe(a!.port.clock);
      expect(a!.port.clockOf(A)).toBe(a!.port.clock);
      expect(a!.port.clockOf(C)).toBe(0);
      end();
      await write(a!, 'x', '4');
      expect(clocks).toHaveLength(3);
    });

    test('a frame is applied once; replicas that hold the same have equal vectors and digests', async () => {
      const [a, b] = await connected(A, B);
      await write(a!, 'x', '1');
      const frame = a!.frames.at(-1)!;
      expect(b!.port.vector()).not.toEqual(a!.port.vector());
      expect(b!.port.receiveFrame(frame.bytes, A).result).toBe('applied');
      await clock.wait(b!.port.flushed(), 1_000);
      expect(b!.port.clockOf(A)).toBe(frame.clock);
      expect(b!.port.receiveFrame(frame.bytes, A).result).toBe('known');
      expect(b!.state()).toEqual({ x: '1' });
      expect(b!.port.vector()).toEqual(a!.port.vector());
      expect(b!.port.digest()).toEqual(a!.port.digest());
      expect(b!.port.contentsDiffer(a!.port.vector(), a!.port.digest())).toBe(false);
    });

    test('a frame after a gap, or without the frames that it depends on, changes nothing', async () => {
      const [a, b, c] = await connected(A, B, C);
      await write(a!, 'x', '1');
      await write(a!, 'y', '1');
      const [first, second] = a!.frames.slice(-2);
      expect(c!.port.receiveFrame(second!.bytes, A).result).toBe('gap');
      for (const { bytes } of [first!, second!]) b!.port.receiveFrame(bytes, A);
      await write(b!, 'z', '1');
      const dependent = b!.frames.at(-1)!;
      expect(c!.port.receiveFrame(dependent.bytes, B).result).toBe('waiting');
      expect(c!.state()).toEqual({});
      for (const { bytes } of [first!, second!])
        expect(c!.port.receiveFrame(bytes, A).result).toBe('applied');
      expect(c!.port.receiveFrame(dependent.bytes, B).result).toBe('applied');
      await clock.run(100);
      expect(c!.state()).toEqual({ x: '1', y: '1', z: '1' });
    });

    test('a response brings everything that is missing, of any log', async () => {
      const [a, b, c] = await connected(A, B, C);
      for (let i = 0; i < 20; i++) await write(a!, `a${i}`, 'x'.repeat(1_000));
      await pull(b!, a!);
      await write(b!, 'b', '1');
      expect((await pull(c!, b!)).result).toBe('applied');
      expect(c!.port.vector()).toEqual(b!.port.vector());
      await clock.run(100);
      expect(c!.state()).toEqual(b!.state());
      expect(Object.keys(c!.state())).toHaveLength(21);
    });

    test('a response has at least one piece, even if nothing is missing', async () => {
      const [a, b] = await connected(A, B);
      await write(a!, 'x', '1');
      await pull(b!, a!);
      expect((await responseTo(b!, a!)).length).toBeGreaterThan(0);
      expect((await pull(b!, a!)).result).toBe('known');
    });

    test('reports acknowledge what is durable', async () => {
      const [a, b] = await connected(A, B);
      await write(a!, 'x', '1');
      expect(a!.port.receiveFrame(b!.port.report(), B).acks).not.toContainEqual([B, a!.port.clock]);
      await pull(b!, a!);
      const { result, acks } = a!.port.receiveFrame(b!.port.report(), B);
      expect(result).toBe('known');
      expect(acks).toContainEqual([B, a!.port.clock]);
    });

    test('an old copy of a disk is detected by the report of another member', async () => {
      const [a, b] = await connected(A, B);
      await write(a!, 'x', '1');
      await pull(b!, a!);
      const old = start(A);
      await clock.run(100);
      expect(old.port.receiveFrame(b!.port.report(), B)).toEqual({ result: 'stale', acks: [] });
      expect(await pull(old, b!)).toEqual({ result: 'stale', acks: [] });
      expect(old.state()).toEqual({});
    });

    test('malformed input, and frames of another sender, give a MalformedError', async () => {
      const [a, b] = await connected(A, B);
      await write(a!, 'x', '1');
      const { bytes } = a!.frames.at(-1)!;
      for (const [frame, from] of [
        [junk, A],
        [bytes, C],
      ] as const) {
        expect(() => b!.port.receiveFrame(frame, from)).toThrow(MalformedError);
        await expect(clock.wait(b!.port.receiveResponse([frame], from), 1_000)).rejects.toThrow(
          MalformedError,
        );
      }
      expect(() => b!.port.respondTo(junk)).toThrow(MalformedError);
      expect(() => b!.port.contentsDiffer(junk, junk)).toThrow(MalformedError);
      expect(b!.state()).toEqual({});
    });
  });
}
