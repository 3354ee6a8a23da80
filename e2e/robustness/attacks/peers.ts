/** Strangers at the peer port, who do not know the secret of the cluster. */
import { WebSocket } from 'ws';
import { encodeMessage } from '../../../datastore/replication/gossip/wire.ts';
import { encodeConfiguration } from '../../../datastore/replication/membership/codec.ts';
import { RawConnection } from './raw-connection.ts';
import { pause, timeIsLeft, type Attack } from './target.ts';

const configuration = encodeConfiguration({ number: 1_000_000, members: [], removed: [] });
const forged = [
  encodeMessage({ type: 'config', bytes: configuration }),
  encodeMessage({ type: 'nudge' }),
  Buffer.alloc(64),
  Buffer.alloc(4_000, 0xff),
  Buffer.alloc(16 * 1_048_576),
];

/** The beginning of a message of 16 MiB, which never ends. */
const upgrade =
  'GET / HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
  'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n';
const endless = Buffer.concat([
  Buffer.from(upgrade),
  Buffer.from([0x82, 0xff, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0]),
  Buffer.alloc(2_000_000),
]);

export const strangers: Attack = async (target) => {
  let count = 0;
  const told = new Set<number>();
  const stranger = async (number: number): Promise<void> => {
    while (timeIsLeft(target)) {
      count++;
      if (number % 5 === 0) {
        const connection = await RawConnection.open(target.peer, endless);
        await pause(target, 200);
        connection.close();
        continue;
      }
      const socket = new WebSocket(
        `${target.peer.replace('http', 'ws')}/${number % 2 === 0 ? '?proof=1' : ''}`,
      );
      socket.on('error', () => {});
      // A challenge has 37 bytes. Nothing else may be told to a stranger.
      socket.on('message', (data: Buffer) => void told.add(data.length));
      socket.on('open', () => {
        if (number % 3 !== 0) socket.send(forged[count % forged.length]!);
      });
      await Promise.race([new Promise((resolve) => socket.once('close', resolve)), pause(target, 1_000)]);
      socket.terminate();
    }
  };
  await Promise.all(Array.from({ length: 100 }, (_, number) => stranger(number)));
  told.delete(37);
  if (told.size > 0) throw new Error(`strangers were sent messages of ${[...told].join(', ')} bytes`);
  return `${count} strangers at the peer port`;
};
