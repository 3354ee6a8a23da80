import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';

/** Begins a TLS handshake that never ends. The socket's `bytesRead` shows whether the server has answered. */
export async function sendClientHello(port: number, localAddress: string): Promise<Socket> {
  const { promise, resolve } = Promise.withResolvers<Buffer>();
  const client = connectTls({ socket: new Duplex({ read() {}, write: (bytes: Buffer) => resolve(bytes) }) });
  const hello = Buffer.from(await promise);
  client.destroy();
  const socket = connect({ port, host: '127.0.0.1', localAddress }).on('error', () => {});
  await new Promise((sent) => socket.write(hello, sent));
  return socket.resume();
}
