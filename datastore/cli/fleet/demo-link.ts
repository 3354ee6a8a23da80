/** The line between a site of `edgestore fleet dev` and its hub, which the page can cut. */
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { listen } from '../../host/listen.ts';

const LOOPBACK = '127.0.0.1';

export class DemoLink {
  readonly #sockets = new Set<Socket>();
  readonly #gatewayPort: number;
  #isConnected = true;

  constructor(gatewayPort: number) {
    this.#gatewayPort = gatewayPort;
  }

  /** @returns the URL that the site dials */
  async listen(): Promise<string> {
    const server = createServer({ noDelay: true }, (socket) => {
      this.#sockets.add(socket.on('error', () => {}).once('close', () => this.#sockets.delete(socket)));
      if (this.#isConnected) this.#forward(socket);
    });
    await listen(server.unref(), { host: LOOPBACK, port: 0 });
    return `wss://${LOOPBACK}:${(server.address() as AddressInfo).port}`;
  }

  /** While the line is cut, new connections wait instead of failing, so that the site backs off less. */
  setConnected(isConnected: boolean): void {
    if (isConnected === this.#isConnected) return;
    this.#isConnected = isConnected;
    for (const socket of this.#sockets) {
      if (isConnected) this.#forward(socket);
      else socket.destroy();
    }
  }

  #forward(socket: Socket): void {
    pipeline(socket, connect({ host: LOOPBACK, port: this.#gatewayPort, noDelay: true }), socket, () => {});
  }
}
