/** The contract of `Network`. Every implementation's test runs it. */
import { afterEach, describe, expect, test } from '@jest/globals';
import type { Link, Network } from './host.ts';

export interface NetworkUnderTest {
  /** The network of the side that dials. */
  readonly network: Network;
  /** Listens on an address of the other side. @returns the URL to dial */
  listen(onLink: (link: Link) => void): Promise<{ readonly url: string; close(): Promise<void> }>;
  /** The address in the URLs of `listen`. */
  readonly address: string;
  /** Lets time pass until the condition holds. */
  until(condition: () => boolean): Promise<void>;
  cleanUp(): Promise<void>;
}

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** What one end of a link has received. */
interface Received {
  readonly messages: string[];
  readonly closes: [code: number, reason: string][];
}

function record(link: Link): Received {
  const received: Received = { messages: [], closes: [] };
  link.onMessage = (message) => received.messages.push(new TextDecoder().decode(message));
  link.onClose = (code, reason) => received.closes.push([code, reason]);
  return received;
}

export function networkContract(name: string, make: () => Promise<NetworkUnderTest>): void {
  describe(`${name} is a network`, () => {
    let cleanUp = async (): Promise<void> => {};
    afterEach(() => cleanUp());

    async function setUp() {
      const under = await make();
      const accepted: Link[] = [];
      const listener = await under.listen((link) => accepted.push(link));
      cleanUp = async () => {
        await listener.close();
        await under.cleanUp();
      };
      /** The outcome of a promise that needs time to pass. */
      const settled = async <T>(promise: Promise<T>): Promise<T> => {
        let done = false;
        promise.then(
          () => (done = true),
          () => (done = true),
        );
        await under.until(() => done);
        return promise;
      };
      const dial = async (url = listener.url, address?: string): Promise<{ near: Link; far: Link }> => {
        const count = accepted.length;
        const near = await settled(under.network.dial(url, address));
        await under.until(() => accepted.length > count);
        const far = accepted.at(-1)!;
        for (const link of [near, far]) link.allow(Infinity);
        return { near, far };
      };
      return { ...under, listener, settled, dial };
    }

    test('a link carries whole messages, in order, both ways', async () => {
      const { dial, until } = await setUp();
      const { near, far } = await dial();
      const [atNear, atFar] = [record(near), record(far)];
      const sent = Array.from({ length: 50 }, (_, i) => `${i}`.repeat(i * 100));
      for (const text of sent) near.send(bytes(text));
      far.send(bytes('back'));
      await until(() => atFar.messages.length === sent.length && atNear.messages.length === 1);
      expect(atFar.messages).toEqual(sent);
      expect(atNear.messages).toEqual(['back']);
      expect(near.bufferedBytes).toBe(0);
      expect(near.remote).not.toBe('');
    });

    test('one message may be sent on several links, and is not changed by that', async () => {
      const { dial, until } = await setUp();
      const links = [await dial(), await dial()];
      const ends = links.map(({ far }) => record(far));
      const message = bytes('the same');
      for (const { near } of links) near.send(message);
      await until(() => ends.every(({ messages }) => messages.length === 1));
      for (const { messages } of ends) expect(messages).toEqual(['the same']);
      expect(message).toEqual(bytes('the same'));
    });

    test('messages and the close that come before the handlers are set are kept for them', async () => {
      const { dial, until } = await setUp();
      const { near, far } = await dial();
      near.send(bytes('early'));
      near.close(4_000, 'done');
      const atNear = record(near);
      await until(() => atNear.closes.length === 1);
      const atFar = record(far);
      await until(() => atFar.closes.length === 1);
      expect(atFar).toEqual({ messages: ['early'], closes: [[4_000, 'done']] });
    });

    test('a close is reported once at both ends; later calls have no effect', async () => {
      const { dial, until } = await setUp();
      const { near, far } = await dial();
      const [atNear, atFar] = [record(near), record(far)];
      near.close(4_001, 'x'.repeat(500));
      near.close(4_002, 'again');
      near.send(bytes('late'));
      await until(() => atNear.closes.length > 0 && atFar.closes.length > 0);
      far.send(bytes('late'));
      far.close(4_003, 'later');
      expect(atFar).toEqual({ messages: [], closes: [[4_001, 'x'.repeat(123)]] });
      expect(atNear.closes).toHaveLength(1);
      expect(atNear.closes[0]![0]).toBe(4_001);
    });

    test('the answer of the host is reported before there is a link', async () => {
      const { network, listener, settled } = await setUp();
      let answers = 0;
      await settled(network.dial(listener.url, undefined, () => answers++));
      expect(answers).toBe(1);
    });

    test('a given address is dialled instead of those of the host name', async () => {
      const { dial, listener, address, until } = await setUp();
      const url = new URL(listener.url);
      const { near, far } = await dial(`${url.protocol}//name.test:${url.port}`, address);
      const atFar = record(far);
      near.send(bytes('here'));
      await until(() => atFar.messages.length === 1);
    });

    test('closing a listener breaks its links and rejects new ones', async () => {
      const { dial, listener, network, settled, until } = await setUp();
      const { near, far } = await dial();
      const [atNear, atFar] = [record(near), record(far)];
      await settled(listener.close());
      await until(() => atNear.closes.length === 1 && atFar.closes.length === 1);
      expect(atNear.closes[0]![0]).toBe(1_006);
      await expect(settled(network.dial(listener.url))).rejects.toThrow(/refused/i);
    });

    test('a URL is listened on only once at a time', async () => {
      const { listener, network, settled } = await setUp();
      await expect(settled(network.listen(listener.url, () => {}))).rejects.toThrow(/in use/i);
    });
  });
}
