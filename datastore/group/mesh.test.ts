import { expect, test } from '@jest/globals';
import { MalformedError, Reader, Writer } from '../base/bytes.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { SimRandom } from '../testing/sim-random.ts';
import { Mesh } from './mesh.ts';
import { readMessage, writeMessage, type Message } from './messages.ts';

/** @param links as `from>to` */
function network(size: number, links: Set<string>) {
  const host = { clock: new ManualClock(), random: new SimRandom(1) };
  const slots = [...Array(size).keys()];
  const heard: string[] = [];
  const meshes: Mesh[] = slots.map((slot) => {
    const send = (to: number, bytes: Uint8Array): void => {
      if (links.has(`${slot}>${to}`)) meshes[to]!.receive(slot, bytes.slice());
    };
    return new Mesh(host, { send }, slot, {
      receive: (from, message) => heard.push(`${from}>${slot} ${'id' in message && message.id}`),
      interrupted: (from) => heard.push(`${from}>${slot} gap`),
      alive() {},
      beforeSend() {},
      afterSend() {},
    });
  });
  for (const _ of slots) for (const mesh of meshes) mesh.tick(slots, -Infinity);
  return (from: number, to: number, id: number): string[] => {
    meshes[from]!.send(to, { type: 'cancel', id });
    meshes[from]!.flush();
    return heard.splice(0);
  };
}

test('a message crosses a chain of members', () => {
  const send = network(4, new Set(['0>1', '1>0', '1>2', '2>1', '2>3', '3>2']));
  expect(send(0, 3, 1)).toContain('0>3 1');
});

test('a link that works in one direction only is not used', () => {
  const send = network(3, new Set(['1>0', '0>2', '2>0', '1>2', '2>1']));
  expect(send(0, 1, 1)).toContain('0>1 1');
});

test('a lost packet is reported before the next is delivered', () => {
  const links = new Set(['0>1', '1>0']);
  const send = network(2, links);
  send(0, 1, 1);
  expect(send(0, 1, 2)).toEqual(['0>1 2']);
  links.delete('0>1');
  send(0, 1, 3);
  links.add('0>1');
  expect(send(0, 1, 4)).toEqual(['0>1 gap', '0>1 4']);
});

test('a packet on a new route waits for one that it has overtaken', () => {
  const host = { clock: new ManualClock(), random: new SimRandom(1) };
  const heard: unknown[] = [];
  const sent: Uint8Array[] = [];
  const [sender, receiver] = [0, 1].map(
    (slot) =>
      new Mesh(host, { send: (_to, bytes) => sent.push(bytes.slice()) }, slot, {
        receive: (_from, message) => heard.push('id' in message && message.id),
        interrupted: () => heard.push('gap'),
        alive() {},
        beforeSend() {},
        afterSend() {},
      }),
  ) as [Mesh, Mesh];
  const packet = (id: number): Uint8Array => {
    sender.send(1, { type: 'cancel', id });
    sender.flush();
    return sent.pop()!;
  };
  receiver.receive(0, packet(1));
  heard.length = 0;
  const direct = packet(2);
  // The beacon of a third member, which hears both.
  sender.receive(2, Uint8Array.of(0, 1, 1, 1, 1));
  receiver.receive(2, packet(3));
  receiver.receive(0, direct);
  expect(heard).toEqual([2, 3]);
});

test('a piece of the feed keeps its bytes, which journals have too, and each part of it is malformed', () => {
  const numbers = { modRevision: 9, createRevision: 7, version: 2 };
  const versions = [
    { key: 'a', ...numbers, source: { log: 5, lamport: 6 } },
    { key: 'b', ...numbers, source: { value: Uint8Array.of(255), lease: 1n, isLocal: true } },
  ];
  const piece = { revision: 9, compacted: -1, isBase: false, versions };
  const message: Message = { type: 'feed', session: 1, round: 2, term: 3, vector: new Map(), piece };
  const w = new Writer();
  writeMessage(w, message);
  const bytes = w.view();
  expect(Buffer.from(bytes).toString('hex')).toBe(
    ['0301020300', '09000002', '0001610902020506', '020162090202', '0100000000000000', '01ff'].join(''),
  );
  expect(readMessage(new Reader(bytes))).toEqual(message);
  for (let end = 0; end < bytes.length; end++)
    expect(() => readMessage(new Reader(bytes, 0, end))).toThrow(MalformedError);
});
